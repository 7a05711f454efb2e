//go:build integration || soak

package media

import (
	"encoding/binary"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/test/e2e/netns"
	"bellwether/media/codec/tone"
	"bellwether/media/codec/wav"
	"bellwether/packaging/eventually"
)

// timeout guards each step against a hang.
const timeout = time.Minute

// baresipConfig plays a file and records what it decodes. It loads no STUN, TURN or ICE.
const baresipConfig = `module_path /usr/lib/baresip/modules
module g711.so
module srtp.so
module dtls_srtp.so
module aufile.so
module aubridge.so
module sndfile.so
module_tmp uuid.so
module_tmp account.so
module_app menu.so
module_app ctrl_tcp.so
ctrl_tcp_listen 127.0.0.1:4444
statmode_default off
audio_source aufile,%[1]s/microphone.wav
audio_player aubridge,speaker
audio_alert aubridge,bell
snd_path %[1]s
`

// phone is a baresip that answers every call, and sends its own tone.
type phone struct {
	user    string
	hz      float64
	dir     string
	pid     int
	control net.Conn
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (p *phone) start(t testing.TB, ns netns.Namespace, account string) {
	t.Helper()
	pcm := make([]int16, 900*tone.Rate) // baresip hangs up at its end
	tone.NewGenerator(p.hz, 8000).Fill(pcm[:tone.Rate])
	for at := tone.Rate; at < len(pcm); at += tone.Rate {
		copy(pcm[at:], pcm[:tone.Rate])
	}
	for name, content := range map[string][]byte{
		"config": fmt.Appendf(nil, baresipConfig, p.dir), "accounts": []byte(account + "\n"), "microphone.wav": wav.Encode(pcm),
	} {
		must(t, os.WriteFile(filepath.Join(p.dir, name), content, 0o600))
	}
	log, err := os.Create(filepath.Join(p.dir, "log"))
	must(t, err)
	cmd := ns.Command("stdbuf", "-oL", "baresip", "-s", "-f", p.dir)
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = log, log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	result := make(chan error, 2)
	go func() {
		runtime.LockOSThread() // Pdeathsig is tied to the thread
		result <- cmd.Start()
		result <- cmd.Wait()
	}()
	must(t, <-result)
	p.pid = cmd.Process.Pid
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have ended
		if err := <-result; t.Failed() {
			t.Log("baresip:", err)
		}
		must(t, log.Close())
		if out := p.output(); t.Failed() {
			t.Logf("end of the output of %s:\n%s", p.user, out[max(0, len(out)-8000):])
		}
	})
	p.awaitOutput(t, 0, "[1 binding]")
	ns.Do(t, func() { p.control, err = net.Dial("tcp", "127.0.0.1:4444") })
	must(t, err)
	t.Cleanup(func() { must(t, p.control.Close()) })
}

// output returns what baresip has printed, with its SIP messages.
func (p *phone) output() string {
	out, _ := os.ReadFile(filepath.Join(p.dir, "log"))
	return string(out)
}

func (p *phone) awaitOutput(t testing.TB, offset int, text string) {
	t.Helper()
	eventually.NoError(t, timeout, func() error {
		if !strings.Contains(p.output()[offset:], text) {
			return fmt.Errorf("%s has not printed %q", p.user, text)
		}
		return nil
	})
}

func (p *phone) send(t testing.TB, command, params string) {
	t.Helper()
	text := fmt.Sprintf(`{"command":%q,"params":%q}`, command, params)
	_, err := fmt.Fprintf(p.control, "%d:%s,", len(text), text)
	must(t, err)
}

// recording returns the latest file of decoded audio, which grows with each packet.
func (p *phone) recording() (file string, size int64) {
	files, _ := filepath.Glob(filepath.Join(p.dir, "dump-*-dec.wav"))
	for _, name := range files {
		if info, err := os.Stat(name); err == nil {
			file, size = name, info.Size()
		}
	}
	return file, size
}

// hears waits until the phone has newly received 200 ms of its peer's tone.
func (p *phone) hears(t testing.TB, peer *phone) {
	t.Helper()
	before, old := p.recording()
	pcm := make([]int16, 2*tone.Block)
	eventually.NoError(t, timeout, func() error {
		file, _ := p.recording()
		audio, _ := os.ReadFile(file)
		if file != before || int64(len(audio)) < old {
			old = 0
		}
		if len(audio)-int(old) < 2*len(pcm) {
			return fmt.Errorf("%s hears nothing of %s", p.user, peer.user)
		}
		_, err := binary.Decode(audio[len(audio)-2*len(pcm):], binary.LittleEndian, pcm)
		if found, _ := tone.Detect(pcm, []float64{p.hz, peer.hz}); found.Hz != peer.hz || found.SNR < 20 {
			return fmt.Errorf("%s hears %+v, want %v Hz", p.user, found, peer.hz)
		}
		return err
	})
}

var inDatagrams = regexp.MustCompile(`\nUdp: (\d+)`)

// receives waits for a second of packets. After a hold, baresip 1.0 records no more.
func (p *phone) receives(t testing.TB) {
	t.Helper()
	count := func() int {
		counters, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/snmp", p.pid))
		must(t, err)
		n, _ := strconv.Atoi(string(inDatagrams.FindSubmatch(counters)[1]))
		return n
	}
	before := count()
	eventually.NoError(t, timeout, func() error {
		if n := count() - before; n < 50 { // more than RTCP and SIP bring within the timeout
			return fmt.Errorf("%s has received %d datagrams", p.user, n)
		}
		return nil
	})
}

func talk(t testing.TB, a, b *phone) {
	t.Helper()
	a.hears(t, b)
	b.hears(t, a)
}

func call(t testing.TB, caller, callee *phone) {
	t.Helper()
	caller.send(t, "dial", callee.user)
	talk(t, caller, callee)
}

func hangUp(t testing.TB, p, peer *phone) {
	t.Helper()
	offset := len(peer.output())
	p.send(t, "hangup", "")
	peer.awaitOutput(t, offset, "session closed")
}
