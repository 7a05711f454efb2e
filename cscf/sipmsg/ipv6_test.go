package sipmsg

import (
	"errors"
	"net/netip"
	"strings"
	"testing"
)

// RFC 5118: the parser accepts the valid IPv6 forms of each section and refuses the invalid ones.
func TestIPv6Forms(t *testing.T) {
	request := func(uri, via string, more ...string) string {
		lines := append([]string{
			"REGISTER " + uri + " SIP/2.0", "Via: " + via, "Max-Forwards: 70",
			"From: sip:desk@north.example;tag=f71", "To: sip:desk@north.example", "Call-ID: six@lobby_phone",
			"CSeq: 41 REGISTER", `Contact: "Front desk" <sip:desk@[2001:db8:b::61]>`,
		}, more...)
		return strings.Join(lines, "\r\n") + "\r\nContent-Length: 0\r\n\r\n"
	}
	const via = "SIP/2.0/UDP [2001:db8:b::61]:7100;branch=z9hG4bK.six"
	for _, tt := range []struct {
		name   string
		raw    string
		status int // 0: accepted
		uri    string
		sentBy string
	}{
		{"§4.1: a reference in brackets as Request-URI and sent-by", request("sip:[2001:db8:a::c]", via), 0, "[2001:db8:a::c]:5060", "[2001:db8:b::61]:7100"},
		{"§4.2: an address without brackets as Request-URI", request("sip:2001:db8:a::c", via), 400, "", ""},
		{"§4.2: an address without brackets as sent-by", request("sip:[2001:db8:a::c]", "SIP/2.0/UDP 2001:db8:b::61;branch=z9hG4bK.six"), 400, "", ""},
		{"§4.3: what looks like a port inside the brackets belongs to the address", request("sip:[2001:db8:a::c:5062]", via), 0, "[2001:db8:a::c:5062]:5060", "[2001:db8:b::61]:7100"},
		{"§4.4: a port behind the brackets is one", request("sip:[2001:db8:a::c]:5062", via), 0, "[2001:db8:a::c]:5062", "[2001:db8:b::61]:7100"},
		{"§4.5: received with brackets", request("sip:[2001:db8:a::c]", "SIP/2.0/UDP [2001:db8:b::61]:7100;received=[2001:db8:b::fe];branch=z9hG4bK.six"), 0, "[2001:db8:a::c]:5060", "[2001:db8:b::61]:7100"},
		{"§4.5: received without brackets", request("sip:[2001:db8:a::c]", "SIP/2.0/UDP [2001:db8:b::61]:7100;received=2001:db8:b::fe;branch=z9hG4bK.six"), 0, "[2001:db8:a::c]:5060", "[2001:db8:b::61]:7100"},
		{"§4.9: an IPv4-mapped address", request("sip:[::ffff:198.51.100.7]:7200", via), 0, "[::ffff:198.51.100.7]:7200", "[2001:db8:b::61]:7100"},
		{"§4.7: hosts of both families in one Via list", request("sip:[2001:db8:a::c]", via+", SIP/2.0/UDP 198.51.100.61;branch=z9hG4bK.yard,\r\n SIP/2.0/TCP [2001:db8:b::fe];branch=z9hG4bK.hall;received=203.0.113.61"), 0, "[2001:db8:a::c]:5060", "[2001:db8:b::61]:7100"},
		{"§4.10, as RFC 5954 §4.1 corrects it: three colons in a row", request("sip:desk@[2001:db8:a:::198.51.100.7]", via), 400, "", ""},
		{"a zone, which means nothing to others", request("sip:[fe80::1%25eth0]", via), 400, "", ""},
		{"an IPv4 address in brackets", request("sip:[192.0.2.1]", via), 400, "", ""},
		{"brackets that do not close", request("sip:[2001:db8:a::c", via), 400, "", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			m, err := Parse([]byte(tt.raw))
			if tt.status != 0 {
				var e *Error
				if !errors.As(err, &e) || e.Status != tt.status {
					t.Errorf("%v, want status %d", err, tt.status)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			u, err := ParseURI(m.RequestURI())
			if addr, ok := u.HostPort(); err != nil || !ok || addr != netip.MustParseAddrPort(tt.uri) {
				t.Errorf("Request-URI is %v (%v), want %s", addr, err, tt.uri)
			}
			if v, ok := m.TopVia(); !ok || v.SentBy() != tt.sentBy {
				t.Errorf("sent-by is %q, want %q", v.SentBy(), tt.sentBy)
			}
			if string(m.Bytes()) != tt.raw {
				t.Errorf("Bytes are not what came")
			}
		})
	}
}

// RFC 5118 §4.6, §4.8: a session description with IPv6 addresses, one or
// several, is carried as it is.
func TestIPv6SessionsAreCarried(t *testing.T) {
	body := "v=0\r\no=- 61 1 IN IP6 2001:db8:b::61\r\ns=\r\nt=0 0\r\n" +
		"m=audio 41000 RTP/AVP 8\r\nc=IN IP6 2001:db8:b::62\r\nm=video 41002 RTP/AVP 97\r\nc=IN IP6 2001:db8:b::63\r\n"
	m := NewRequest("INVITE", "sip:desk@[2001:db8:a::c]")
	m.Set(ViaHeader, "SIP/2.0/UDP [2001:db8:b::61]:5060;branch=z9hG4bK.six")
	for _, h := range []Header{From, To} {
		m.Set(h, "<sip:desk@[2001:db8:b::61]>;tag=1")
	}
	m.Set(CallID, "lookup@[2001:db8:b::61]")
	m.Set(CSeq, "1 INVITE")
	m.SetBody("application/sdp", []byte(body))
	back, err := Parse(m.Bytes())
	if err != nil || string(back.Body()) != body {
		t.Errorf("%v, body %q", err, back.Body())
	}
}

// RFC 5118 §4.5: a client that wrote received with brackets and one that wrote
// it without are the same; ParseVia keeps what was written.
func TestReceivedOfIPv6(t *testing.T) {
	for _, s := range []string{"2001:db8:b::fe", "[2001:db8:b::fe]"} {
		v, err := ParseVia("SIP/2.0/UDP [2001:db8:b::61];received=" + s + ";branch=z9hG4bK.six")
		got, _ := v.Params.Value("received")
		if err != nil || got != s || v.Branch() != "z9hG4bK.six" {
			t.Errorf("received=%s: %q, branch %q, %v", s, got, v.Branch(), err)
		}
	}
}
