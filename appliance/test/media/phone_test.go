//go:build integration || soak

package media

import (
	"encoding/binary"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"testing"
	"time"

	"bellwether/appliance/test/e2e/baresip"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/process"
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
	*baresip.Phone
	user string
	hz   float64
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
	o := process.Options{Name: "baresip " + p.user, Dir: t.TempDir(), Prefix: ns.Prefix()}
	p.Phone = baresip.Start(t, o, process.Files{
		"config": fmt.Sprintf(baresipConfig, o.Dir), "accounts": account + "\n", "microphone.wav": string(wav.Encode(pcm)),
	}, "-s")
	p.Await(t, 0, "[1 binding]")
	ns.Do(t, func() { p.Connect(t, timeout, "127.0.0.1:4444", func(baresip.Event) {}) })
}

// recording returns the latest file of decoded audio, which grows with each packet.
func (p *phone) recording() (file string, size int64) {
	for _, name := range p.Recordings() {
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

// datagrams counts those that the phone's namespace has received; 0 once the phone has ended.
func (p *phone) datagrams() (n int64) {
	counters, _ := os.ReadFile(fmt.Sprintf("/proc/%d/net/snmp", p.Cmd.Process.Pid))
	if found := inDatagrams.FindSubmatch(counters); found != nil {
		n, _ = strconv.ParseInt(string(found[1]), 10, 64)
	}
	return n
}

// receives waits for a second of packets. After a hold, baresip 1.0 records no more.
func (p *phone) receives(t testing.TB) {
	t.Helper()
	before := p.datagrams()
	eventually.NoError(t, timeout, func() error {
		if n := p.datagrams() - before; n < 50 { // more than RTCP and SIP bring within the timeout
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
	caller.Send(t, "dial", callee.user)
	talk(t, caller, callee)
}

func hangUp(t testing.TB, p, peer *phone) {
	t.Helper()
	offset := len(peer.Output())
	p.Send(t, "hangup", "")
	peer.Await(t, offset, "session closed")
}
