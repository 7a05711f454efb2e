package transaction

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"bellwether/cscf/sipmsg"
)

// asker returns a function that reports whether a request comes to the role. Nobody answers it.
func asker(w *world) func(from Peer, method, callID, toTag string) bool {
	asked, came := 0, 0
	w.request = func(*Request) { came++ }
	return func(from Peer, method, callID, toTag string) bool {
		asked++
		before, text := came, call{method: method, toTag: toTag, branch: fmt.Sprint("z9hG4bK", asked)}.String()
		w.receive(from, regexp.MustCompile(`Call-ID: \S+`).ReplaceAllString(text, "Call-ID: "+callID))
		return came > before
	}
}

// Bad input (a flood towards a phone that does not answer): the sender is limited to its share of
// memory and can still end its own calls; other senders are served.
func TestOneSenderGetsOnlyItsShare(t *testing.T) {
	for _, method := range []string{"MESSAGE", "INVITE"} {
		cfg := testConfig
		cfg.Waiting = NewShares(1 << 20)
		simulate(t, cfg, func(w *world) {
			ask, taken := asker(w), 0
			for i := range 300 {
				if ask(alice, method, fmt.Sprint(i), "") {
					taken++
				}
			}
			if _, later := w.last(alice, "503 "+method).Value(sipmsg.RetryAfter); taken < 20 || taken > 1<<20/9/overhead || !later {
				t.Errorf("%s: %d are taken, want a ninth of 1 MB; the others are told when to come again: %v", method, taken, later)
			}
			if !ask(bob, method, "other", "") || !ask(alice, "BYE", "up", "b") {
				t.Errorf("%s: another sender is refused, or the end of a call", method)
			}
			if w.sleep(10 * time.Minute); cfg.Waiting.used != 0 || len(cfg.Waiting.held) != 0 {
				t.Errorf("%s: when all have ended, %v is held", method, cfg.Waiting.held)
			}
		})
	}
}

// Bad input (a flood inside one call): other calls of the same shard continue, new calls start, and
// the flooded call can still be ended.
func TestOneCallDoesNotFillItsLayer(t *testing.T) {
	cfg := testConfig
	cfg.Max = 8
	simulate(t, cfg, func(w *world) {
		ask := asker(w)
		for i := range 100 {
			if taken := ask(alice, "INFO", "mad", "b"); taken != (i < cfg.Max) {
				t.Fatalf("request %d is taken: %v", i, taken)
			}
		}
		if !ask(bob, "INFO", "other", "b") || !ask(bob, "INVITE", "new", "") || !ask(bob, "BYE", "mad", "b") {
			t.Error("more than the flood is refused")
		}
		if w.sleep(10 * time.Minute); !ask(alice, "INFO", "mad", "b") {
			t.Error("it is still refused when all have ended")
		}
	})
}
