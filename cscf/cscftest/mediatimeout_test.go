package cscftest_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/state"
	"bellwether/cscf/cscftest"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha"
	"bellwether/media/relay/control"
	"bellwether/media/relay/session"
)

// relayFor plays the media gateway of the first P-CSCF, with or without audio from each side.
func (c *ims) relayFor(t *testing.T, d time.Duration, access, core bool) {
	t.Helper()
	c.reportFor(t, d, func(r *session.Report) {
		if access {
			r.Access.LastPacket, r.LastFrom[0], r.LastPacket = time.Now(), time.Now(), time.Now()
		}
		if core {
			r.Core.LastPacket, r.LastFrom[1], r.LastPacket = time.Now(), time.Now(), time.Now()
		}
	})
}

func (c *ims) reportFor(t *testing.T, d time.Duration, fill func(*session.Report)) {
	t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); c.Sleep(2 * time.Second) {
		var report session.Report
		fill(&report)
		poll := control.Poll{Node: "a"}
		c.Store.Range(1, func(r ha.Record) bool {
			if id, ok := strings.CutPrefix(r.Key, "media/"); ok {
				report.ID = id
				poll.Reports = append(poll.Reports, report)
			}
			return true
		})
		body, _ := cbor.Marshal(poll)
		if _, err := c.p[0].Queries().Respond(context.Background(), append([]byte("media "), body...)); err != nil {
			t.Fatal(err)
		}
	}
}

// probed answers OPTIONS with a status, or with 0 nothing. The result is set by a BYE for the media timeout.
func probed(p *cscftest.Phone, status int) *atomic.Bool {
	bye := new(atomic.Bool)
	p.Hear(func(m *sipmsg.Message) {
		if reason, _ := m.Value(sipmsg.ReasonHeader); m.Method() == "BYE" && reason == release.MediaTimeout {
			bye.Store(true)
		}
		if status != 0 {
			p.Post(p.Response(m, status))
		}
	})
	return bye
}

func TestMediaTimeout(t *testing.T) {
	for _, kind := range []string{"two S-CSCFs", "outgoing", "incoming"} {
		for _, tt := range []struct {
			name           string
			sends          [2]bool // caller and callee
			caller, callee int
			ends           bool
		}{
			{"the caller has died", [2]bool{false, true}, 0, 200, true},
			{"the callee has died", [2]bool{true, false}, 200, 0, true},
			{"the callee has restarted", [2]bool{}, 200, 481, true},
			{"silent parties answer", [2]bool{}, 500, 405, false},
			{"the party that sends ignores OPTIONS", [2]bool{true, false}, 0, 200, false},
		} {
			runTrunks(t, kind+", "+tt.name, func(t *testing.T, c *ims) {
				caller, callee, uri := c.parties(kind, relayedTrunk)
				access, core := tt.sends[0], tt.sends[1]
				switch kind {
				case "outgoing":
					access, core = core, access
				case "two S-CSCFs":
					c.Apply(state.Command{Set: &state.Set{Name: state.MediaRelaySetting, Value: state.RelayAlways}})
				}
				k := answers(caller, callee, offers(caller, uri))
				caller.Send(caller.InDialog("INFO", k.sent, k.ok))
				callee.Answer(callee.Expect(0, "INFO"), 200)
				caller.Expect(200, "INFO")
				first, second := probed(caller, tt.caller), probed(callee, tt.callee)
				c.relayFor(t, 10*time.Second, true, true)
				c.failOverAll()
				if c.relayFor(t, 90*time.Second, access, core); first.Load() != tt.ends || second.Load() != tt.ends {
					t.Fatalf("BYE to the caller: %v, to the callee: %v", first.Load(), second.Load())
				}
				if tt.ends {
					c.wantCause(t, release.MediaTimeout)
					return
				}
				if c.relayFor(t, 20*time.Minute, access, core); c.p[0].ALG().Stats().Sessions != 1 {
					t.Error("the call has lost its relay")
				}
				caller.Hear(nil)
				callee.Hear(nil)
				k.end(caller, callee)
			})
		}
	}
	runRelayed(t, "the target of a transfer has died", func(t *testing.T, c *ims, alice, provider *cscftest.Phone) {
		bob := c.bob()
		registered(bob)
		c.transferOut(answers(alice, provider, offers(alice, outside)), alice, provider, bob)
		c.relayFor(t, 90*time.Second, true, false)
		getsBye(t, provider, release.MediaTimeout)
		c.wantCause(t, release.MediaTimeout)
	})
	for _, dies := range []bool{false, true} {
		runBorder(t, fmt.Sprint("a silent target of another Call-ID dies: ", dies), relayedTrunk, func(t *testing.T, b *border) {
			k := b.customerCalls()
			refers(b.alice, k, b.bob.AOR)
			picksUp(b.bob)
			picksUp(b.provider)
			k.calleeLeaves(b.alice)
			b.failOverAll()
			bye := probed(b.provider, 200)
			if !dies {
				probed(b.bob, 200)
			}
			b.relayFor(t, 20*time.Minute, dies, false)
			if sessions := b.p[0].ALG().Stats().Sessions; bye.Load() != dies || !dies && sessions != 1 {
				t.Errorf("BYE to the provider: %v; %d sessions", bye.Load(), sessions)
			}
		})
	}
	runRelayed(t, "a phone on hold may be away for a minute, but not for ever", func(t *testing.T, c *ims, alice, provider *cscftest.Phone) {
		invite := withAudio(alice.Request("INVITE", outside), alice, "a=inactive\r\n")
		alice.Send(invite)
		answers(alice, provider, invite)
		bye := probed(provider, 200)
		c.relayFor(t, 100*time.Second, false, false)
		probed(alice, 200)
		if c.relayFor(t, 5*time.Minute, false, false); bye.Load() {
			t.Fatal("the held call was ended")
		}
		probed(alice, 0)
		c.relayFor(t, 4*time.Minute, false, false)
		c.wantCause(t, release.MediaTimeout)
	})
	runTrunks(t, "a trunk over TCP takes no connection", func(t *testing.T, c *ims) {
		trunk := relayedTrunk
		trunk.Server = "sip:198.51.100.1:5060;transport=tcp"
		alice, provider, uri := c.parties("outgoing", trunk)
		provider.Flow.Transport = sipmsg.TCP
		answers(alice, provider, offers(alice, uri))
		bye, engine := probed(alice, 200), c.at(1)
		c.Lose(func(to transaction.Peer, _ *sipmsg.Message) bool {
			if to.Flow.Remote == provider.Addr {
				go engine.Lost(to)
			}
			return to.Flow.Remote == provider.Addr
		})
		if c.relayFor(t, 90*time.Second, false, true); !bye.Load() {
			t.Fatal("the phone got no BYE")
		}
		c.wantCause(t, release.MediaTimeout)
	})
}

