package handset

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"bellwether/appliance/test/e2e/handset/agent"
	"bellwether/cscf/sipmsg"
)

// Algorithms are the parameters alg and ealg (TS 33.203 annex H).
type Algorithms struct{ Alg, Ealg string }

// AllAlgorithms returns the six pairs.
func AllAlgorithms() (all []Algorithms) {
	for _, alg := range []string{"hmac-md5-96", "hmac-sha-1-96"} {
		for _, ealg := range []string{"des-ede3-cbc", "aes-cbc", "null"} {
			all = append(all, Algorithms{alg, ealg})
		}
	}
	return all
}

// Endpoint has one side's protected ports, and the SPIs with which it receives at them.
type Endpoint struct {
	SPIC, SPIS   uint32
	PortC, PortS uint16
}

// Set is the four SAs of one authentication.
type Set struct {
	Algorithms
	UE, PCSCF Endpoint
	CK, IK    [16]byte
	Verify    string // the value of Security-Verify

	local, remote netip.Addr
}

var spis atomic.Uint32

// next returns what the next REGISTER offers: new SPIs and a new client port (TS 33.203 §7.4).
// The SPIs have the top bit set, as half of all random ones do.
func (e Endpoint) next() Endpoint {
	spi := 0xc000_0000 + spis.Add(2)
	return Endpoint{SPIC: spi + 1, SPIS: spi, PortC: e.PortC + 1, PortS: serverPort}
}

func securityClient(e Endpoint, offer []Algorithms) string {
	var entries []string
	for _, a := range offer {
		entries = append(entries, fmt.Sprintf("ipsec-3gpp; alg=%s; ealg=%s; spi-c=%d; spi-s=%d; port-c=%d; port-s=%d", a.Alg, a.Ealg, e.SPIC, e.SPIS, e.PortC, e.PortS))
	}
	return strings.Join(entries, ", ")
}

// choose takes the first entry of Security-Server that the handset has offered (TS 33.203 §7.2).
func (h *Handset) choose(challenge *sipmsg.Message) (*Set, error) {
	entries := slices.Collect(challenge.Elements(sipmsg.SecurityServer))
	for _, entry := range entries {
		parts := strings.Split(strings.ReplaceAll(entry, " ", ""), ";")
		params := map[string]string{"prot": "esp", "mod": "trans"}
		for _, part := range parts[1:] {
			name, value, _ := strings.Cut(part, "=")
			params[name] = value
		}
		a := Algorithms{params["alg"], cmp.Or(params["ealg"], "null")}
		if parts[0] != "ipsec-3gpp" || params["prot"] != "esp" || params["mod"] != "trans" || !slices.Contains(h.Offer, a) {
			continue
		}
		number := func(name string, bits int) uint64 {
			if n, err := strconv.ParseUint(params[name], 10, bits); err == nil {
				return n
			}
			return 0
		}
		p := Endpoint{uint32(number("spi-c", 32)), uint32(number("spi-s", 32)), uint16(number("port-c", 16)), uint16(number("port-s", 16))}
		set := &Set{Algorithms: a, UE: h.offered, PCSCF: p, Verify: strings.Join(entries, ", "), local: h.Addr, remote: h.PCSCF.Addr()}
		return set, set.validate(h.current)
	}
	return nil, errors.New("no entry of Security-Server was offered")
}

// validate applies TS 33.203 §7.1, and §7.4 if there is an old set.
func (s *Set) validate(old *Set) error {
	p := s.PCSCF
	switch {
	case min(p.SPIC, p.SPIS) < 256 || !distinct(p.SPIC, p.SPIS, s.UE.SPIC, s.UE.SPIS):
		return errors.New("an SPI is missing, reserved or repeated")
	case !distinct(p.PortC, p.PortS, 0, 5060, 5061):
		return errors.New("a protected port is missing, standard or repeated")
	case old != nil && (p.PortS != old.PCSCF.PortS || p.PortC == old.PCSCF.PortC || !distinct(p.SPIC, p.SPIS, old.PCSCF.SPIC, old.PCSCF.SPIS)):
		return errors.New("a new set must keep port-s, and change port-c and the SPIs")
	}
	return nil
}

func distinct[T cmp.Ordered](values ...T) bool {
	slices.Sort(values)
	return len(slices.Compact(values)) == len(values)
}

