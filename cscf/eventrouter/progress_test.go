package eventrouter

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOneHandlerThatHangsIsNoProgressAndOverloadIs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := New(Config{}, func(_ int, fn func()) { fn() })
		defer r.Close()
		if !r.Progress()() {
			t.Error("an idle router does not move on")
		}
		for i := range 10 * Shards {
			r.Post(i%Shards, func() { time.Sleep(time.Second) })
		}
		synctest.Wait()
		moved := r.Progress()
		if time.Sleep(1500 * time.Millisecond); !moved() || !r.Backlog() {
			t.Errorf("with a backlog (%v), the router does not move on", r.Backlog())
		}
		time.Sleep(time.Hour)

		release := make(chan struct{})
		r.Post(7, func() { <-release })
		synctest.Wait()
		moved = r.Progress()
		r.Post(8, func() {})
		if time.Sleep(time.Minute); moved() {
			t.Error("the router moves on, though a shard hangs")
		}
		close(release)
		if synctest.Wait(); !moved() {
			t.Error("the router does not move on when the handler has returned")
		}
	})
}
