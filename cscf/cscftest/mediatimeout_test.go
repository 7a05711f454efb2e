package cscftest_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/state"
	"bellwether/cscf/cscftest"
	"bellwether/cscf/release"
	"bellwether/cscf/sipmsg"
	"bellwether/ha"
	"bellwether/media/relay/control"
	"bellwether/media/relay/session"
)

// relayFor plays the media gateway of the first P-CSCF, with or without audio from each side.
func (c *ims) relayFor(t *testing.T, d time.Duration, access, core bool) {
	t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); c.Sleep(2 * time.Second) {
		var report session.Report
		if access {
			report.Access.LastPacket, report.LastPacket = time.Now(), time.Now()
		}
		if core {
			report.Core.LastPacket, report.LastPacket = time.Now(), time.Now()
		}
		poll := control.Poll{Node: "a"}
		c.Store.Range(1, func(r ha.Record) bool {
			if id, ok := strings.CutPrefix(r.Key, "media/"); ok {
				report.ID = id
				poll.Reports = append(poll.Reports, report)
			}
			return true
		})
		body, _ := cbor.Marshal(poll)
		if _, err := c.p[0].Respond(append([]byte(control.QueryPrefix), body...)); err != nil {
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
}