func TestTheMediaTimeoutSparesAHealthyCall(t *testing.T) {
	for name, fill := range map[string]func(*session.Report){
		"its parties send only a fax, video or RTCP": func(r *session.Report) { r.LastPacket, r.LastFrom = time.Now(), [2]time.Time{time.Now(), time.Now()} },
	} {
		runRelayed(t, name, func(t *testing.T, c *ims, alice, provider *cscftest.Phone) {
			k := answers(alice, provider, offers(alice, outside))
			c.reportFor(t, 3*time.Minute, fill)
			alice.Silent()
			provider.Silent()
			k.end(alice, provider)
		})
	}
	runRelayed(t, "a silent phone ignores OPTIONS, but sends requests", func(t *testing.T, c *ims, alice, provider *cscftest.Phone) {
		k := answers(alice, provider, offers(alice, outside))
		for range 4 {
			c.relayFor(t, 64*time.Second, true, false)
			alice.Send(alice.InDialog("UPDATE", k.sent, k.ok))
			provider.Answer(provider.Expect(0, "UPDATE"), 200)
		}
		alice.Drain()
		k.end(alice, provider)
	})
	runRelayed(t, "the probe does not take the CSeq of a request that was lost", func(t *testing.T, c *ims, alice, _ *cscftest.Phone) {
		bob := c.bob()
		registered(bob)
		c.Apply(state.Command{Set: &state.Set{Name: state.MediaRelaySetting, Value: state.RelayAlways}})
		k := answers(alice, bob, offers(alice, bob.AOR))
		c.relayFor(t, 26*time.Second, true, false)
		c.Lose(func(to transaction.Peer, m *sipmsg.Message) bool { return to.Group == 0 && m.Method() == "INFO" })
		info := alice.InDialog("INFO", k.sent, k.ok)
		alice.Send(info)
		c.relayFor(t, 16*time.Second, true, false)
		if probe := bob.Expect(0, "OPTIONS"); cseqOf(probe) >= cseqOf(info) {
			t.Errorf("a strict phone refuses the INFO after:\n%s", probe.Bytes())
		}
		bob.Drain()
		k.end(alice, bob)
	})
	for _, g := range []state.GroupID{1, 3} {
		runRelayed(t, "a probe is lost in a failover", func(t *testing.T, c *ims, alice, provider *cscftest.Phone) {
			k := answers(alice, provider, offers(alice, outside))
			c.relayFor(t, 42*time.Second, false, false)
			alice.Expect(0, "OPTIONS")
			c.at(g).Die()
			c.lives(successor, true, g)
			probed(alice, 500)
			probed(provider, 200)
			c.relayFor(t, 3*time.Minute, false, false)
			for _, p := range []*cscftest.Phone{alice, provider} {
				p.Hear(nil)
				p.Drain()
			}
			k.end(alice, provider)
		})
	}
}
