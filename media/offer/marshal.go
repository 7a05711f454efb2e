package offer

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"

	"bellwether/cscf/sipmsg/sdp"
)

// Marshal writes the description. Its strings must come from Parse or from the
// program: Marshal does not check them.
func (s *Session) Marshal() []byte {
	b := fmt.Appendf(nil, "v=0\r\no=- %d %d %s\r\ns=-\r\nc=%[3]s\r\nt=0 0\r\n", s.ID, s.Version, connection(s.Addr))
	if s.ICELite {
		b = append(b, "a=ice-lite\r\n"...)
	}
	if len(s.Bundle) > 0 {
		b = fmt.Appendf(b, "a=group:BUNDLE %s\r\n", strings.Join(s.Bundle, " "))
	}
	for _, m := range s.Media {
		b = m.append(b, s.Addr)
	}
	return b
}

func connection(addr netip.Addr) string {
	return sdp.Connection(cmp.Or(addr, netip.IPv4Unspecified()).WithZone(""))
}

func (m Media) append(b []byte, session netip.Addr) []byte {
	line := func(present bool, format string, args ...any) {
		if present {
			b = append(fmt.Appendf(b, format, args...), "\r\n"...)
		}
	}
	b = fmt.Appendf(b, "m=%s %d %s", m.Kind, m.Port, m.Proto)
	for _, c := range m.Codecs {
		b = fmt.Appendf(b, " %d", c.PT)
	}
	if len(m.Codecs) == 0 {
		b = append(b, " "+m.Format...)
	}
	b = append(b, "\r\n"...)
	line(m.Addr.IsValid() && m.Addr != session, "c=%s", connection(m.Addr))
	line(m.Bandwidth > 0, "b=AS:%d", m.Bandwidth)
	line(m.Mid != "", "a=mid:%s", m.Mid)
	if m.Port == 0 {
		return b
	}
	line(m.Ufrag != "", "a=ice-ufrag:%s", m.Ufrag)
	line(m.Pwd != "", "a=ice-pwd:%s", m.Pwd)
	line(m.Fingerprint != "", "a=fingerprint:%s", m.Fingerprint)
	line(m.Setup != "", "a=setup:%s", m.Setup)
	line(m.Crypto.Valid(), "a=crypto:%s", m.Crypto)
	line(m.RTCPMux, "a=rtcp-mux")
	for _, c := range m.Codecs {
		line(c.Name != Opus, "a=rtpmap:%d %s/%d", c.PT, c.Name, c.Rate)
		line(c.Name == Opus, "a=rtpmap:%d %s/%d/2", c.PT, c.Name, c.Rate) // RFC 7587 §7
		line(c.Fmtp != "", "a=fmtp:%d %s", c.PT, c.Fmtp)
		line(m.NACK, "a=rtcp-fb:%d nack", c.PT)
		line(m.PLI, "a=rtcp-fb:%d nack pli", c.PT)
		line(m.FIR, "a=rtcp-fb:%d ccm fir", c.PT)
	}
	for _, attribute := range m.QoS {
		line(true, "a=%s", attribute)
	}
	line(true, "a=%s", m.Direction)
	line(m.CNAME != "", "a=msid:%s %[1]s-%s", m.CNAME, m.Kind)
	line(m.CNAME != "", "a=ssrc:%d cname:%s", m.SSRC, m.CNAME)
	line(m.CNAME != "", "a=ssrc:%d msid:%s %[2]s-%s", m.SSRC, m.CNAME, m.Kind)
	for _, c := range m.Candidates {
		line(true, "a=candidate:%s", c)
	}
	line(len(m.Candidates) > 0, "a=end-of-candidates")
	return b
}
