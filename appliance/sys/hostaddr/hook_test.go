package hostaddr

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

var routed = netip.MustParseAddr("203.0.113.1")

// installHook writes a script as a/b/hook, and runs a shell command in its folder.
func installHook(t *testing.T, script, command string) Hook {
	t.Helper()
	cmd := exec.Command("sh", "-ec", "umask 022; chmod 755 .; mkdir -p a/b; cd a/b; cat >hook; chmod 755 hook; "+command)
	cmd.Dir, cmd.Stdin = t.TempDir(), strings.NewReader("#!/bin/sh\n"+script)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return Hook(filepath.Join(cmd.Dir, "a/b/hook"))
}

func TestAHookThatOthersCouldChangeIsNotRun(t *testing.T) {
	for command, want := range map[string]string{
		"true":                     "<nil>",
		"chmod 1777 ..":            "<nil>",
		"chown 1 hook":             "/hook is not owned by root",
		"chown 1 ..":               "/a is not owned by root",
		"chmod g+w hook":           "/hook is writable",
		"chmod o+w ..":             "/a is writable",
		"chmod 1777 .":             "/b is writable",
		"chmod 744 hook":           "/hook is not executable",
		"mv hook x; ln -s x hook":  "/hook is a symbolic link",
		"cd ..; mv b x; ln -s x b": "/b is a symbolic link",
	} {
		hook := installHook(t, `touch "$0.ran"`, command)
		err := hook.run(t.Context(), take, routed)
		_, notRun := os.Stat(string(hook) + ".ran")
		if !strings.Contains(fmt.Sprint(err), want) || (err == nil) != (notRun == nil) {
			t.Errorf("after %s: %v (%v), want %q", command, err, notRun, want)
		}
	}
}

func TestAHookErrorIsOneShortLineWithTheEndOfTheOutput(t *testing.T) {
	t.Setenv("NOTIFY_SOCKET", "inherited")
	err := installHook(t, `seq 100000; echo "$* $HOME$NOTIFY_SOCKET" >&2; exit 3`, "").run(t.Context(), drop, routed)
	got := fmt.Sprint(err)
	if !strings.HasPrefix(got, "exit status 3") || !strings.HasSuffix(got, `\ndrop 203.0.113.1 /nonexistent"`) || len(got) > 300 {
		t.Error(got)
	}
}

func TestAHungHookIsKilledWithItsChildren(t *testing.T) {
	hook := installHook(t, `trap '' TERM; sleep 900 >"$0.pipe" & wait`, "mkfifo hook.pipe")
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	result := make(chan error)
	go func() { result <- hook.run(ctx, take, routed) }()
	child, err := os.Open(string(hook) + ".pipe") // waits for the child
	if err != nil {
		t.Fatal(err)
	}
	cancel(errHookTimeout)
	if err := <-result; !errors.Is(err, errHookTimeout) {
		t.Error(err)
	}
	_ = child.SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := io.ReadAll(child); errors.Join(err, child.Close()) != nil {
		t.Errorf("the child is alive: %v", err)
	}
}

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
