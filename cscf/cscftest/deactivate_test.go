package cscftest_test

import (
	"context"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// RFC 6665 (§4.1.3): a subscription whose route is about to end is terminated with the reason
// deactivated, and the phone's next one works.
func TestSubscriptionsLeaveAWorkerThatGoes(t *testing.T) {
	for event, idle := range map[string]string{"dialog": "terminated", "presence": "open", "message-summary": "no 0/0"} {
		test := func(name string, story func(t *testing.T, c *ims, w *watcher)) {
			run(t, event+": "+name, func(t *testing.T, c *ims) {
				c.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}})
				alice := c.alice()
				registered(alice)
				w := watches(t, alice, event, aliceAOR)
				w.sees(idle)
				story(t, c, w)
				watches(t, alice, event, aliceAOR).sees(idle)
				c.Sleep(time.Minute)
				alice.Silent()
			})
		}
		// move drains a worker, and has the phone register at a P-CSCF.
		move := func(c *ims, w *watcher, worker string, pcscf state.GroupID) {
			c.Apply(state.Command{SetMode: &state.SetMode{Worker: worker, Mode: state.Drained}})
			c.Sleep(time.Minute)
			w.Silent()
			through := func(g state.GroupID) {
				w.Direct = func(m *sipmsg.Message) { c.at(g).Deliver(transaction.Peer{Flow: w.Flow}, m) }
			}
			through(pcscf)
			w.Send(w.RegisterRequest())
			if worker == "s3" {
				w.Challenged(w.Next(), digest.SHA256)
				w.Send(w.RegisterRequest())
			}
			through(1)
			if event == "message-summary" {
				w.sees(deactivated)
			}
			c.Sleep(time.Second)
			if w.Expect(200, "REGISTER"); event != "message-summary" {
				w.sees(deactivated)
			}
			through(pcscf)
		}
		test("the user moves to another S-CSCF", func(_ *testing.T, c *ims, w *watcher) { move(c, w, "s3", 1) })
		test("the phone moves to another P-CSCF", func(_ *testing.T, c *ims, w *watcher) { move(c, w, "p1", 4) })
		for _, removed := range []string{"p1 ", "s3 ", "i2 a"} {
			test("the leader announces the removal of "+removed, func(t *testing.T, c *ims, w *watcher) {
				_, _ = c.s[0].Queries().Respond(context.Background(), []byte("deactivate p4 b"))
				w.Silent()
				go func() { _, _ = c.s[0].Queries().Respond(context.Background(), []byte("deactivate "+removed)) }()
				c.Settle()
				w.sees(deactivated)
				w.Call("SUBSCRIBE", aliceAOR, w.event)
				want(t, w.Expect(500, "SUBSCRIBE"), sipmsg.RetryAfter, "30")
				c.Sleep(30 * time.Second)
			})
		}
	}
}
