// Package ivrtest is a caller for tests of dialogues. It must run inside a synctest
// bubble. What the caller hears is text: the words of a prompt, "[440 Hz, 2.0 s]" for a
// recorded tone, and "[transfer URI]".
package ivrtest

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/media/codec/g711"
	"bellwether/media/codec/tone"
	"bellwether/media/mediaserver/ivr"
	"bellwether/media/mediaserver/ivr/prompt"
)

const step = 100 * time.Millisecond

// Tone returns the samples of a tone; 0 Hz is silence.
func Tone(hz float64, d time.Duration) []int16 {
	pcm := make([]int16, int(d.Seconds()*g711.Rate))
	tone.NewGenerator(hz, 8000).Fill(pcm)
	return pcm
}

// Describe names a tone of 440, 600 or 800 Hz, and its length. Silence is "".
func Describe(pcm []int16) string {
	d, audible := tone.Detect(pcm, []float64{440, 600, 800})
	switch {
	case !audible:
		return ""
	case d.SNR < 20:
		return "[noise]"
	}
	return fmt.Sprintf("[%.0f Hz, %.1f s]", d.Hz, ivr.Seconds(len(pcm)))
}

// Caller is the far end of a call.
type Caller struct {
	t        *testing.T
	keys     chan byte
	done     chan struct{}
	hangUp   func()
	finished chan struct{}
	ctx      context.Context
	giveUp   context.CancelFunc

	kept, inherited records // of the dialogue's goroutine

	mu          sync.Mutex
	unread      string // of what was heard
	listening   bool
	spoken      []byte
	transferErr error
}

// records are what a server leaves to its successor.
type records struct {
	dialogue        string
	position, audio []byte
}

// Dial starts a dialogue. The caller hangs up at the end of the test.
func Dial(t *testing.T, dialogue func(ivr.Call)) *Caller { return dial(t, records{}, dialogue) }

func dial(t *testing.T, inherited records, dialogue func(ivr.Call)) *Caller {
	c := &Caller{t: t, keys: make(chan byte, 64), done: make(chan struct{}), finished: make(chan struct{}), kept: inherited, inherited: inherited}
	c.hangUp = sync.OnceFunc(func() { close(c.done) })
	c.ctx, c.giveUp = context.WithCancel(t.Context())
	go func() {
		defer close(c.finished)
		dialogue(ivr.Call{Line: line{c}})
	}()
	t.Cleanup(c.HangUp)
	return c
}

// FailOver stops the dialogue, and returns the same call at another server.
func (c *Caller) FailOver(successor func(ivr.Call)) *Caller {
	synctest.Wait()
	c.giveUp()
	c.HangUp()
	return dial(c.t, c.kept, successor)
}

// HangUp ends the call, and waits for the end of the dialogue.
func (c *Caller) HangUp() {
	c.hangUp()
	<-c.finished
}

// Press presses keys.
func (c *Caller) Press(keys string) {
	for _, key := range []byte(keys) {
		c.keys <- key
	}
}

// FailTransfers sets the result of later transfers.
func (c *Caller) FailTransfers(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.transferErr = err
}

// Expect listens until it has heard a text, and returns what came before the text.
func (c *Caller) Expect(text string) string {
	c.t.Helper()
	for range 10 * time.Minute / step {
		synctest.Wait()
		c.mu.Lock()
		before, after, found := strings.Cut(c.unread, text)
		if found {
			c.unread = after
		}
		c.mu.Unlock()
		if found {
			return strings.TrimSpace(before)
		}
		time.Sleep(step)
	}
	c.t.Fatalf("heard %q, want %q", c.Rest(), text)
	return ""
}

// Rest waits for the end of the dialogue, and returns what was heard since Expect.
func (c *Caller) Rest() string {
	<-c.finished
	return strings.TrimSpace(c.unread)
}

// Speak waits for the end of the beep, and sends a tone.
func (c *Caller) Speak(hz float64, d time.Duration) {
	c.t.Helper()
	c.Expect(string(prompt.Beep))
	c.SpeakOn(hz, d)
}

// SpeakOn sends a tone after a short pause.
func (c *Caller) SpeakOn(hz float64, d time.Duration) {
	time.Sleep(3 * step)
	for audio := range slices.Chunk(g711.PCMU.Encode(nil, Tone(hz, d)), g711.Rate/10) {
		c.mu.Lock()
		if c.listening {
			c.spoken = append(c.spoken, audio...)
		}
		c.mu.Unlock()
		time.Sleep(step)
	}
}

// line is the dialogue's end of a Caller.
type line struct{ c *Caller }

func (l line) hear(text string) {
	l.c.mu.Lock()
	defer l.c.mu.Unlock()
	if text != "" {
		l.c.unread += " " + text
	}
}

func (l line) Start(clip ivr.Clip) <-chan struct{} {
	played := make(chan struct{})
	if clip == nil {
		return played
	}
	audio := clip.Audio()
	if p, ok := clip.(prompt.Prompt); ok {
		l.hear(string(p))
	} else {
		l.hear(Describe(g711.PCMU.Decode(nil, audio)))
	}
	time.AfterFunc(time.Duration(len(audio))*time.Second/g711.Rate, func() { close(played) })
	return played
}

func (l line) Keys() <-chan byte     { return l.c.keys }
func (l line) Done() <-chan struct{} { return l.c.done }

func (l line) Listen(on bool) {
	l.c.mu.Lock()
	defer l.c.mu.Unlock()
	l.c.listening = on
}

func (line) Held() bool { return false }

func (l line) Heard() (audio []byte) {
	l.c.mu.Lock()
	defer l.c.mu.Unlock()
	audio, l.c.spoken = l.c.spoken, nil
	l.keep(func(r *records) { r.audio = append(r.audio, audio...) })
	return audio
}

func (l line) keep(change func(*records)) {
	if l.c.ctx.Err() == nil {
		change(&l.c.kept)
	}
}

func (l line) Inherited() []byte        { return l.c.inherited.audio }
func (l line) Hangup(string)            { l.c.hangUp() }
func (l line) Context() context.Context { return l.c.ctx }

func (l line) Erase() {
	l.c.inherited.audio = nil
	l.keep(func(r *records) { r.audio = nil })
}

func (l line) Checkpoint(dialogue string, position any) {
	value, err := json.Marshal(position)
	if err != nil {
		l.c.t.Error(err)
	}
	l.keep(func(r *records) { r.dialogue, r.position = dialogue, value })
}

func (l line) Restore(dialogue string, position any) bool {
	return l.c.inherited.dialogue == dialogue && json.Unmarshal(l.c.inherited.position, position) == nil
}

func (l line) Transfer(r ivr.Referral) error {
	l.hear("[transfer " + r.Target + "]")
	l.c.mu.Lock()
	defer l.c.mu.Unlock()
	return l.c.transferErr
}
