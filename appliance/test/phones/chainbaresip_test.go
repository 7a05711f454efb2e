//go:build interop

package phones

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/appliance/test/e2e/baresip"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/sim/chain"
	"bellwether/packaging/eventually"
)

// baresipLines is a softphone.
type baresipLines struct {
	*mixer
	t      *testing.T
	driver *baresipDriver

	mu    sync.Mutex
	calls []*baresipCall
}

// baresipCall has the number of its line as its id, since two calls can have one Call-ID.
type baresipCall struct {
	line
	callID   string // "" until the first response
	outgoing bool
	answers  int  // of SDP
	resumed  bool // baresip resumes a call when another one ends, and its user then holds it again
}

func newBaresipUser(t *testing.T, ns netns.Namespace, a account, microphone string) user {
	b := &baresipLines{mixer: newMixer(t), t: t}
	config := strings.NewReplacer("aubridge,microphone", "aufile,"+microphone, "aubridge,speaker", "alsa,file:'"+b.path+"'").Replace(baresipConfig)
	b.driver = startBaresipWith(t, ns, a, config+"module aufile.so\nmodule alsa.so\naudio_buffer 300-900\n", a.baresipLine())
	b.driver.observer.Store(new(b.follow))
	b.driver.phone.await(t, registered, "")
	return user{b, b.driver.phone}
}

// find returns the newest call that matches, or nil.
func (b *baresipLines) find(matches func(*baresipCall) bool) *baresipCall {
	for _, c := range slices.Backward(b.calls) {
		if matches(c) {
			return c
		}
	}
	return nil
}

func (b *baresipLines) onLine(id string) *baresipCall {
	return b.find(func(c *baresipCall) bool { return c.id == id })
}

// callOf returns the call of an event, or nil. A new one gets the lowest free line.
func (b *baresipLines) callOf(e baresip.Event) *baresipCall {
	outgoing := strings.Contains(e.Raw, `"direction":"outgoing"`)
	if e.Type == "CALL_INCOMING" || outgoing && e.ID == "" && e.Type == "CALL_LOCAL_SDP" {
		number := 1
		for b.onLine(strconv.Itoa(number)) != nil {
			number++
		}
		l := line{id: strconv.Itoa(number), peer: userOf(e.PeerURI), ringing: !outgoing, state: chain.Calling}
		b.calls = append(b.calls, &baresipCall{line: l, callID: e.ID, outgoing: outgoing})
	}
	with := func(id string) *baresipCall {
		return b.find(func(c *baresipCall) bool { return c.callID == id && c.outgoing == outgoing })
	}
	return cmp.Or(with(e.ID), with(""))
}

func (b *baresipLines) follow(e baresip.Event) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if e.Type == "CALL_CLOSED" && e.Param == "Connection reset by user" { // press has removed it
		return
	}
	c := b.callOf(e)
	if c == nil || e.ID == "" {
		return
	}
	switch c.callID = e.ID; {
	case e.Type == "CALL_RINGING", e.Type == "CALL_PROGRESS":
		c.state = chain.Alerting
	case e.Type == "CALL_ESTABLISHED":
		c.ringing, c.state = false, chain.Talking
	case e.Type == "TRANSFER":
		c.referred = true
	case e.Type == "CALL_CLOSED", e.Type == "TRANSFER_FAILED": // at which it hangs up
		b.remove(c)
	case e.Type == "CALL_REMOTE_SDP" && e.Param == "answer":
		b.answered(e.ID)
	}
}

func (b *baresipLines) answered(callID string) {
	for _, c := range b.calls {
		if c.callID != callID {
			continue
		}
		if c.resumed && c.held {
			b.sendFor(c, "hold", "")
		}
		c.answers, c.resumed = c.answers+1, false
	}
}

func (b *baresipLines) remove(ended *baresipCall) {
	b.calls = slices.DeleteFunc(b.calls, func(c *baresipCall) bool { return c == ended })
	for _, c := range b.calls {
		c.resumed = c.held
	}
}

