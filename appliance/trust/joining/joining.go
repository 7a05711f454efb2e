// Package joining brings machines into a cluster, renews the certificates of its
// nodes, and copies the CA key to its voters, all over the cluster port.
//
// Any node with the CA key, called a founder here, makes tokens: its address, the
// fingerprint of the CA, and a secret for one node and role. The new machine
// verifies the founder by the fingerprint, compares the clocks, and sends the
// secret and a certificate request; its key never leaves it. The founder commits
// a new node to the membership, which needs a quorum. A member's join needs none.
// The package neither promotes nor removes members.
//
// Invariants: a token certifies at most one key; the secret is stored hashed,
// and is sent only to a holder of a certificate of the CA that the token
// names. What a stranger can make the founder keep is bounded: connections,
// bytes and seconds of each, and the addresses whose failures are counted.
//
// Failure modes: each refusal has a code and one sentence that says what to
// do, and leaves the token valid. An interrupted join can be repeated. While no
// founder is up, renewals are delayed, and an alarm says so before it matters.
package joining

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/state"
)

// Protocol is the name of the protocol on the mesh (ALPN).
const Protocol = "bw-join/1"

// maxMessage bounds a message, in bytes. The largest membership takes about 30 KiB.
const maxMessage = 48 << 10

// What a message asks for.
const (
	askClock = "clock"
	askJoin  = "join"
	askRenew = "renew"
	askKey   = "key"
)

// Member is a controller as a configuration lists it.
type Member struct {
	Name string `cbor:"n"`
	Addr string `cbor:"a"` // host:port
}

// Others lists the members of m but self.
func Others(m state.Membership, self string) (others []Member) {
	for _, o := range m.Members {
		if o.Name != self {
			others = append(others, Member{Name: o.Name, Addr: o.Addr})
		}
	}
	return others
}

// Lists says a list of controllers in one line.
func Lists(all []Member) string {
	var out []string
	for _, m := range all {
		out = append(out, m.Name+" "+m.Addr)
	}
	return "[" + strings.Join(out, ", ") + "]"
}

type request struct {
	Ask         string   `cbor:"ask"`
	Secret      []byte   `cbor:"secret,omitempty"`
	Node        string   `cbor:"node,omitempty"`
	Role        string   `cbor:"role,omitempty"`
	Controllers []Member `cbor:"controllers,omitempty"`
	CSR         []byte   `cbor:"csr,omitempty"`
	// Applicant is JSON. A token with a list of controllers is used without it.
	Applicant []byte `cbor:"applicant,omitempty"`
}

type reply struct {
	Time    int64    `cbor:"time,omitempty"` // nanoseconds since 1970
	CA      []byte   `cbor:"ca,omitempty"`   // PEM
	Cert    []byte   `cbor:"cert,omitempty"` // PEM
	Begun   bool     `cbor:"begun,omitempty"`
	Refused *Refusal `cbor:"refused,omitempty"`

	Membership []byte        `cbor:"membership,omitempty"` // JSON, only for an Applicant
	Key        []byte        `cbor:"key,omitempty"`        // of the CA, PEM; only for askKey
	Lifetime   time.Duration `cbor:"lifetime,omitempty"`   // of certificates; only for askKey
}

// Refusal is a decision, with what to do about it.
type Refusal struct {
	Code string `cbor:"code"`
	Text string `cbor:"text"`
}

func (r *Refusal) Error() string { return r.Text }

func refusef(code, format string, args ...any) error {
	return &Refusal{Code: code, Text: fmt.Sprintf(format, args...)}
}

// send writes a message after its length.
func send(w io.Writer, msg any) error {
	body, err := cbor.Marshal(msg)
	if err != nil {
		return err
	}
	if len(body) > maxMessage {
		return fmt.Errorf("message of %d bytes is too large", len(body))
	}
	_, err = w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...))
	return err
}

// receive reads what send wrote. It takes no memory for a length that is only
// claimed.
func receive(r io.Reader, into any) error {
	var head [4]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return err
	}
	n := binary.BigEndian.Uint32(head[:])
	if n > maxMessage {
		return fmt.Errorf("message of %d bytes is too large", n)
	}
	body, err := io.ReadAll(io.LimitReader(r, int64(n)))
	if err == nil && len(body) < int(n) {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return err
	}
	if err := strict.Unmarshal(body, into); err != nil {
		return errors.New("message is not of this protocol")
	}
	return nil
}
