// Package ivr is one answered call of a media server: it plays audio, collects keys,
// records and transfers.
//
// A dialogue is plain sequential code on a Call. A Call runs on a Line, which is a
// Session with its SIP dialog and RTP stream, or the fake of package ivrtest. All audio
// at these interfaces is mu-law at 8 kHz, whatever the codec of the call; a mixer uses a Leg
// instead. There is no RTCP.
//
// Another server can continue a call from its records: the SIP session, the dialogue's last
// Checkpoint, and the recording in progress.
//
// After the end of the call every method returns at once, and Hangup in place of a key.
package ivr

import (
	"context"
	"strings"
	"time"

	"bellwether/media/codec/g711"
)

// What stands in place of a key.
const (
	NoKey  byte = 0    // the audio or the time has run out
	Hangup byte = 0xff // the call has ended
)

// AnyKey holds every key of a phone.
const AnyKey = "0123456789*#"

// Clip is something to play.
type Clip interface{ Audio() []byte }

// Audio is a Clip of mu-law samples.
type Audio []byte

// Audio implements Clip.
func (a Audio) Audio() []byte { return a }

// Seconds returns the duration of that many samples.
func Seconds(samples int) float64 { return float64(samples) / g711.Rate }

// Line is the connection to the caller.
type Line interface {
	// Start replaces what is playing; nil is silence. The channel is closed when all of
	// the clip has been sent.
	Start(Clip) <-chan struct{}
	// Keys has the keys that were pressed and not yet read.
	Keys() <-chan byte
	// Listen begins or ends the collection of the caller's audio.
	Listen(on bool)
	// Heard returns the audio that was collected since the last call.
	Heard() []byte
	// Held reports whether the caller holds the call. Nothing is collected then.
	Held() bool
	// Inherited returns what earlier servers have collected since the last Erase.
	Inherited() []byte
	// Erase deletes the collected audio from the call's records.
	Erase()
	// Checkpoint stores where a dialogue is, as JSON, in place of the last position.
	Checkpoint(dialogue string, position any)
	// Restore reads the position at which an earlier server has left the call. It reports
	// false unless that is a position of this dialogue.
	Restore(dialogue string, position any) bool
	// Transfer asks the caller's phone to call a URI, and waits for the result.
	Transfer(Referral) error
	// Done is closed when the call has ended.
	Done() <-chan struct{}
	// Hangup ends the call. Its records stay until the dialogue returns.
	Hangup(cause string)
	// Context ends when this server gives the call up, and before Done is closed for that
	// reason. The dialogue must then store nothing, since another server may continue it.
	Context() context.Context
}

// Call is used by one goroutine.
type Call struct {
	Line
	// Voice, if not nil, returns what is played in place of a clip.
	Voice func(Clip) Clip
}

// Ended reports whether the call has ended.
func (c Call) Ended() bool {
	select {
	case <-c.Done():
		return true
	default:
		return false
	}
}

// Say plays clips to their end. Keys that are pressed meanwhile wait.
func (c Call) Say(clips ...Clip) { c.play(nil, "", clips) }

// Play plays clips until one of the keys in stop is pressed, and discards other keys.
func (c Call) Play(stop string, clips ...Clip) byte { return c.play(c.Keys(), stop, clips) }

func (c Call) play(keys <-chan byte, stop string, clips []Clip) byte {
	for _, clip := range clips {
		if c.Ended() {
			return Hangup
		}
		if c.Voice != nil {
			clip = c.Voice(clip)
		}
		for played := c.Start(clip); played != nil; {
			select {
			case <-played:
				played = nil
			case <-c.Done():
				return Hangup
			case key := <-keys:
				if strings.IndexByte(stop, key) >= 0 {
					c.Start(nil)
					return key
				}
			}
		}
	}
	return NoKey
}

// Ask returns the first key that is pressed during the clips or within timeout after them.
func (c Call) Ask(timeout time.Duration, clips ...Clip) byte {
	if key := c.Play(AnyKey, clips...); key != NoKey {
		return key
	}
	if c.Ended() {
		return Hangup
	}
	select {
	case key := <-c.Keys():
		return key
	case <-c.Done():
		return Hangup
	case <-time.After(timeout):
		return NoKey
	}
}

const maxDigits = 32

// Digits asks for keys up to # or a pause of timeout. It returns "" if the call ends.
func (c Call) Digits(timeout time.Duration, clips ...Clip) string {
	var digits []byte
	for key := c.Ask(timeout, clips...); key != '#' && key != NoKey && len(digits) < maxDigits; key = c.Ask(timeout) {
		if key == Hangup {
			return ""
		}
		digits = append(digits, key)
	}
	return string(digits)
}

// DiscardKeys forgets the keys that wait.
func (c Call) DiscardKeys() {
	for range len(c.Keys()) {
		<-c.Keys()
	}
}

const (
	frameTime    = 20 * time.Millisecond
	frameSamples = g711.Rate / 50

	pollInterval   = 80 * time.Millisecond // also the most audio that is not in the records
	silenceTimeout = 8 * time.Second
	soundLevel     = 150 // mean amplitude of a frame, about 45 dB below full scale
	minSound       = 20  // frames; more than a click, or the echo of the beep
)

// Record records until #, silence, limit or the end of the call. It returns the audio
// without the silence at its end; nil if there was no sound. It continues an inherited
// recording, so Erase must come between two recordings.
func (c Call) Record(limit time.Duration) []byte {
	r := c.inherited(limit)
	if len(r.audio) == 0 {
		c.DiscardKeys()
	}
	c.Listen(true)
	poll := time.NewTicker(pollInterval)
	defer poll.Stop()
	// Time is counted in polls, so that a stall of the process is not taken for silence.
	for elapsed, silent, more := time.Duration(0), time.Duration(0), true; more; {
		select {
		case key := <-c.Keys():
			more = key != '#'
		case <-c.Done():
			more = false
		case <-poll.C:
			if !c.Held() {
				elapsed, silent = elapsed+pollInterval, silent+pollInterval
			}
			if r.add(c.Heard()) {
				silent = 0
			}
			more = elapsed < limit && len(r.audio) < r.limit && silent < silenceTimeout
		}
	}
	c.Listen(false)
	r.add(c.Heard())
	return r.sound()
}

// Recorded returns the result of a Record that has ended at an earlier server.
func (c Call) Recorded(limit time.Duration) []byte { return c.inherited(limit).sound() }

func (c Call) inherited(limit time.Duration) *recording {
	r := &recording{limit: int(limit.Seconds() * g711.Rate)}
	r.add(c.Inherited())
	return r
}

// recording tells sound from silence.
type recording struct {
	limit    int
	audio    []byte
	examined int // samples
	loud     int // frames
	end      int // of the last loud frame
}

// add reports whether the audio has sound.
func (r *recording) add(audio []byte) bool {
	r.audio = append(r.audio, audio[:min(len(audio), r.limit-len(r.audio))]...)
	before := r.loud
	var pcm [frameSamples]int16
	for ; r.examined+frameSamples <= len(r.audio); r.examined += frameSamples {
		sum := 0
		for _, s := range g711.PCMU.Decode(pcm[:0], r.audio[r.examined:][:frameSamples]) {
			sum += max(int(s), -int(s))
		}
		if sum > soundLevel*frameSamples {
			r.loud, r.end = r.loud+1, r.examined+frameSamples
		}
	}
	return r.loud > before
}

func (r *recording) sound() []byte {
	if r.loud < minSound {
		return nil
	}
	return r.audio[:min(len(r.audio), r.end+g711.Rate/4)] // the last word fades
}
