package demo

import (
	"context"
	"fmt"
	"slices"
	"time"

	"bellwether/appliance/lab/visitor"
)

// standingWebCalls is one for each proxy.
const standingWebCalls = 3

// webStake is the web calls that are up at each fault.
type webStake struct {
	*web
	calls []*visitor.Call
	lost  int
	gaps  []time.Duration // the longest of each fault
}

// prepare replaces the calls that were lost, and waits until all have sound.
func (w *webStake) prepare(ctx context.Context) error {
	for len(w.calls) < standingWebCalls {
		c, err := w.visitor(len(w.calls) + w.lost).Dial(ctx)
		if err != nil {
			return fmt.Errorf("place a web call: %w", err)
		}
		w.calls = append(w.calls, c)
	}
	for _, c := range w.calls {
		if err := c.Echo(ctx); err != nil {
			return fmt.Errorf("a web call before the fault: %w", err)
		}
	}
	for _, c := range w.calls {
		c.Gap()
	}
	return nil
}

// judge waits until each call has sound again or is lost, and returns what failed.
func (w *webStake) judge(ctx context.Context) (failures []string) {
	wait, cancel := context.WithTimeout(ctx, webCallTimeout)
	defer cancel()
	var gap time.Duration
	w.calls = slices.DeleteFunc(w.calls, func(c *visitor.Call) bool {
		err := c.Echo(wait)
		if gap = max(gap, c.Gap()); err == nil || ctx.Err() != nil {
			return false
		}
		_ = c.HangUp() // err says why
		w.lost++
		failures = append(failures, "a web call was lost: "+err.Error())
		return true
	})
	w.gaps = append(w.gaps, gap)
	return failures
}

func (w *webStake) addTo(t *Toll) {
	if t.WebCallsLost = w.lost; len(w.gaps) > 0 {
		slices.Sort(w.gaps)
		t.WebGapMSP95 = w.gaps[(len(w.gaps)*95+99)/100-1].Milliseconds()
	}
}

func (w *webStake) close() {
	for _, c := range w.calls {
		_ = c.HangUp() // each was judged
	}
	w.web.close()
}
