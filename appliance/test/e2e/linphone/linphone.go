// Package linphone drives the softphone linphonec by its console. The phone has only
// the test's configuration, and files in place of a sound card.
package linphone

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"bellwether/appliance/test/e2e/process"
)

// Phone is a running linphonec.
type Phone struct {
	*process.Process
	console io.Writer
}

// Start starts a phone whose home is o.Dir.
func Start(t testing.TB, o process.Options, config string, flags ...string) *Phone {
	t.Helper()
	process.Files{"linphonerc": config}.Write(t, o.Dir)
	cmd := o.Command(slices.Concat([]string{"stdbuf", "-oL", "linphonec"}, flags, []string{"-c", o.Dir + "/linphonerc"})...)
	cmd.Env = []string{"HOME=" + o.Dir, "PATH=" + os.Getenv("PATH")}
	console, err := cmd.StdinPipe()
	if err = errors.Join(err, os.MkdirAll(o.Dir+"/.local/share/linphone", 0o700)); err != nil {
		t.Fatal(err)
	}
	p := &Phone{o.Start(t, cmd), console}
	p.Send(t, "soundcard use files")
	return p
}

// Send types words as one line.
func (p *Phone) Send(t testing.TB, words ...string) {
	t.Helper()
	if _, err := fmt.Fprintln(p.console, strings.Join(words, " ")); err != nil {
		t.Fatalf("%s: %v", p.Name, err)
	}
}
