//go:build integration || soak

package phones

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/controller/api"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/tone"
	"bellwether/media/codec/wav"
	"bellwether/packaging/eventually"
)

// notified is the state of a message lamp; its peer is "new/old", as in "1/0".
const notified state = "notified"

var voiceMessages = regexp.MustCompile(`\d+/\d+`)

// The tones of a scenario, in Hz.
const (
	callerHz   = 440
	ownerHz    = 1600
	greetingHz = 640
	beepHz     = 1000 // the product's
)

func toneFile(hz float64, samples int) string {
	pcm := make([]int16, samples)
	tone.NewGenerator(hz, 8000).Fill(pcm)
	return string(wav.Encode(pcm))
}

// listener is a baresip that sends a tone, records what it hears, and has a message lamp.
type listener struct {
	*phone
	recordings string // directory
}

func startListener(t *testing.T, ns netns.Namespace, a account, hz float64) listener {
	t.Helper()
	dir := t.TempDir()
	microphone := writeFile(t, dir, "microphone.wav", toneFile(hz, 300*g711.Rate)) // baresip hangs up at its end
	l := listener{startBaresipWithLamp(t, ns, a, listenerConfig(dir, microphone)), dir}
	l.await(t, registered, "")
	return l
}

func listenerConfig(recordings, microphone string) string {
	return strings.Replace(baresipConfig, "aubridge,microphone", "aufile,"+microphone, 1) +
		"module aufile.so\nmodule sndfile.so\nsnd_path " + recordings + "\n"
}

// place dials a number. What the phone heard in earlier calls is deleted.
func (l listener) place(t *testing.T, number string) {
	t.Helper()
	l.deleteRecordings(t)
	l.forget(number)
	l.dial(t, number)
}

func (l listener) deleteRecordings(t *testing.T) {
	t.Helper()
	dumps, _ := filepath.Glob(filepath.Join(l.recordings, "dump-*"))
	for _, dump := range dumps {
		must(t, os.Remove(dump))
	}
}

// heard returns the audio of the current call so far.
func (l listener) heard() (pcm []int16) {
	dumps, _ := filepath.Glob(filepath.Join(l.recordings, "dump-*-dec.wav"))
	for _, dump := range dumps {
		pcm = appendRecording(pcm, dump)
	}
	return pcm
}

func appendRecording(pcm []int16, path string) []int16 {
	file, _ := os.ReadFile(path)
	for i := 44; i+1 < len(file); i += 2 { // the header has no length before the call ends
		pcm = append(pcm, int16(binary.LittleEndian.Uint16(file[i:])))
	}
	return pcm
}

// toneAt returns where the first tenth of a second of a tone is; -1 if there is none.
func toneAt(pcm []int16, hz float64) int {
	const block = g711.Rate / 10
	for i := 0; i+block <= len(pcm); i += block / 2 {
		if found, ok := tone.Detect(pcm[i:i+block], []float64{hz}); ok && found.SNR > 20 {
			return i
		}
	}
	return -1
}

// hears waits until the phone has heard a tone, and so many samples since.
func (l listener) hears(t *testing.T, hz float64, since int) {
	t.Helper()
	eventually.NoError(t, timeout, func() error {
		pcm := l.heard()
		if at := toneAt(pcm, hz); at < 0 || len(pcm) < at+since {
			return fmt.Errorf("%v has heard %d samples, and %v Hz at %d", l, len(pcm), hz, at)
		}
		return nil
	})
}

func (l listener) press(t *testing.T, peer, keys string) {
	l.driver.(*baresipDriver).sendFor(t, peer, "sndcode", keys)
}

// leaveMessage speaks after the greeting and the beep, and hangs up.
func (l listener) leaveMessage(t *testing.T, user string) {
	t.Helper()
	l.await(t, established, user)
	l.hears(t, greetingHz, 0)
	l.hears(t, beepHz, 2*g711.Rate)
	l.hangUp(t, user)
	l.await(t, released, user)
}

// mediaSystem is a cluster or a ring with a media server.
type mediaSystem struct {
	flags     []string // with which the commands voicemail and attendant reach it
	subscribe func(t *testing.T, transport string) (account, netns.Namespace)
	// fail kills a node that has the mailbox of a user. The phones' servers and the node of flags stay.
	fail func(t *testing.T, user string)
}

// command runs bellwether with --json, and decodes what that prints.
func (s mediaSystem) command(t *testing.T, result any, stdin string, args ...string) error {
	t.Helper()
	cmd := exec.Command(e2e.Binary(t), slices.Concat(args, s.flags, []string{"--json"})...)
	cmd.Stdin = strings.NewReader(stdin)
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return fmt.Errorf("%v: %s", args, exit.Stderr)
	}
	return errors.Join(err, json.Unmarshal(out, result))
}

// awaitMessages waits until a mailbox has n messages, and returns the newest.
func (s mediaSystem) awaitMessages(t *testing.T, user string, n int) api.VoiceMessage {
	t.Helper()
	var b api.Mailbox
	eventually.NoError(t, timeout, func() error {
		err := s.command(t, &b, "", "voicemail", "show", user)
		if err == nil && len(b.Messages) != n {
			err = fmt.Errorf("the mailbox is %+v, want %d messages", b, n)
		}
		return err
	})
	return b.Messages[0]
}

