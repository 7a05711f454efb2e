package packet

import (
	"bytes"
	"math"
	"net/netip"
	"testing"

	"bellwether/cscf/ipsec"
)

func allPairs() (sets []ipsec.Set) {
	for _, alg := range []ipsec.Integrity{ipsec.SHA1, ipsec.MD5} {
		for _, ealg := range []ipsec.Encryption{ipsec.AES, ipsec.TripleDES, ipsec.Null} {
			sets = append(sets, ipsec.Set{Alg: alg, Ealg: ealg, CK: [16]byte([]byte("0123456789abcdef")), IK: [16]byte([]byte("ABCDEFGHIJKLMNOP"))})
		}
	}
	return sets
}

func keysOf(t testing.TB, s ipsec.Set) *Keys {
	k, err := NewKeys(s)
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func TestAChangedOrShortenedPacketIsRefused(t *testing.T) {
	for _, s := range allPairs() {
		k := keysOf(t, s)
		sealed := k.Seal(nil, Header{256, 1}, UDP, []byte("a datagram"))
		for n := range sealed {
			changed := bytes.Clone(sealed)
			changed[n] ^= 1
			if _, _, drop := k.Open(changed); drop != ipsec.WrongICV {
				t.Errorf("%v: byte %d changed: %q", s, n, drop)
			}
			if _, _, drop := k.Open(sealed[:n]); drop == "" {
				t.Errorf("%v: the first %d bytes pass", s, n)
			}
		}
		if again := k.Seal(nil, Header{256, 1}, UDP, []byte("a datagram")); s.Ealg != ipsec.Null && bytes.Equal(again, sealed) {
			t.Errorf("%v repeats its IV", s)
		}
	}
}

func TestTheWindowAcceptsANumberOnce(t *testing.T) {
	var w Window
	expect := func(want bool, numbers ...uint32) {
		t.Helper()
		for _, n := range numbers {
			if w.Accept(n) != want {
				t.Errorf("%d: want accepted = %v", n, want)
			}
		}
	}
	expect(false, 0)
	expect(true, 2, 1, 100, 37, 99)
	expect(false, 1, 36, 37, 99, 100)
	w.Skip(90)
	expect(false, 38, 90, 99)
	expect(true, 91)
	w.Skip(110)
	expect(false, 92, 109, 110)
	expect(true, 112, 111, math.MaxUint32)
	expect(false, math.MaxUint32, 0, 1, 113)
}

func FuzzPacket(f *testing.F) {
	for n := range 34 {
		f.Add(bytes.Repeat([]byte{0xff}, n))
	}
	for _, text := range []string{"192.0.2.1:5100", "[2001:db8::1]:5100"} {
		a := netip.MustParseAddrPort(text)
		f.Add(IP{a.Addr(), a.Addr(), UDP, AppendUDP(nil, a, a, []byte("text"))}.Append(nil))
	}
	var keys []*Keys
	for _, s := range allPairs() {
		keys = append(keys, keysOf(f, s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		ParseHeader(b)
		ParseIP(b)
		UDPPayload(b)
		if from, to, ok := Ports(TCP, b); ok {
			moved := bytes.Clone(b)
			SetTCPPorts(moved, from+7, ^to)
			if checksum(1+sum(moved)) != checksum(1+sum(b)) {
				t.Error("new ports spoil the checksum")
			}
		}
		for _, k := range keys {
			k.Open(bytes.Clone(b))
			k.Open(append(bytes.Clone(b), k.icv(b)...)) // a handset can authenticate anything
			sealed := k.Seal([]byte{0}, Header{256, 1}, TCP, b)[1:]
			if protocol, got, drop := k.Open(sealed); drop != "" || protocol != TCP || !bytes.Equal(got, b) {
				t.Errorf("opened protocol %d with %x, drop %q", protocol, got, drop)
			}
		}
	})
}
