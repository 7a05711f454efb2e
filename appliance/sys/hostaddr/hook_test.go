package hostaddr

import (
	"context"
	"io"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

var routed = netip.MustParseAddr("203.0.113.1")

func TestHookRunsAreOrderedAndRetried(t *testing.T) {
	dir := t.TempDir()
	t.Setenv(LeasesVariable, dir)
	synctest.Test(t, func(t *testing.T) {
		log, exit := make(chan string, 100), make(chan error)
		r := &hookRunner{ctx: t.Context(), dir: dir, jobs: map[netip.Addr]*hookJob{},
			installed: func() bool { return true }, warn: func(error) { log <- "warn" },
			run: func(ctx context.Context, event hookEvent, _ netip.Addr) error {
				log <- string(event)
				select {
				case err := <-exit:
					return err
				case <-ctx.Done():
					log <- "killed"
					return context.Cause(ctx)
				}
			}}
		restarted := helper{notify: r.submit, find: func(netip.Addr, string) (Place, error) { return Place{}, nil }}
		const hung = "hook take 203.0.113.1: killed after 30s"
		for _, step := range []struct {
			name          string
			do            func()
			want, failure string
			dropping      bool
		}{
			{"a take starts", func() { r.submit(take, routed) }, "take", "", false},
			{"a hung take is retried", func() { time.Sleep(31 * time.Second) }, "killed warn take", hung, false},
			{"the same error is logged once", func() { time.Sleep(32 * time.Second) }, "killed take", hung, false},
			{"a drop kills the take", func() { r.submit(drop, routed) }, "killed drop", hung, true},
			{"a take waits for the drop", func() { r.submit(take, routed) }, "", hung, false},
			{"an outdated drop is not retried", func() { exit <- io.EOF }, "take", hung, false},
			{"success clears the failure", func() { exit <- nil; time.Sleep(time.Hour) }, "", "", false},
			{"the next helper runs a missed drop", func() { restarted.dropOrphans(hookAddresses(dir)) }, "drop", "", true},
			{"a failed drop delays no stop", func() { exit <- io.EOF }, "warn", "hook drop 203.0.113.1: EOF", false},
			{"the drop is retried", func() { exit <- nil }, "drop", "", false},
			{"nothing is left to drop", func() { restarted.dropOrphans(hookAddresses(dir)) }, "", "", false},
			{"addresses run in parallel", func() { r.submit(take, routed); r.submit(take, routed.Next()) }, "take take", "", false},
		} {
			step.do()
			synctest.Wait()
			var got []string
			for len(log) > 0 {
				got = append(got, <-log)
			}
			if strings.Join(got, " ") != step.want || HookFailure() != step.failure || r.dropping() != step.dropping {
				t.Fatalf("%s: %q, failure %q, dropping %v", step.name, got, HookFailure(), r.dropping())
			}
		}
	})
}
