//go:build integration || soak

package media

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
)

func TestMain(m *testing.M) { os.Exit(e2e.Main(m)) }

const mandatorySDES = ";mediaenc=srtp-mand"

var sdesKey = regexp.MustCompile(`inline:([A-Za-z0-9+/]{40})`)

func (p *phone) keys() (keys []string) {
	for _, match := range sdesKey.FindAllStringSubmatch(p.Output(), -1) {
		keys = append(keys, match[1])
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

func callBothWays(t *testing.T, a, b *phone) {
	t.Helper()
	call(t, a, b)
	hangUp(t, a, b)
	call(t, b, a)
	hangUp(t, a, b)
}

func TestTonesThroughTheRelay(t *testing.T) {
	s := newSite(t)
	alice, bob, secure := s.behindNAT(t, 0, ""), s.behindNAT(t, 1, ""), s.behindNAT(t, 1, mandatorySDES)
	step := func(name string, f func(t *testing.T)) {
		if !t.Run(name, f) {
			t.FailNow()
		}
		e2e.AddSecrets(secure.keys()...)
		s.awaitNoMediaPorts(t)
	}
	step("phones behind two NATs hear each other, also after a new port range and a hold", func(t *testing.T) {
		s.set(t, "media.ports", "10000-14999")
		call(t, alice, bob)
		s.set(t, "media.ports", "15000-19999")
		alice.Send(t, "hold", "")
		alice.Await(t, 0, "a=recvonly")
		alice.Send(t, "resume", "")
		alice.receives(t)
		bob.receives(t)
		hangUp(t, alice, bob)
		call(t, bob, alice)
		hangUp(t, alice, bob)
		if strings.Contains(alice.Output()+bob.Output(), "Bellwether-Media") {
			t.Error("a phone saw the quality report")
		}
	})
	step("an IPv6 phone talks with an IPv4 phone", func(t *testing.T) {
		ns := s.lan.NewHost(t, 60)
		ns.Run(t, "ip -4 addr flush dev eth0")
		ns.Run(t, "ip addr add %v/64 dev eth0 nodad", ipv6(60))
		ns.Run(t, "ip -6 route add default dev eth0")
		callBothWays(t, s.newPhone(t, ns, s.nodes[0].P6().String(), ""), bob)
	})
	step("loss and one-way sound show in call list, ladder, metrics and call record", s.showsQuality)
	step("two SDES phones keep their own keys", func(t *testing.T) {
		peer := s.behindNAT(t, 0, mandatorySDES)
		call(t, secure, peer)
		hangUp(t, secure, peer)
		if keys := peer.keys(); len(keys) != 2 || !slices.Equal(keys, secure.keys()) {
			t.Error("the phones did not see the same two keys")
		}
	})
	step("two DTLS phones behind one NAT talk directly", func(t *testing.T) {
		a, b := s.behindNAT(t, 0, ";mediaenc=dtls_srtp"), s.behindNAT(t, 0, ";mediaenc=dtls_srtp")
		call(t, a, b)
		a.Await(t, 0, "DTLS-SRTP complete")
		hangUp(t, a, b)
	})
	step("an SDES phone talks with a plain one", func(t *testing.T) {
		s.set(t, "media.srtp", "tls")
		onTLS := s.newPhone(t, s.nats[1].NewHost(t, 70), s.nodes[0].Service.String()+";transport=tls", mandatorySDES)
		callBothWays(t, onTLS, alice)
		e2e.AddSecrets(onTLS.keys()...)
		if len(onTLS.keys()) != 4 || len(alice.keys()) != 0 {
			t.Error("want two keys for each call at the SDES phone, and none at the plain one")
		}
	})
	step("the sound outlives the relay's node, its return, and its front's crash", func(t *testing.T) {
		s.set(t, "media.srtp", "optional")
		call(t, secure, alice)
		node := s.relayOf(t, secure)
		eventually.NoError(t, timeout, func() error {
			list, err := s.nodes[0].Admin.Calls(t.Context(), api.CallQuery{Match: "sip:" + secure.user + "@"})
			if len(list.Calls) != 1 || list.Calls[0].RelayedBy != s.nodes[node].Name || s.relayOf(t, alice) != node {
				return fmt.Errorf("the calls are %+v, %v; want one that only %s relays", list.Calls, err, s.nodes[node].Name)
			}
			t.Logf("%s relays between %s and %s", list.Calls[0].RelayedBy, list.Calls[0].POrig, list.Calls[0].PTerm)
			return nil
		})
		s.unplug(t, node)
		talk(t, secure, alice)
		s.lan.Plug(t, node+1)
		s.giveBack(t, node)
		talk(t, secure, alice)
		must(t, syscall.Kill(s.nodes[node].Processes("front")[0], syscall.SIGKILL))
		talk(t, secure, alice)
		hangUp(t, secure, alice)
	})
	step("without a free port a call gets 503, and raises an alarm", func(t *testing.T) {
		eventually.NoError(t, timeout, func() error { return s.command(t, "settings", "set", "media.ports", "10000-10007") })
		offset := len(alice.Output())
		alice.Send(t, "dial", alice.user) // takes both streams of her group
		alice.Await(t, offset, "Call established")
		alice.Send(t, "dial", bob.user)
		alice.Await(t, 0, "503 No Media Port")
		eventually.NoError(t, timeout, func() error {
			status, err := s.nodes[1].Admin.Status(t.Context())
			if err == nil && !slices.ContainsFunc(status.Alarms, func(a api.Alarm) bool { return strings.HasPrefix(a.Code, "media_ports_exhausted:") }) {
				return fmt.Errorf("the alarms are %v", status.Alarms)
			}
			return err
		})
		alice.Send(t, "hangup", "")
	})
}