// uplink is from the handset's client port to the P-CSCF's server port.
func (s *Set) uplink(t sipmsg.Transport) agent.Path { return s.path(t, s.UE.PortC, s.PCSCF.PortS) }

// downlink is to the handset's server port from the P-CSCF's client port.
func (s *Set) downlink(t sipmsg.Transport) agent.Path { return s.path(t, s.UE.PortS, s.PCSCF.PortC) }

func (s *Set) path(t sipmsg.Transport, local, remote uint16) agent.Path {
	return agent.Path{Transport: t, Local: netip.AddrPortFrom(s.local, local), Remote: netip.AddrPortFrom(s.remote, remote)}
}

type association struct {
	direction string
	from, to  netip.AddrPort
	spi       uint32
}

func (s *Set) associations() []association {
	up, down := s.uplink(0), s.downlink(0)
	return []association{
		{"out", up.Local, up.Remote, s.PCSCF.SPIS}, {"in", up.Remote, up.Local, s.UE.SPIC},
		{"out", down.Local, down.Remote, s.PCSCF.SPIC}, {"in", down.Remote, down.Local, s.UE.SPIS},
	}
}

// transform is an algorithm's names, and its key by TS 33.203 annex I.
type transform struct{ kernel, wireshark, key string }

func (s *Set) transforms() (integrity, encryption transform) {
	all := map[string]transform{
		"hmac-md5-96":   {"hmac(md5)", "HMAC-MD5-96 [RFC2403]", fmt.Sprintf("0x%x", s.IK)},
		"hmac-sha-1-96": {"hmac(sha1)", "HMAC-SHA-1-96 [RFC2404]", fmt.Sprintf("0x%x00000000", s.IK)},
		"aes-cbc":       {"cbc(aes)", "AES-CBC [RFC3602]", fmt.Sprintf("0x%x", s.CK)},
		"des-ede3-cbc":  {"cbc(des3_ede)", "TripleDES-CBC [RFC2451]", fmt.Sprintf("0x%x%x", s.CK, s.CK[:8])},
		"null":          {"cipher_null", "NULL", ""},
	}
	return all[s.Alg], all[s.Ealg]
}

// xfrm returns the commands of ip that install the set. Each SA admits only its own pair of ports.
func (s *Set) xfrm() string {
	integrity, encryption := s.transforms()
	batch := blockClearText(s.uplink(0).Local)
	for _, sa := range s.associations() {
		hosts := fmt.Sprintf("src %v dst %v", sa.from.Addr(), sa.to.Addr())
		batch += fmt.Sprintf("xfrm state add %s proto esp spi %d reqid %[2]d mode transport replay-window 32 auth-trunc %s %s 96 enc %s %q\n",
			hosts, sa.spi, integrity.kernel, integrity.key, encryption.kernel, encryption.key)
		for _, protocol := range []int{unix.IPPROTO_UDP, unix.IPPROTO_TCP} {
			batch += fmt.Sprintf("xfrm policy update %s proto %d sport %d dport %d dir %s tmpl proto esp reqid %d mode transport\n",
				hosts, protocol, sa.from.Port(), sa.to.Port(), sa.direction, sa.spi)
		}
	}
	return batch
}

// blockClearText returns the commands of ip that refuse and count what no SA's policy admits to a port.
func blockClearText(port netip.AddrPort) (batch string) {
	for _, protocol := range []int{unix.IPPROTO_UDP, unix.IPPROTO_TCP} {
		batch += fmt.Sprintf("xfrm policy add dst %v proto %d dport %d dir in priority 100 action block\n", port.Addr(), protocol, port.Port())
	}
	return batch
}

// SendESP sends the P-CSCF a packet that the kernel has not made, such as a replay.
func (h *Handset) SendESP(packet []byte) {
	h.t.Helper()
	h.guest.call(h.t, "SendESP", agent.Packet{Path: h.uplink(nil, 0), Data: packet}, nil)
}

// TsharkKeys returns the flags that give tshark the SAs of the set.
func (s *Set) TsharkKeys() (flags []string) {
	family := "IPv4"
	if s.local.Is6() {
		family = "IPv6"
	}
	integrity, encryption := s.transforms()
	for _, sa := range s.associations() {
		flags = append(flags, "-o", fmt.Sprintf(`uat:esp_sa:%q,"*","*","0x%08x",%q,%q,%q,%q`,
			family, sa.spi, encryption.wireshark, encryption.key, integrity.wireshark, integrity.key))
	}
	return flags
}
