//go:build integration || soak

package hostaddr

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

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
