// Package baresip drives the softphone baresip by its module ctrl_tcp: netstrings of JSON.
//
// The test gives the whole configuration, so no default module, such as stun, is loaded.
package baresip

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"bellwether/appliance/test/e2e/process"
)

// Phone is a running baresip.
type Phone struct {
	*process.Process
	control net.Conn
}

// Event is an event, or the response to a command, which has Data.
type Event struct {
	Type, Param, ID, PeerURI, Data string
	Raw                            string `json:"-"` // the netstring
}

// Start writes files, at least config and accounts, into o.Dir and starts a phone with them.
func Start(t testing.TB, o process.Options, files process.Files, flags ...string) *Phone {
	t.Helper()
	files.Write(t, o.Dir)
	o.Noise = statistics
	cmd := o.Command(slices.Concat([]string{"stdbuf", "-oL", "baresip"}, flags, []string{"-f", o.Dir})...)
	if _, err := cmd.StdinPipe(); err != nil { // for the module stdio
		t.Fatal(err)
	}
	return &Phone{Process: o.Start(t, cmd)}
}

var statistics = regexp.MustCompile(`\r?\[\d:\d\d:\d\d\] audio=[^\r\n]*?\(bit/s\)( efps=\S+)?\s*|\d+:\{[^{]*CALL_RTCP.*?\}\}\},`)

// Connect opens the control connection. Another goroutine calls onEvent until the test ends.
func (p *Phone) Connect(t testing.TB, timeout time.Duration, addr string, onEvent func(Event)) {
	t.Helper()
	p.control = p.Dial(t, timeout, addr)
	var reader sync.WaitGroup
	reader.Go(func() {
		for in := bufio.NewReader(p.control); ; {
			var length uint32
			if _, err := fmt.Fscanf(in, "%d:", &length); err != nil {
				return
			}
			text := make([]byte, length+1) // and a comma
			if _, err := io.ReadFull(in, text); err != nil {
				return
			}
			e := Event{Raw: fmt.Sprintf("%d:%s", length, text)}
			_ = json.Unmarshal(text[:length], &e) // what is not JSON has only Raw
			onEvent(e)
		}
	})
	t.Cleanup(func() {
		_ = p.control.Close()
		reader.Wait()
	})
}

// Send sends a command, and does not wait for the response.
func (p *Phone) Send(t testing.TB, command, params string) {
	t.Helper()
	text, err := json.Marshal(map[string]string{"command": command, "params": params})
	if err == nil {
		_, err = fmt.Fprintf(p.control, "%d:%s,", len(text), text)
	}
	if err != nil {
		t.Fatalf("%s: %s: %v", p.Name, command, err)
	}
}

// Recordings returns the files of received audio in Dir, oldest first.
func (p *Phone) Recordings() []string {
	files, _ := filepath.Glob(filepath.Join(p.Dir, "dump-*-dec.wav"))
	return files
}
