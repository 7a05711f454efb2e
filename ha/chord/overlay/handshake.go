package overlay

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/ha/chord"
)

const (
	// protocol is the name in ALPN. A change that an older peer would misread needs another.
	protocol         = "bw-ring/1"
	handshakeTimeout = 3 * time.Second
	maxFrame         = 4 << 20
)

// hello is the first frame of each end. Its CBOR keys are on the wire.
type hello struct {
	Self   chord.Peer `cbor:"1,keyasint"`
	Joined bool       `cbor:"2,keyasint"`
	Super  chord.Peer `cbor:"3,keyasint,omitzero"` // that an ordinary node is attached to
	Clock  int64      `cbor:"4,keyasint,omitzero"` // in Unix seconds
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

func (o *Overlay) writeHello(conn *tls.Conn) error {
	h := hello{Self: o.cfg.Self, Clock: time.Now().Unix()}
	o.step(func(time.Time) { h.Joined, h.Super = o.joined && !o.node.Left() && !o.node.Ordinary(), o.node.Super() })
	return writeFrame(conn, h)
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
	return h, o.letIn(conn, h.Self)
}

// dial opens a link to an address.
func (o *Overlay) dial(ctx context.Context, address string) (*tls.Conn, hello, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	raw, err := o.cfg.Dial(ctx, "tcp", address)
	if err != nil {
		return nil, hello{}, err
	}
	raw = o.gated(raw)
	stop := context.AfterFunc(ctx, func() { _ = raw.Close() })
	conn := tls.Client(raw, o.tlsConfig())
	var remote hello
	if err = o.writeHello(conn); err == nil {
		remote, err = o.readHello(conn)
	}
	if !stop() {
		err = ctx.Err()
	}
	if err != nil {
		_ = raw.Close()
	}
	return conn, remote, err
}
