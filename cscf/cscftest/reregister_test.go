package cscftest_test

import (
	"context"
	"testing"
	"time"

	"bellwether/controller/state"
)

func TestALeavingNodeAsksItsHandsetsToRegisterAgain(t *testing.T) {
	const asked = "sip:dave@ims.test terminated deactivated terminated;reason=deactivated"
	ask := func(t *testing.T, c *ims, limit, want string) {
		t.Helper()
		if got, err := c.s[0].Queries().Respond(context.Background(), []byte("reregister "+limit)); err != nil || string(got) != want {
			t.Fatalf("%s users are asked (error: %v), want %s", got, err, want)
		}
		c.Settle()
	}
	leave := func(c *ims, worker string) {
		c.Apply(state.Command{Set: &state.Set{Name: state.RemovalSetting + "a", Value: state.RemovalGraceful}})
		c.Apply(state.Command{SetMode: &state.SetMode{Worker: worker, Mode: state.Drained}})
	}
	test := func(name string, story func(t *testing.T, c *ims, h *volte, w *watcher)) {
		runVoLTE(t, name, func(t *testing.T, c *ims, h *volte) {
			h.authenticate()
			w := watches(t, h.Phone, "reg", h.AOR)
			w.sees("sip:dave@ims.test active registered")
			story(t, c, h, w)
		})
	}
	for _, worker := range []string{"p1", "s3"} {
		test("a user of "+worker+" is asked once", func(t *testing.T, c *ims, _ *volte, w *watcher) {
			leave(c, worker)
			ask(t, c, "9", "0") // it has only just registered
			c.Sleep(time.Minute)
			ask(t, c, "0", "0")
			ask(t, c, "9", "1")
			w.sees(asked)
			ask(t, c, "9", "0")
		})
	}
	test("a drain alone asks nobody", func(t *testing.T, c *ims, _ *volte, _ *watcher) {
		c.Apply(state.Command{SetMode: &state.SetMode{Worker: "s3", Mode: state.Drained}})
		c.Sleep(time.Minute)
		ask(t, c, "9", "0")
	})
	test("a handset is asked after its call, and a phone without a subscription never", func(t *testing.T, c *ims, h *volte, w *watcher) {
		hangUp := h.callsBob()
		leave(c, "s3")
		c.Sleep(time.Minute)
		ask(t, c, "9", "0")
		hangUp()
		ask(t, c, "9", "1")
		w.sees(asked)
	})
	run(t, "nor is a user who also has such a phone", func(t *testing.T, c *ims) {
		c.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}})
		mobile, desk := c.carol(), c.NewPhone("a", "192.0.2.13:5060", "carol", "sip:carol@ims.test")
		registered(mobile, desk)
		watches(t, mobile, "reg", mobile.AOR).sees(carolActive + " registered")
		leave(c, "s3")
		c.Sleep(time.Minute)
		ask(t, c, "9", "0")
	})
}
