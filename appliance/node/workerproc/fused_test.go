package workerproc

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/ha"
)

// twoPhones are alice and bob, registered at one P-CSCF.
type twoPhones struct {
	c          *two
	group      uint32
	alice, bob sipmsg.Flow
	patience   time.Duration // of expect
}

func (c *two) phonesAt(worker string) twoPhones {
	c.t.Helper()
	p := twoPhones{c, c.group(worker), flowAt("n3", 1), flowAt("n3", 2), 0}
	if err := errors.Join(c.register("alice", p.group, p.alice), c.register("bob", p.group, p.bob)); err != nil {
		c.t.Fatal(err)
	}
	return p
}

// expect sends a message, and returns the one that a phone gets: without patience, before any time passes.
func (p twoPhones) expect(from sipmsg.Flow, raw []byte, method string, status int) *sipmsg.Message {
	p.c.t.Helper()
	wire := p.c.send(p.group, from, raw, 0)
	for end := time.Now().Add(p.patience); find(wire, method, status) == nil && time.Now().Before(end); {
		sleep(time.Millisecond)
		p.c.mu.Lock()
		wire = slices.Clone(p.c.wire)
		p.c.mu.Unlock()
	}
	m := find(wire, method, status)
	if m == nil {
		p.c.t.Fatalf("no %s %d, but %v, after\n%s", method, status, statuses(wire), raw)
	}
	return m
}

func (p twoPhones) invite(callID string) []byte {
	raw := request(p.alice, "INVITE", callID, "Contact: <sip:alice@"+p.alice.Remote.String()+">")
	return bytes.Replace(raw, []byte("INVITE sip:ims.test"), []byte("INVITE sip:bob@ims.test"), 1)
}

func (p twoPhones) respond(invite *sipmsg.Message, status int) *sipmsg.Message {
	p.c.t.Helper()
	m := invite.Response(status, "", "b")
	for r := range invite.Values(sipmsg.RecordRoute) {
		m.Add(sipmsg.RecordRoute, r)
	}
	m.Add(sipmsg.Contact, "<sip:bob@"+p.bob.Remote.String()+">")
	return p.expect(p.bob, m.Bytes(), "INVITE", status)
}

// call makes a whole call.
func (p twoPhones) call(callID string) {
	p.c.t.Helper()
	rings := p.expect(p.alice, p.invite(callID), "INVITE", 0)
	p.respond(rings, 180)
	k := talk{p.c, p.alice, p.respond(rings, 200)}
	inDialog := func(method string) *sipmsg.Message {
		raw := bytes.Replace(k.request(method), []byte("Call-ID: call"), []byte("Call-ID: "+callID), 1)
		return p.expect(p.alice, bytes.Replace(raw, []byte("z9hG4bK"), []byte("z9hG4bK"+callID), 1), method, 0)
	}
	inDialog("ACK")
	p.expect(p.bob, inDialog("BYE").Response(200, "", "").Bytes(), "BYE", 200)
}

// pendingRecords counts the INVITEs that a process's store has of a worker's group.
func (c *two) pendingRecords(node, worker string) (n int) {
	c.procs[node].store.Range(c.group(worker), func(r ha.Record) bool {
		if strings.HasPrefix(r.Key, pendingPrefix) {
			n++
		}
		return true
	})
	return n
}

func TestACallWaitsForTheStandbyAtTheExit(t *testing.T) {
	for _, tt := range []struct {
		name    string
		unpair  bool
		records int // of s1, while the standby is silent
	}{
		{"with one standby node it passes all hops first", false, 2},
		{"with different standbys it waits at the first hop", true, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			pairBy(t, state.MethodOne, func(t *testing.T, c *two) {
				if err := c.commit(state.Command{SetMode: &state.SetMode{Worker: "s2", Mode: state.Drained}}).Check(); err != nil {
					t.Fatal(err)
				}
				p := c.phonesAt("p1")
				if tt.unpair {
					if err := c.commit(state.Command{SetPartner: &state.SetPartner{Worker: "s1"}}).Check(); err != nil {
						t.Fatal(err)
					}
					sleep(time.Second)
				}
				c.cut("n2")
				if wire := c.send(p.group, p.alice, p.invite("call"), 100*time.Millisecond); len(wire) > 0 {
					t.Errorf("%v left before the standby had the records", statuses(wire))
				}
				if n := c.pendingRecords("n1", "s1"); n != tt.records {
					t.Errorf("the S-CSCF has %d pending INVITEs, want %d", n, tt.records)
				}
				if find(c.send(p.group, p.alice, p.invite("call"), time.Second), "INVITE", 0) == nil {
					t.Error("the INVITE did not leave when the standby was given up")
				}
			})
		})
	}
}

func TestACallWaitsForTheDiskOnlyWithSyncCalls(t *testing.T) {
	for _, syncCalls := range []bool{false, true} {
		dir := t.TempDir()
		synctest.Test(t, func(t *testing.T) {
			c := newTwo(t, dir, state.MethodOne)
			c.syncCalls = syncCalls
			store := c.begin("n1").store
			sleep(2 * time.Second)
			p := c.phonesAt("p1")
			if syncCalls { // the journal may gather for 10 ms before the sync of each half
				p.patience = 20 * time.Millisecond
			}
			before := store.Stats().Syncs
			p.respond(p.expect(p.alice, p.invite("call"), "INVITE", 0), 200)
			if synced := store.Stats().Syncs > before; synced != syncCalls {
				t.Errorf("with sync_calls %v: synced before the 200: %v", syncCalls, synced)
			}
			if sleep(100 * time.Millisecond); store.Stats().Durable != store.Stats().Seq {
				t.Errorf("with sync_calls %v the call is not on disk after 100 ms", syncCalls)
			}
		})
	}
}