// voicemailAndAttendant is what baresip sees of the media server.
func (s mediaSystem) voicemailAndAttendant(t *testing.T) {
	const pin = "4711"
	dir := t.TempDir()
	a, ns := s.subscribe(t, "udp")
	caller := startListener(t, ns, a, callerHz)
	a, ns = s.subscribe(t, "tcp")
	user := a.user
	greeting := writeFile(t, dir, "greeting.wav", toneFile(greetingHz, g711.Rate/2))
	eventually.NoError(t, timeout, func() error { // the media server may still be starting
		return s.command(t, new(api.Mailbox), pin, "voicemail", "set", user, "--pin-stdin", "--ring", "170s", "--greeting", greeting)
	})

	step(t, "a user who is not registered gets a message", func(t *testing.T) {
		caller.place(t, user)
		caller.leaveMessage(t, user)
		if m := s.awaitMessages(t, user, 1); m.Heard || !strings.Contains(m.From, caller.user) {
			t.Errorf("the message is %+v, want a new one from %s", m, caller.user)
		}
	})
	step(t, "the message outlives its node", func(t *testing.T) {
		s.fail(t, user)
		file := filepath.Join(dir, "message.wav")
		must(t, s.command(t, new(any), "", "voicemail", "get", user, s.awaitMessages(t, user, 1).ID, "-o", file))
		saved, err := os.ReadFile(file)
		must(t, err)
		pcm, err := wav.Decode(saved, timeout)
		if must(t, err); toneAt(pcm, callerHz) < 0 {
			t.Errorf("the caller's tone is not in the %d samples of the file", len(pcm))
		}
	})
	owner := startListener(t, ns, a, ownerHz)
	step(t, "the user sees the lamp, and fetches and deletes the message by PIN and keys", func(t *testing.T) {
		owner.await(t, notified, "1/0")
		owner.place(t, "*97")
		owner.await(t, established, "*97")
		owner.press(t, "*97", pin+"#11") // listen, and skip the announcement
		owner.hears(t, callerHz, 0)
		owner.await(t, notified, "0/1")
		owner.press(t, "*97", "7")
		owner.await(t, notified, "0/0")
		owner.press(t, "*97", "#")
		owner.await(t, ended, "*97")
	})
	step(t, "a user who is busy gets a message", func(t *testing.T) {
		caller.place(t, user)
		owner.await(t, incoming, caller.user)
		owner.hangUp(t, caller.user)
		caller.leaveMessage(t, user)
		owner.await(t, notified, "1/0")
	})
	step(t, "a user who does not answer gets a message", func(t *testing.T) {
		must(t, s.command(t, new(api.Mailbox), "", "voicemail", "set", user, "--ring", "1s"))
		owner.forget(caller.user)
		caller.place(t, user)
		owner.await(t, incoming, caller.user)
		owner.await(t, ended, caller.user)
		caller.leaveMessage(t, user)
		owner.await(t, notified, "2/0")
	})
	step(t, "the attendant transfers a caller", func(t *testing.T) {
		must(t, s.command(t, new(api.Mailbox), "", "voicemail", "remove", user, "--force"))
		menu := writeFile(t, dir, "menu.yaml", "menus:\n  main:\n    prompt: greeting.wav\n    timeout: 30s\n    keys:\n      1: transfer "+user+"\n")
		must(t, s.command(t, new(api.Attendant), "", "attendant", "set", "100", menu))
		forget(caller.phone, owner.phone)
		caller.place(t, "100")
		caller.hears(t, greetingHz, 0)
		caller.press(t, "100", "1")
		answer(t, caller.phone, owner.phone)
		caller.await(t, ended, "100")
		hangUp(t, owner.phone, caller.phone)
	})
}

// TestVoicemailInACluster has the mailboxes at the second node, and their standby at the third.
func TestVoicemailInACluster(t *testing.T) {
	e2e.Progress("%s", t.Name())
	o := newOffice(t)
	flags := []string{"-c", o.server().ConfigFile()}
	for _, n := range []string{"2", "3"} {
		run(t, exec.Command(e2e.Binary(t), append(flags, "worker", "add", "v"+n, "--kind", "voicemail", "--node", "n"+n, "--yes")...))
	}
	mediaSystem{
		flags: flags,
		subscribe: func(t *testing.T, transport string) (account, netns.Namespace) {
			return o.subscribe(t, transport, o.nats[o.users%2])
		},
		fail: func(t *testing.T, user string) {
			o.awaitStandbys(t)
			first, err1 := o.server().Admin.Worker(t.Context(), "v2")
			second, err2 := o.server().Admin.Worker(t.Context(), "v3")
			if must(t, errors.Join(err1, err2)); first.Group > second.Group || first.Serving != "v2" {
				t.Fatalf("v2 does not serve the mailboxes: %+v, %+v", first, second)
			}
			a, ns := o.subscribe(t, "udp", o.nats[1])
			speaker := startSpeaker(t, ns, a, ";mediaenc=srtp-mand")
			o.gatherRecordings(t)
			mediaSystem{flags: flags}.recordAcross(t, speaker, user, 1, func() { o.powerOff(t, 1) })
		},
	}.voicemailAndAttendant(t)
	run(t, exec.Command(e2e.Binary(t), append(flags, "worker", "drain", "v2", "--yes")...))
	if p, err := o.server().Admin.Plan(t.Context(), api.PlanRequest{Kind: api.WorkerRemove, Target: "v2"}); err != nil || !strings.Contains(fmt.Sprint(p.Steps), "v3 keeps its group") {
		t.Errorf("the removal of the worker with the mailboxes: %v, %v", p.Steps, err)
	}
	log, err := o.server().Admin.Audit(t.Context(), time.Time{})
	must(t, err)
	text := fmt.Sprintf("%+v", log.Entries)
	for _, want := range []string{"voicemail set", "new PIN, ring 170s, new greeting", "voicemail get", "voicemail remove", "attendant set"} {
		if !strings.Contains(text, want) {
			t.Errorf("the audit log lacks %q: %s", want, text)
		}
	}
}
