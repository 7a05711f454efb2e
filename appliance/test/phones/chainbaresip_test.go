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

	mu      sync.Mutex
	calls   []line
	answers map[string]int // of SDP, by Call-ID
	resumed string         // baresip resumes a call when another one ends, and its user then holds it again
}

func newBaresipUser(t *testing.T, ns netns.Namespace, a account, microphone string) user {
	b := &baresipLines{mixer: newMixer(t), t: t, answers: map[string]int{}}
	config := strings.NewReplacer("aubridge,microphone", "aufile,"+microphone, "aubridge,speaker", "alsa,file:'"+b.path+"'").Replace(baresipConfig)
	b.driver = startBaresipWith(t, ns, a, config+"module aufile.so\nmodule alsa.so\naudio_buffer 300-900\n", a.baresipLine())
	b.driver.observer.Store(new(b.follow))
	b.driver.phone.await(t, registered, "")
	return user{b, b.driver.phone}
}

func (b *baresipLines) follow(e baresip.Event) {
	b.mu.Lock()
	defer b.mu.Unlock()
	outgoing := strings.Contains(e.Raw, `"direction":"outgoing"`)
	if e.Type == "CALL_INCOMING" || outgoing && e.ID == "" && e.Type == "CALL_LOCAL_SDP" { // the first offer is before the Call-ID
		b.calls = append(b.calls, line{id: e.ID, peer: userOf(e.PeerURI), state: chain.Calling})
	}
	i := slices.IndexFunc(b.calls, func(l line) bool { return l.id == e.ID })
	if i < 0 && outgoing {
		i = slices.IndexFunc(b.calls, func(l line) bool { return l.id == "" })
	}
	if i < 0 {
		return
	}
	b.calls[i].id = e.ID
	switch l := &b.calls[i]; e.Type {
	case "CALL_INCOMING":
		l.ringing = true
	case "CALL_RINGING", "CALL_PROGRESS":
		l.state = chain.Alerting
	case "CALL_ESTABLISHED":
		l.ringing, l.state = false, chain.Talking
	case "CALL_REMOTE_SDP":
		if e.Param == "answer" {
			b.answers[e.ID]++
		}
		if e.Param == "answer" && b.resumed == e.ID && l.held {
			b.resumed = ""
			b.sendFor(e.ID, "hold", "")
		}
	case "TRANSFER":
		l.referred = true
	case "CALL_CLOSED":
		b.calls = slices.Delete(b.calls, i, i+1)
		if held, ok := findLine(b.calls, isHeld); ok {
			b.resumed = held.id
		}
	}
}

func (b *baresipLines) lines() []line {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.calls)
}

// sendFor needs the lock.
func (b *baresipLines) sendFor(id, command, argument string) {
	b.driver.Send(b.t, "callfind", id)
	b.driver.Send(b.t, command, argument)
}

func (b *baresipLines) dial(number string) { b.driver.dial(b.t, number) }

// mark notes a hold or its end, and returns how many offers of the line were answered.
func (b *baresipLines) mark(id string, held bool) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	if i := slices.IndexFunc(b.calls, func(l line) bool { return l.id == id }); i >= 0 {
		b.calls[i].held, b.calls[i].referred = held, false
	}
	return b.answers[id]
}

func (b *baresipLines) press(verb string, l line, argument string) error {
	command := cmp.Or(map[string]string{"answer": "accept", "refresh": "reinvite", "key": "sndcode"}[verb], verb)
	var before int
	if verb == "hold" || verb == "resume" {
		before = b.mark(l.id, verb == "hold")
	}
	b.mu.Lock()
	b.sendFor(l.id, command, argument)
	b.mu.Unlock()
	if verb != "hold" {
		return nil
	}
	return eventually.Poll(chainPace.Patience, func() error {
		if b.mark(l.id, true) == before {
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
