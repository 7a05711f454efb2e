package front

import (
	"bytes"
	"net"
	"net/netip"
	"strings"

	"bellwether/controller/front/hep"
	"bellwether/cscf/sipmsg"
)

// capture gives the HEP exporter a message that came from a socket or is about to
// be written to one.
func (f *Front) capture(t sipmsg.Transport, source, dest netip.AddrPort, raw []byte) {
	if f.hep.Enabled() && looksLikeSIP(raw) && !keepAliveOptions(raw) {
		f.hep.Capture(hep.Message{Transport: t, Source: source, Dest: dest, Raw: raw})
	}
}

// captureReceived and captureSent take the local address from the connection: one
// that was dialled does not have the port of its entry.
func (s *stream) captureReceived(raw []byte) {
	if s.front.hep.Enabled() {
		s.front.capture(s.flow().Transport, s.remote, s.local(), raw)
	}
}

func (s *stream) captureSent(raw []byte) {
	if s.front.hep.Enabled() {
		s.front.capture(s.flow().Transport, s.local(), s.remote, raw)
	}
}

// local is for the reader and the writer, which start after nc is set.
func (s *stream) local() netip.AddrPort { return s.nc.LocalAddr().(*net.TCPAddr).AddrPort() }

// looksLikeSIP reports whether the first line has a SIP version. Malformed messages
// pass; CRLF keep-alives, STUN and other protocols do not.
func looksLikeSIP(raw []byte) bool {
	line, _, _ := bytes.Cut(bytes.TrimLeft(raw, "\r\n"), []byte("\n"))
	for i := range len(line) - 3 {
		if line[i+3] == '/' && bytes.EqualFold(line[i:i+3], []byte("SIP")) {
			return true
		}
	}
	return false
}

// keepAliveOptions reports whether a message is an OPTIONS that a node sends as a
// keep-alive, or the response to one.
func keepAliveOptions(raw []byte) bool {
	if !bytes.Contains(raw, []byte(sipmsg.KeepAliveCallID)) {
		return false
	}
	m, err := sipmsg.Parse(raw)
	if err != nil {
		return false
	}
	_, method := m.CSeq()
	return method == "OPTIONS" && strings.HasPrefix(m.CallID(), sipmsg.KeepAliveCallID)
}
