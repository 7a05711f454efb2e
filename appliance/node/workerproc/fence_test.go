package workerproc

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/report/failure"
	"bellwether/cscf/sipmsg"
	"bellwether/ha"
)

// switchAll moves every group to its standby, while both processes keep running.
func (c *two) switchAll() {
	c.t.Helper()
	c.synced()
	for g := range c.state().Groups() {
		move := &state.Takeover{Group: g.ID, From: g.Serving, To: g.Standby(), Epoch: g.Epoch, Reason: state.Exit}
		if r := c.commit(state.Command{Takeover: move}); r.Err != nil {
			c.t.Fatal(r.Err)
		}
	}
	c.synced()
}

func TestTimeoutsOfAFormerActiveWorkerLeaveACallAlone(t *testing.T) {
	pairOf(t, func(t *testing.T, c *two) {
		const timerC = 10 * time.Second // shortened, because virtual minutes of heartbeats are slow
		var former []*engine
		for _, p := range c.procs {
			for _, e := range *p.engines.Load() {
				e.layerCfg.TimerC, former = timerC, append(former, e)
			}
		}
		p1, p2, alice, bob := c.group("p1"), c.group("p2"), flowAt("n3", 1), flowAt("n3", 2)
		if err := errors.Join(c.register("alice", p1, alice), c.register("bob", p2, bob)); err != nil {
			t.Fatal(err)
		}
		invite := request(alice, "INVITE", "call", "Contact: <sip:alice@"+alice.Remote.String()+">")
		invite = bytes.Replace(invite, []byte("INVITE sip:ims.test"), []byte("INVITE sip:bob@ims.test"), 1)
		rings := find(c.send(p1, alice, invite, time.Second), "INVITE", 0)
		respond := func(status int) *sipmsg.Message {
			m := rings.Response(status, "", "b")
			for r := range rings.Values(sipmsg.RecordRoute) {
				m.Add(sipmsg.RecordRoute, r)
			}
			m.Add(sipmsg.Contact, "<sip:bob@"+bob.Remote.String()+">")
			return find(c.send(p2, bob, m.Bytes(), time.Second), "INVITE", status)
		}
		respond(180)
		c.switchAll()
		call := talk{c, alice, respond(200)}
		c.send(p1, alice, call.request("ACK"), time.Second)
		c.switchAll()
		sleep(timerC + 32*time.Second) // the first workers cancel the INVITE, and time out

		for _, e := range former {
			if n := e.inFlight.Load(); n != 0 {
				t.Errorf("the former %s has %d requests that still count against the process's limits", e.workerID, n)
			}
		}
		for node, p := range c.procs {
			if listed, counted := p.failures.Find(failure.Query{Limit: 10}).Records, p.responses[2].Load(); len(listed) > 0 || counted != 1 {
				t.Errorf("%s lists the failures %+v and counts %d 4xx, want none and the one 401", node, listed, counted)
			}
		}
		c.switchAll()
		if wire := c.send(p1, alice, call.request("BYE"), time.Second); find(wire, "BYE", 0) == nil {
			t.Errorf("the BYE did not reach the callee; the responses are %v", statuses(wire))
		}
	})
}

func TestAStoppedRoleChangesNoRecord(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		g := w.served(p)[state.SCSCF]
		e, until := p.engine(g), time.Now().Add(time.Hour)
		store, results := e.store(), make(chan error, 4)
		store.Put(g, "key", []byte("old"), until, nil)
		e.stop(e.p.log)

		done := func(err error) { results <- err }
		store.Delete(g, "key", done)
		store.Put(g, "key", []byte("put"), until, done)
		store.Share(g, "key", []byte("share"), until, done)
		store.PutVolatile(g, "key", []byte("volatile"), until, done)
		for range cap(results) {
			if err := <-results; !errors.Is(err, ha.ErrNotServing) {
				t.Errorf("got %v, want ErrNotServing", err)
			}
		}
		var values []string
		store.Range(g, func(r ha.Record) bool { values = append(values, string(r.Value)); return true })
		if !slices.Equal(values, []string{"old"}) {
			t.Errorf("the store has %q, want the old value", values)
		}
	})
}
