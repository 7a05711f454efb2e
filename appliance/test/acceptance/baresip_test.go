//go:build integration || soak

package acceptance

import (
	endian "encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e/baresip"
	"bellwether/appliance/test/e2e/process"
	"bellwether/controller/api"
	"bellwether/media/codec/tone"
	"bellwether/media/codec/wav"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// toneFor is how long a baresip's tone lasts: longer than its calls.
const toneFor = 60 * time.Second

// softphone is a baresip with one account. Its output includes its events.
type softphone struct {
	*baresip.Phone
	user string
}

// startBaresip starts one that plays a tone of hz to whom it talks, records what
// it hears, answers every call, and registers at a node.
func startBaresip(t *testing.T, n *localcluster.Node, at netip.Addr, user string, hz float64) *softphone {
	t.Helper()
	return startBaresipWith(t, n, at, user, password, hz)
}

func startBaresipWith(t *testing.T, n *localcluster.Node, at netip.Addr, user, password string, hz float64) *softphone {
	t.Helper()
	dir := t.TempDir()
	played := filepath.Join(dir, "tone.wav")
	pcm := make([]int16, int(toneFor.Seconds())*tone.Rate)
	tone.NewGenerator(hz, 8000).Fill(pcm)
	account := fmt.Sprintf("<sip:%[1]s@%[2]s>;auth_user=%[1]s@%[2]s;auth_pass=%[3]s;outbound=\"sip:%[4]s;transport=udp\";regint=600;answermode=auto;audio_codecs=PCMA,PCMU;ptime=20\n",
		user, domain, password, n.P())
	control := netip.AddrPortFrom(at, 4444)
	// The received sound passes the filter sndfile, which writes it down; the
	// bridge with nobody at its other end is the sound card.
	config := fmt.Sprintf(`poll_method epoll
sip_listen %[1]s:5060
net_interface %[1]s
call_local_timeout 60
audio_source aufile,%[2]s
audio_player aubridge,nobody
audio_alert aubridge,nobody
ausrc_channels 1
auplay_channels 1
ausrc_srate %[5]d
auplay_srate %[5]d
audio_buffer 20-160
jitter_buffer_delay 5-10
rtp_stats yes
snd_path %[3]s
ctrl_tcp_listen %[4]s
module_path /usr/lib/baresip/modules
module g711.so
module sndfile.so
module aufile.so
module aubridge.so
module_tmp account.so
module_app menu.so
module_app ctrl_tcp.so
ringback_disabled yes
redial_attempts 0
statmode_default off
`, at, played, dir, control, tone.Rate)
	files := process.Files{"config": config, "accounts": account, "contacts": "", "tone.wav": string(wav.Encode(pcm))}
	b := &softphone{baresip.Start(t, process.Options{Name: "baresip " + user, Dir: dir}, files, "-4"), user}
	t.Cleanup(func() {
		_ = b.Cmd.Process.Signal(syscall.SIGTERM) // it unregisters
		b.EndsWithin(10 * time.Second)
	})
	b.Connect(t, soak.Timeout(10*time.Second), control.String(), func(e baresip.Event) { _, _ = fmt.Fprintln(b, e.Raw) })
	return b
}

// until waits for the n-th event of a type.
func (b *softphone) until(t *testing.T, kind string, n int) {
	t.Helper()
	eventually.Empty(t, soak.Timeout(15*time.Second), func() string {
		if got := b.Count(`"type":"` + kind + `"`); got < n {
			return fmt.Sprintf("%s saw %d events %s, want %d", b.user, got, kind, n)
		}
		return ""
	})
}

// readWAV returns the samples of such a file.
func readWAV(file string) ([]int16, error) {
	b, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	if len(b) < 12 || string(b[:4]) != "RIFF" || string(b[8:12]) != "WAVE" {
		return nil, errors.New("not a WAV file")
	}
	le := endian.LittleEndian
	for b = b[12:]; len(b) >= 8; {
		name, size := string(b[:4]), int(le.Uint32(b[4:]))
		body := b[8:min(len(b), 8+size)]
		switch name {
		case "fmt ":
			if len(body) < 16 || le.Uint16(body) != 1 || le.Uint16(body[2:]) != 1 || le.Uint32(body[4:]) != tone.Rate || le.Uint16(body[14:]) != 16 {
				return nil, fmt.Errorf("format % x, want 16-bit mono PCM at %d Hz", body, tone.Rate)
			}
		case "data":
			pcm := make([]int16, len(body)/2)
			for i := range pcm {
				pcm[i] = int16(le.Uint16(body[2*i:]))
			}
			return pcm, nil
		}
		b = b[min(len(b), 8+size+size%2):]
	}
	return nil, errors.New("no data chunk")
}

func TestBaresipPhonesHearEachOther(t *testing.T) {
	t.Parallel()
	c := sharedCluster(t)
	ctx := within(t, time.Minute)
	var users []string
	for i := range 2 {
		s := subscriber(fmt.Sprintf("baresip%d", i))
		if err := c.Nodes[0].Admin.AddSubscriber(ctx, s, false); err != nil {
			t.Fatal(err)
		}
		users = append(users, fmt.Sprintf("baresip%d", i))
	}
	addr := freshNet()
	tones := []float64{740, 1330}
	phones := []*softphone{
		startBaresip(t, c.Node("n1"), addr(1), users[0], tones[0]),
		startBaresip(t, c.Node("n2"), addr(2), users[1], tones[1]),
	}
	whereabouts(t, c.Node("n3"), users) // returns when they are registered
	for i, caller := range phones {
		called := phones[1-i]
		caller.Send(t, "dial", "sip:"+called.user+"@"+domain)
		for _, p := range phones {
			p.until(t, "CALL_ESTABLISHED", i+1)
		}
		var call api.Call
		eventually.Empty(t, soak.Timeout(5*time.Second), func() string {
			list, err := c.Node("n3").Admin.Calls(ctx, api.CallQuery{})
			if err != nil {
				return err.Error()
			}
			for _, call = range list.Calls {
				if call.From == "sip:"+caller.user+"@"+domain && call.State == "confirmed" {
					return ""
				}
			}
			return fmt.Sprintf("no confirmed call of %s in %+v", caller.user, list)
		})
		if call.To != "sip:"+called.user+"@"+domain || call.POrig == "" || call.SOrig == "" || call.STerm == "" || call.PTerm == "" {
			t.Errorf("the call is listed as %+v", call)
		}
		// Two seconds of sound in each recording of this call.
		for _, p := range phones {
			eventually.Empty(t, soak.Timeout(15*time.Second), func() string {
				files := p.Recordings()
				if len(files) <= i {
					return fmt.Sprintf("%s has %d recordings, want %d", p.user, len(files), i+1)
				}
				st, err := os.Stat(files[i])
				if err != nil {
					return err.Error()
				}
				if st.Size() < 2*2*tone.Rate {
					return fmt.Sprintf("%s recorded %d bytes", p.user, st.Size())
				}
				return ""
			})
		}
		caller.Send(t, "hangup", "")
		for _, p := range phones {
			p.until(t, "CALL_CLOSED", i+1)
		}
		for j, p := range phones {
			checkTone(t, p, i, tones[1-j], tones)
		}
	}
}

// checkTone wants the other phone's tone in a recording, and clear.
func checkTone(t *testing.T, p *softphone, recording int, want float64, candidates []float64) {
	t.Helper()
	pcm, err := readWAV(p.Recordings()[recording])
	if err != nil {
		t.Error(err)
		return
	}
	const settle = tone.Rate / 2 // the jitter buffer fills first
	if len(pcm) < 3*settle {
		t.Errorf("%s recorded %d samples", p.user, len(pcm))
		return
	}
	heard, ok := tone.Detect(pcm[settle:], candidates)
	if !ok || heard.Hz != want || heard.SNR < 10 {
		t.Errorf("%s heard %+v (%v) in call %d, want %g Hz", p.user, heard, ok, recording+1, want)
	}
}
