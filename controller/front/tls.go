package front

import (
	"crypto/tls"
	"errors"
	"net/netip"
	"os"
	"slices"
	"time"

	"bellwether/controller/front/websocket"
	"bellwether/cscf/sipmsg"
)

// plainBytes is what one read over TLS may bring. Each such connection has that buffer.
const plainBytes = 2 << 10

// entryOf is the address of the entry that a flow belongs to.
func entryOf(flow sipmsg.Flow) netip.AddrPort {
	if flow.Transport == sipmsg.TLS {
		return netip.AddrPortFrom(flow.Local.Addr(), flow.Local.Port()-1)
	}
	return flow.Local
}

// readTLS is read for a connection over TLS. The handshake is part of the time that the
// first message may take.
func (in *inbound) readTLS(c *tls.Conn) Ending {
	f := in.front
	in.arm(time.Now())
	_ = c.SetWriteDeadline(time.Now().Add(f.streams.First)) // a closed connection fails at the write
	if !f.await(in.stream) {
		return Handshake
	}
	if err := f.streams.handshakes.Do(c, time.Now().Add(f.streams.First)); err != nil {
		if plain, ok := errors.AsType[tls.RecordHeaderError](err); ok && plain.Conn != nil && in.ws != nil {
			_, _ = plain.Conn.Write(websocket.NeedsTLS()) // the connection ends either way
		}
		f.noteRefusedTrunk(in.stream.flow(), err)
		return Handshake
	}
	_ = c.SetWriteDeadline(time.Time{}) // a read may write, as for a KeyUpdate
	for plain := make([]byte, plainBytes); ; {
		n, err := c.Read(plain)
		if n > 0 {
			if in.dialled {
				in.confirm()
			}
			if !f.await(in.stream) {
				return ByShutdown
			}
			in.wait()
			r := f.streams.reads.Get().(*reading)
			why, over := in.messages(r, plain[:n])
			f.streams.reads.Put(r)
			if in.pass(); over {
				return why
			}
		}
		if errors.Is(err, os.ErrDeadlineExceeded) {
			if why, over := in.overdue(time.Now()); over {
				return why
			}
		} else if err != nil {
			// In TLS 1.3 a server refuses our certificate after our side of the handshake.
			if isAlert(err) && in.dialled {
				f.connectFailed(in.stream, err)
			}
			return ByPeer
		}
	}
}

// trunk reports whether an address may use nothing but TLS.
func (f *Front) trunk(a netip.Addr) bool {
	return slices.ContainsFunc(f.trunks, func(p netip.Prefix) bool { return p.Contains(a.Unmap().WithZone("")) })
}

var errTrunkWithoutTLS = errors.New("its network is in tls.trunks, and may use only TLS")

// noteRefusedTrunk logs why an address that may use nothing but TLS is refused, once a minute for
// each of our ports.
func (f *Front) noteRefusedTrunk(flow sipmsg.Flow, cause error) {
	if from := flow.Remote.Addr(); f.trunk(from) && f.refusalLog.due(netip.AddrPortFrom(from, flow.Local.Port()), time.Now()) {
		f.log.Warn("refuse a trunk", "transport", flow.Transport.String(), "remote", flow.Remote, "err", cause)
	}
}
