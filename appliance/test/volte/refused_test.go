//go:build integration && interop

package volte

import (
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/e2e/handset"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// expectDrop waits until the node has counted a packet that provoke sends.
func (s *site) expectDrop(t *testing.T, cause string, provoke func()) {
	t.Helper()
	series := fmt.Sprintf("bellwether_esp_dropped_total{cause=%q}", cause)
	before, err := s.metric(t, 0, series)
	must(t, err)
	provoke()
	eventually.True(t, soak.HangTimeout, series+" rises", func() bool {
		now, _ := s.metric(t, 0, series)
		return now > before
	})
}

func (s *site) expectCause(t *testing.T, h *handset.Handset, cause string) {
	t.Helper()
	s.awaitOutput(t, cause, "user", "show", "sip:"+h.IMPI())
}

// challenged returns a handset and the temporary set that it has yet to install.
func (s *site) challenged(t *testing.T) (*handset.Handset, *handset.Set) {
	t.Helper()
	h := s.guest.New(t, s.newSIM(t))
	set, err := h.Solve(h.AskForChallenge().Expect(401))
	must(t, err)
	return h, set
}

// recordESP returns the first packet that the node gets from a handset while it registers.
func (s *site) recordESP(t *testing.T, h *handset.Handset) []byte {
	t.Helper()
	var conn net.Conn
	var err error
	s.namespaces[0].Do(t, func() { conn, err = net.Dial("ip4:50", h.Addr.String()) })
	must(t, err)
	defer func() { _ = conn.Close() }()
	h.Register()
	must(t, conn.SetDeadline(time.Now().Add(soak.HangTimeout)))
	packet := make([]byte, 1<<16)
	n, _, err := conn.(*net.IPConn).ReadFrom(packet)
	must(t, err)
	return packet[:n]
}

func TestHandsetsAreRefusedWithACause(t *testing.T) {
	s := newSite(t, newLAN(t), 1)

	t.Run("a recorded packet is dropped, and does no harm", func(t *testing.T) {
		alice, bob := s.guest.New(t, s.newSIM(t)), s.register(t, s.newSIM(t))
		packet := s.recordESP(t, alice)
		flipped := func(offset int) []byte {
			p := slices.Clone(packet)
			binary.BigEndian.PutUint32(p[offset:], binary.BigEndian.Uint32(p[offset:])^0x1000)
			return p
		}
		s.expectDrop(t, "replay", func() { alice.SendESP(packet) })
		s.expectDrop(t, "wrong_source", func() { bob.SendESP(packet) })
		s.expectDrop(t, "unknown_spi", func() { alice.SendESP(flipped(0)) })
		s.expectDrop(t, "wrong_icv", func() { alice.SendESP(flipped(4)) })
		s.expectDrop(t, "malformed", func() { alice.SendESP(packet[:6]) })
		callBothWays(t, alice, bob)
	})
	for _, transport := range transports {
		t.Run(fmt.Sprintf("clear %v to the protected port is dropped", transport), func(t *testing.T) {
			c := s.newSIM(t)
			c.Transport, c.PCSCF = transport, netip.AddrPortFrom(c.PCSCF.Addr(), 6100)
			var register *handset.Transaction
			s.expectDrop(t, "clear_text", func() { register = s.guest.New(t, c).AskForChallenge() })
			if s.register(t, s.newSIM(t)); register.Answered() {
				t.Error("the REGISTER was answered")
			}
		})
	}
	t.Run("a changed Security-Verify gets 494", func(t *testing.T) {
		h, set := s.challenged(t)
		set.Verify = strings.ReplaceAll(set.Verify, "aes-cbc", "null")
		h.Authenticate(set).Expect(494)
		s.expectCause(t, h, "Security-Verify")
		s.awaitMetric(t, 0, `event="ipsec_verify_failed"`, 1)
	})
	t.Run("a changed Security-Client gets 494", func(t *testing.T) {
		h, set := s.challenged(t)
		h.Offer = h.Offer[1:]
		h.Authenticate(set).Expect(494)
	})
	t.Run("the right response in clear registers nobody", func(t *testing.T) {
		h, _ := s.challenged(t)
		if status := h.Authenticate(nil).Final().Status(); status/100 != 4 {
			t.Errorf("the answer is %d", status)
		}
	})
	t.Run("ESP with a wrong key", func(t *testing.T) {
		h, set := s.challenged(t)
		set.IK[0]++
		s.expectDrop(t, "wrong_icv", func() { h.Authenticate(set) })
		s.expectCause(t, h, "ICV")
	})
	t.Run("a SIM with another K", func(t *testing.T) {
		c := s.newSIM(t)
		c.K[0]++
		h := s.guest.New(t, c)
		if _, err := h.Solve(h.AskForChallenge().Expect(401)); err == nil {
			t.Fatal("the SIM accepts the challenge")
		}
		h.RejectChallenge().Expect(403)
		s.expectCause(t, h, "OPc")
	})
	t.Run("silence after the 401", func(t *testing.T) {
		h, _ := s.challenged(t)
		s.expectCause(t, h, "no ESP")
	})
	t.Run("behind a NAT", func(t *testing.T) {
		nat := netns.NewNAT(t, s.lan, 200, [3]byte{10, 45, 0}, "")
		nat.Router.Run(t, "ip link set eth0 mtu %d", handset.MTU)
		c, guest := s.newSIM(t), handset.Boot(t, nat.Private)
		c.Addr = nat.Private.Addr(2)
		h := guest.New(t, c)
		guest.SetGateway(nat.Private.Addr(254))
		h.AskForChallenge().Expect(403)
		s.expectCause(t, h, "NAT")
	})
}
