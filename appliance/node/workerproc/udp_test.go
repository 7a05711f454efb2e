package workerproc

import (
	"bytes"
	"net/netip"
	"strings"
	"testing"

	"bellwether/cscf/sipmsg"
	"bellwether/packaging/testport"
)

// A socket is there before its address is, and says so when it cannot send.
func TestASocketWaitsForItsAddress(t *testing.T) {
	early, err := new(Process).openUDP(netip.MustParseAddrPort("192.0.2.1:5070"))
	if err != nil {
		t.Fatal(err)
	}
	defer early.Close()
	if early.Write([]byte("x"), netip.MustParseAddrPort("127.0.0.1:9")) {
		t.Error("something leaves from an address that the machine does not have")
	}
	for _, at := range []string{"127.0.0.1", "::1"} {
		s, err := new(Process).openUDP(testport.At(t, at))
		if err != nil {
			t.Fatal(err)
		}
		own := s.(*udp).LocalAddr().(interface{ AddrPort() netip.AddrPort }).AddrPort()
		if !s.Write([]byte("hello"), own) {
			t.Errorf("nothing leaves from %s", own)
		}
		buf := make([]byte, 10)
		if n, from, err := s.Read(buf); err != nil || from != own || string(buf[:n]) != "hello" {
			t.Errorf("got %q from %s, %v, want hello from %s", buf[:n], from, err, own)
		}
		s.Close()
		if _, _, err := s.Read(buf); err == nil {
			t.Error("a closed socket goes on")
		}
	}
}

func TestSomeMessagesGoByLinksOnly(t *testing.T) {
	from := func(a string) sipmsg.Flow { return sipmsg.Flow{Local: netip.MustParseAddrPort(a)} }
	long := []byte("INVITE sip:a SIP/2.0\r\n" + strings.Repeat("x", maxRequest))
	keys := []byte("SIP/2.0 401 Unauthorized\r\nWWW-Authenticate: Digest nonce=\"n\", ck=\"0123\", ik=\"4567\"\r\n\r\n")
	for _, tt := range []struct {
		name string
		raw  []byte
		flow sipmsg.Flow
		want bool
	}{
		{"a request", long[:maxRequest], from("192.0.2.1:5070"), true},
		{"one that is too long for a datagram", long, from("192.0.2.1:5070"), false},
		{"the same where everything fits", long, from("127.0.0.1:5070"), true},
		{"more than a datagram has room for", bytes.Repeat(long, 60), from("127.0.0.1:5070"), false},
		{"a long response", append([]byte("SIP/2.0 200 OK\r\n"), long...), from("192.0.2.1:5070"), true},
		{"a challenge", bytes.Replace(keys, []byte("ck="), []byte("xx="), 1), from("192.0.2.1:5070"), true},
		{"a challenge with keys", keys, from("192.0.2.1:5070"), false},
	} {
		if got := carries(tt.raw, tt.flow); got != tt.want {
			t.Errorf("%s goes as a datagram: %v, want %v", tt.name, got, tt.want)
		}
	}
}
