package notify

import (
	"context"
	"log/slog"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/api"
)

type cable struct {
	unplugged atomic.Bool
	sent      atomic.Int64
}

func (c *cable) String() string { return "webhook" }

func (c *cable) Send(context.Context, Message) error {
	if c.unplugged.Load() {
		return syscall.EHOSTUNREACH
	}
	c.sent.Add(1)
	return nil
}

func TestANodeThatWasCutOffPagesNobodyAfterwards(t *testing.T) {
	for unplugged, want := range map[bool]int64{true: 0, false: 2} {
		synctest.Test(t, func(t *testing.T) {
			webhook := new(cable)
			s := New("n1", []Target{webhook}, slog.New(slog.DiscardHandler))
			go s.Run(t.Context())
			webhook.unplugged.Store(unplugged)
			for range 23 {
				s.See("c", []api.Alarm{{Code: "no_quorum", Node: "n1"}}, "", nil, time.Now())
				time.Sleep(time.Second)
			}
			webhook.unplugged.Store(false)
			s.See("c", nil, "n2", []string{"n2"}, time.Now())
			time.Sleep(2 * time.Minute)
			if got := webhook.sent.Load(); got != want {
				t.Errorf("webhook out of reach: %t; it got %d messages, want %d", unplugged, got, want)
			}
		})
	}
}
