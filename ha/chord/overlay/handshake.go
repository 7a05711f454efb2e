package overlay

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/ha/chord"
)

const (
	// protocol is the name in ALPN. A change that an older peer would misread needs another.
	protocol = "bw-ring/1"
	// connectTimeout is for TCP's handshake. Those of TLS and of the hellos have as long again,
	// and on a long path up to handshakeTimeout.
	connectTimeout   = 3 * time.Second
	handshakeTimeout = 10 * time.Second
	maxFrame         = 4 << 20
	maxAddress       = 300 // bytes
)

// hello is the first frame of each end. Its CBOR keys are on the wire.
type hello struct {
	Self   chord.Peer `cbor:"1,keyasint"`
	Joined bool       `cbor:"2,keyasint"`
	Super  chord.Peer `cbor:"3,keyasint,omitzero"` // that an ordinary node is attached to
	Clock  int64      `cbor:"4,keyasint,omitzero"` // in Unix seconds

	identity
	To       chord.Peer `cbor:"7,keyasint,omitzero"`  // with which the dialler has Session
	Resumes  uint64     `cbor:"8,keyasint,omitzero"`  // the Session of the other end, if the dialler knows it
	DialBack bool       `cbor:"9,keyasint,omitzero"`  // the dialler asks whether it can be dialled
	InUse    bool       `cbor:"10,keyasint,omitzero"` // the dialler is refused with ErrAddressInUse
	Seen     netip.Addr `cbor:"11,keyasint,omitzero"` // where the other end's packets come from
}

// identity names one end of a session. Its CBOR keys are on the wire.
type identity struct {
	Instance uint64 `cbor:"5,keyasint,omitzero"` // random for each run of a peer
	Session  uint64 `cbor:"6,keyasint,omitzero"` // rises within a run; 0: the connection ends after the hellos
	Revision uint64 `cbor:"12,keyasint,omitzero"`
}

// writeFrame writes a value as CBOR, behind its length.
func writeFrame(w io.Writer, value any) error {
	b, err := cbor.Marshal(value)
	if err != nil {
		return err
	}
	_, err = w.Write(append(binary.BigEndian.AppendUint32(make([]byte, 0, 4+len(b)), uint32(len(b))), b...))
	return err
}

var errMalformed = errors.New("malformed frame")

func readFrame(r io.Reader, value any) error {
	var size uint32
	if err := binary.Read(r, binary.BigEndian, &size); err != nil {
		return err
	}
	if size > maxFrame {
		return fmt.Errorf("%w: it has %d bytes, more than %d", errMalformed, size, maxFrame)
	}
	b := make([]byte, size)
	if _, err := io.ReadFull(r, b); err != nil {
		return err
	}
	if err := decoding.Unmarshal(b, value); err != nil {
		return fmt.Errorf("%w: %w", errMalformed, err)
	}
	return nil
}

// decoding takes keys that are not UTF-8, as the encoder writes them.
var decoding, _ = cbor.DecOptions{UTF8: cbor.UTF8DecodeInvalid}.DecMode()

// hello adds to h what every hello of this peer has.
func (o *Overlay) hello(conn net.Conn, h hello) hello {
	h.Self, h.Clock, h.Instance, h.Seen = o.cfg.Self, time.Now().Unix(), o.instance, remoteIP(conn)
	h.Revision = revision
	o.step(func(time.Time) { h.Joined, h.Super = o.joined && !o.node.Left() && !o.node.Ordinary(), o.node.Super() })
	return h
}

func (o *Overlay) readHello(conn *tls.Conn) (h hello, err error) {
	if err := conn.Handshake(); err != nil {
		return h, err
	}
	if conn.ConnectionState().NegotiatedProtocol == GuestProtocol {
		return h, errGuest
	}
	if err := readFrame(conn, &h); err != nil {
		return h, err
	}
	host, _, _ := net.SplitHostPort(string(h.Self))
	if conn.ConnectionState().PeerCertificates[0].VerifyHostname(host) != nil {
		return h, fmt.Errorf("it claims the address %.300q, which its certificate does not name", h.Self)
	}
	if h.Self == o.cfg.Self {
		return h, errors.New("it has this peer's own address")
	}
	if err := o.letIn(conn, h.Self); err != nil {
		return h, err
	}
	return h, o.checkVersion(h)
}

// connection has passed the handshakes.
type connection struct {
	*tls.Conn
	remote hello
	rtt    time.Duration // as the handshakes suggest
}

func (c connection) close() { _ = c.NetConn().Close() }

// dial opens a connection to an address.
func (o *Overlay) dial(ctx context.Context, address string, own hello) (connection, error) {
	connecting, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	began := time.Now()
	raw, err := o.cfg.Dial(connecting, "tcp", address)
	if err != nil {
		return connection{}, err
	}
	return o.shakeHands(ctx, raw, own, min(connectTimeout+8*time.Since(began), handshakeTimeout))
}

// shakeHands is the dialler's part. It closes raw if it fails.
func (o *Overlay) shakeHands(ctx context.Context, raw net.Conn, own hello, timeout time.Duration) (connection, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c, began := connection{Conn: tls.Client(o.gated(raw), o.tlsConfig())}, time.Now()
	stop := context.AfterFunc(ctx, c.close)
	err := writeFrame(c, o.hello(c, own))
	if c.rtt = time.Since(began); err == nil {
		c.remote, err = o.readHello(c.Conn)
	}
	if !stop() {
		err = ctx.Err()
	} else if err == nil && c.remote.InUse {
		err = fmt.Errorf("%w, %s", ErrAddressInUse, o.cfg.Self)
	}
	if err != nil {
		c.close()
		return connection{}, err
	}
	return c, nil
}
