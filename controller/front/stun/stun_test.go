package stun

import (
	"encoding/hex"
	"net/netip"
	"testing"
)

// RFC 5626 (§4.4.2): a STUN Binding request is answered with the address that it came from; the addresses are those of RFC 5769 (§2.2, §2.3).
func TestSTUNKeepAlive(t *testing.T) {
	request, _ := hex.DecodeString("000100002112a442b7e7a701bc34d686fa87dfae")
	for _, c := range []struct {
		name, remote, want string
	}{
		{"IPv4", "192.0.2.1:32853", "0101000c2112a442b7e7a701bc34d686fa87dfae" + "002000080001a147e112a643"},
		{"IPv4 as IPv6", "[::ffff:192.0.2.1]:32853", "0101000c2112a442b7e7a701bc34d686fa87dfae" + "002000080001a147e112a643"},
		{"IPv6", "[2001:db8:1234:5678:11:2233:4455:6677]:32853", "010100182112a442b7e7a701bc34d686fa87dfae" + "002000140002a1470113a9faa5d3f179bc25f4b5bed2b9d9"},
	} {
		if got := hex.EncodeToString(Answer(request, netip.MustParseAddrPort(c.remote))); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
	for name, text := range map[string]string{
		"a response":         "010100002112a442b7e7a701bc34d686fa87dfae",
		"an indication":      "001100002112a442b7e7a701bc34d686fa87dfae",
		"another cookie":     "000100002112a443b7e7a701bc34d686fa87dfae",
		"a length too large": "000100082112a442b7e7a701bc34d686fa87dfae",
		"cut off":            "000100002112a442b7e7a701bc34d6",
		"nothing":            "",
	} {
		raw, _ := hex.DecodeString(text)
		if got := Answer(raw, netip.MustParseAddrPort("192.0.2.1:1")); got != nil {
			t.Errorf("%s is answered %x", name, got)
		}
	}
}

func FuzzSTUN(f *testing.F) {
	f.Add([]byte("\x00\x01\x00\x00\x21\x12\xa4\x42 transaction"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		if out := Answer(raw, netip.MustParseAddrPort("192.0.2.1:1")); out != nil && (!Is(out) || len(out) > len(raw)+24) {
			t.Errorf("%x is answered %x", raw, out)
		}
	})
}