func (b *baresipLines) sendFor(c *baresipCall, command, argument string) {
	b.driver.Send(b.t, "line", c.id)
	b.driver.Send(b.t, command, argument)
}

func (b *baresipLines) lines() (all []line) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, c := range b.calls {
		all = append(all, c.line)
	}
	return all
}

func (b *baresipLines) dial(number string) { b.driver.dial(b.t, number) }

func (b *baresipLines) press(verb string, l line, argument string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	c := b.onLine(l.id)
	if c == nil { // it has just ended
		return nil
	}
	b.sendFor(c, cmp.Or(map[string]string{"answer": "accept", "refresh": "reinvite", "key": "sndcode"}[verb], verb), argument)
	switch verb {
	case "hangup":
		b.remove(c)
	case "resume":
		c.held = false
	case "hold":
		c.held, c.referred, c.resumed = true, false, false
		return b.awaitAnswer(c)
	}
	return nil
}

// awaitAnswer gives the lock up meanwhile.
func (b *baresipLines) awaitAnswer(c *baresipCall) error {
	before := c.answers
	b.mu.Unlock()
	defer b.mu.Lock()
	return eventually.Poll(chainPace.Patience, func() error {
		b.mu.Lock()
		defer b.mu.Unlock()
		if c.answers == before {
			return fmt.Errorf("the hold of %v is not answered", b.driver.phone)
		}
		return nil
	})
}

// mixer is a file for ALSA that several calls can play to at once: whoever opens it gets a pipe of its own.
type mixer struct {
	path string

	mu    sync.Mutex
	heard map[*os.File][]int16 // nil unless somebody listens
}

func newMixer(t *testing.T) *mixer {
	m := &mixer{path: filepath.Join(t.TempDir(), "pcm")}
	next, err := m.newPipe()
	must(t, err)
	var accepting sync.WaitGroup
	t.Cleanup(accepting.Wait)
	accepting.Go(func() {
		for err == nil && t.Context().Err() == nil {
			if n, _ := unix.Poll([]unix.PollFd{{Fd: int32(next), Events: unix.POLLIN}}, 500); n > 0 { // else it is tried again
				pipe := os.NewFile(uintptr(next), m.path)
				next, err = m.newPipe()
				go m.play(pipe)
			}
		}
		if err = errors.Join(err, unix.Close(next)); err != nil {
			t.Error(err)
		}
	})
	return m
}

// newPipe puts a small pipe at the path, and opens it.
func (m *mixer) newPipe() (int, error) {
	name := m.path + ".new"
	errMake := unix.Mkfifo(name, 0o600)
	fd, errOpen := unix.Open(name, unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	_, errSize := unix.FcntlInt(uintptr(fd), unix.F_SETPIPE_SZ, 4096)
	return fd, errors.Join(errMake, errOpen, errSize, os.Rename(name, m.path))
}

// play reads at the pace of a sound card, until the call closes its pipe.
func (m *mixer) play(pipe *os.File) {
	defer func() { _ = pipe.Close() }() // it was only read
	const ptime = 20 * time.Millisecond
	frame := make([]int16, chain.Rate/50)
	for due := time.Now(); binary.Read(pipe, binary.LittleEndian, frame) == nil; <-time.After(time.Until(due)) {
		m.mu.Lock()
		if m.heard != nil {
			m.heard[pipe] = append(m.heard[pipe], frame...)
		}
		m.mu.Unlock()
		due = due.Add(ptime)
	}
}

func (m *mixer) listen() func() []int16 {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.heard = map[*os.File][]int16{}
	return func() (mix []int16) {
		m.mu.Lock()
		defer m.mu.Unlock()
		for _, pcm := range m.heard {
			mix = append(mix, make([]int16, max(len(pcm)-len(mix), 0))...)
			for i, sample := range pcm {
				mix[i] += sample
			}
		}
		m.heard = nil
		return mix
	}
}
