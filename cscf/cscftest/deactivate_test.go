package cscftest_test

import (
	"testing"
	"time"

	"bellwether/controller/state"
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
		drain := func(c *ims, w *watcher, worker string) {
			c.Apply(state.Command{SetMode: &state.SetMode{Worker: worker, Mode: state.Drained}})
			c.Sleep(time.Minute)
			w.Silent()
		}
		test("the user moves to another S-CSCF", func(_ *testing.T, c *ims, w *watcher) {
			drain(c, w, "s3")
			w.Register()
			c.Sleep(time.Second)
			w.sees(deactivated)
		})
		test("the phone moves to another P-CSCF", func(_ *testing.T, c *ims, w *watcher) {
			drain(c, w, "p1")
			through := func(g state.GroupID) {
				w.Direct = func(m *sipmsg.Message) { c.at(g).Deliver(transaction.Peer{Flow: w.Flow}, m) }
			}
			through(4)
			w.Register()
			c.Sleep(300 * time.Millisecond)
			through(1)
			w.sees(deactivated)
			through(4)
		})
		for _, removed := range []string{"p1 ", "s3 ", "i2 a"} {
			test("the leader announces the removal of "+removed, func(t *testing.T, c *ims, w *watcher) {
				_, _ = c.s[0].Respond([]byte("deactivate p4 b"))
				w.Silent()
				go func() { _, _ = c.s[0].Respond([]byte("deactivate " + removed)) }()
				c.Settle()
				w.sees(deactivated)
				w.Call("SUBSCRIBE", aliceAOR, w.event)
				want(t, w.Expect(500, "SUBSCRIBE"), sipmsg.RetryAfter, "30")
				c.Sleep(30 * time.Second)
			})
		}
	}
}
