//go:build integration || soak

package acceptance

import (
	"context"
	"fmt"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/packaging/eventually"
)

func TestABanHoldsOnTheFastPath(t *testing.T) {
	t.Parallel()
	c, host := start(t, alone, nil), freshNet()
	n, users := c.Node("n1"), subscribe(t, c, "fast", 2)
	a := newPhone(t, n, users[0], func(cfg *phone.Config) { cfg.LocalIP = host(1) })
	b := newPhone(t, n, users[1], func(cfg *phone.Config) { cfg.LocalIP = host(2) })
	register(t, a, b)
	callee := "sip:" + users[1] + "@" + domain
	eventually.Empty(t, time.Minute, func() string {
		for range 10 {
			if status, err := a.Message(within(t, 40*time.Second), callee, "hello"); err != nil || status != 200 {
				t.Fatalf("message: %d, %v", status, err)
			}
		}
		for _, direction := range []string{"received", "sent"} {
			if figure(t, n, `bellwether_front_fast_path_total\{direction="`+direction+`"\}`) == 0 {
				return "nothing is " + direction + " on the fast path"
			}
		}
		return ""
	})
	if r := bellwether(t, "", "ban", "add", host(1).String(), "--socket", n.AdminSocket()); r.code != 0 {
		t.Fatalf("ban: %+v", r)
	}
	eventually.Empty(t, time.Minute, func() string {
		attempt, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		defer cancel()
		if _, err := a.Message(attempt, callee, "banned"); err == nil {
			return "a banned phone is served"
		}
		if list, err := n.Admin.Bans(t.Context()); err != nil || len(list.Bans) != 1 || list.Bans[0].Hits == 0 {
			return fmt.Sprintf("bans: %+v, %v", list, err)
		}
		return ""
	})
}
