//go:build integration || soak

package phones

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/wav"
	"bellwether/packaging/eventually"
)

// A speaker's audio is numbered: each frame is its own number in 16 bits.
const (
	frameTime    = 20 * time.Millisecond
	frameSamples = g711.Rate / 50
	bitSamples   = frameSamples / 16
)

// startSpeaker starts a listener whose audio is numbered. options end its account's line.
func startSpeaker(t *testing.T, ns netns.Namespace, a account, options string) listener {
	t.Helper()
	pcm := make([]int16, 120*g711.Rate)
	for i := range pcm {
		pcm[i] = int16(i/frameSamples>>(i%frameSamples/bitSamples)&1)*16000 - 8000
	}
	dir := t.TempDir()
	config := listenerConfig(dir, writeFile(t, dir, "microphone.wav", string(wav.Encode(pcm)))) + "module srtp.so\n"
	l := listener{startBaresipWith(t, ns, a, config, strings.TrimSpace(a.baresipLine())+options+"\n").phone, dir}
	l.await(t, registered, "")
	return l
}

func frameNumbers(pcm []int16) (numbers []int) {
	sound := slices.DeleteFunc(pcm, func(s int16) bool { return max(s, -s) < 1000 })
	for ; len(sound) >= frameSamples; sound = sound[frameSamples:] {
		n := 0
		for bit := range 16 {
			if sound[bit*bitSamples+bitSamples/2] > 0 {
				n |= 1 << bit
			}
		}
		numbers = append(numbers, n)
	}
	return numbers
}

// recordAcross has a speaker leave a message during which something happens. It deletes the
// message, and returns how much speech that lacks.
func (s mediaSystem) recordAcross(t *testing.T, speaker listener, user string, earlier int, event func()) time.Duration {
	t.Helper()
	speaker.place(t, user)
	speaker.hears(t, beepHz, g711.Rate)
	event()
	before := len(speaker.heard())
	eventually.True(t, timeout, "the media server's audio goes on", func() bool { return len(speaker.heard()) > before+2*g711.Rate })
	speaker.hangUp(t, user)
	speaker.await(t, released, user)

	id, file := s.awaitMessages(t, user, earlier+1).ID, filepath.Join(t.TempDir(), "message.wav")
	must(t, s.command(t, new(any), "", "voicemail", "get", user, id, "-o", file))
	must(t, s.command(t, new(any), "", "voicemail", "delete", user, id))
	saved, err := os.ReadFile(file)
	must(t, err)
	pcm, err := wav.Decode(saved, time.Hour)
	must(t, err)
	frames := frameNumbers(pcm)
	first, last := frames[0], frames[len(frames)-1]
	if !slices.IsSorted(frames) || len(slices.Compact(slices.Clone(frames))) != len(frames) || first*frameSamples >= before || last*frameSamples < before+g711.Rate {
		t.Fatalf("the message has the frames %v, want each once, from both sides of %d", frames, before/frameSamples)
	}
	return time.Duration(last-first+1-len(frames)) * frameTime
}

// gatherRecordings leaves v2 as the only active voicemail worker, so that its node gets the next call.
func (o *office) gatherRecordings(t *testing.T) {
	t.Helper()
	o.awaitStandbys(t)
	run(t, exec.Command(e2e.Binary(t), "-c", o.server().ConfigFile(), "worker", "failover", "v3", "--yes"))
	o.awaitStandbys(t)
}
