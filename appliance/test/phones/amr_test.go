//go:build interop

package phones

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/controller/api"
	"bellwether/media/codec/amr/amrtest"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/tone"
	"bellwether/media/codec/wav"
	"bellwether/packaging/eventually"
)

// hasCodedTone allows for the noise of a speech codec.
func hasCodedTone(pcm []int16, hz float64) bool {
	const length = g711.Rate / 10
	return slices.ContainsFunc(slices.Collect(slices.Chunk(pcm[:len(pcm)/length*length], length)), func(block []int16) bool {
		found, ok := tone.Detect(block, []float64{hz})
		return ok && found.SNR > 15
	})
}

func (l listener) hearsCoded(t *testing.T, hz float64) {
	t.Helper()
	eventually.True(t, timeout, fmt.Sprint(l.user, " hears ", hz, " Hz"), func() bool { return hasCodedTone(l.heard(), hz) })
}

// TestAMRWithBaresip has one node and its phones in one LAN, and default settings.
func TestAMRWithBaresip(t *testing.T) {
	program, lan := amrtest.Uninstall(t), netns.NewLAN(t, [3]byte{10, 89, 0})
	node := e2e.Start(t, localcluster.Spec{Domain: domain, PortP: 5060, PortI: 4060, PortS: 6060, PortNode: 7400, PortHTTP: 9090, Nodes: []localcluster.NodeSpec{
		{Name: "n1", Address: lan.Addr(1), Service: lan.Addr(11), Workers: []string{"p1", "i1", "s1"}, Within: lan.NewHost(t, 1).Prefix()},
	}}).Nodes[0]
	s := mediaSystem{flags: []string{"-c", node.ConfigFile()}}
	run(t, exec.Command(e2e.Binary(t), append(s.flags, "worker", "add", "v1", "--kind", "voicemail", "--node", "n1", "--yes")...))
	users := 0
	subscribe := func(t *testing.T) account {
		users++
		a := account{fmt.Sprint(1000 + users), e2e.Password, node.Service.String(), "udp"}
		must(t, s.command(t, new(any), a.password+"\n", "subscriber", "add", a.user, "--password-stdin"))
		return a
	}
	startHandset := func(t *testing.T, codec string) listener {
		a, dir := subscribe(t), t.TempDir()
		config := strings.Replace(listenerConfig(dir, writeFile(t, dir, "microphone.wav", toneFile(callerHz, 300*g711.Rate))), "g711", "amr", 1)
		l := listener{startBaresipWith(t, lan.NewHost(t, 20+users), a, config+"ausrc_srate 8000\nausrc_channels 1\n", a.baresipLine()+";audio_codecs="+codec).phone, dir}
		l.await(t, registered, "")
		return l
	}
	absent, greeting := subscribe(t).user, writeFile(t, t.TempDir(), "greeting.wav", toneFile(greetingHz, g711.Rate/2))
	eventually.NoError(t, timeout, func() error { // the media server may still be starting
		return s.command(t, new(api.Mailbox), "4711", "voicemail", "set", absent, "--pin-stdin", "--greeting", greeting)
	})
	desk := startListener(t, lan.NewHost(t, 20), subscribe(t), 600)

	step(t, "without the package, the failures name it", func(t *testing.T) {
		handset := startHandset(t, "AMR/8000/1")
		for _, user := range []string{"*98", desk.user} {
			handset.place(t, user)
			handset.await(t, ended, user)
		}
		var failures any
		must(t, s.command(t, &failures, "", "call", "failures", "--refused"))
		if strings.Count(fmt.Sprint(failures), "install the package bellwether-amr") != 2 {
			t.Errorf("the failures are %v", failures)
		}
	})
	amrtest.Build(t, program)
	police, dir := account{user: "110", server: lan.Addr(50).String()}, t.TempDir()
	config := listenerConfig(dir, writeFile(t, dir, "microphone.wav", toneFile(600, 300*g711.Rate))) + "sip_listen " + police.server + ":5060\n"
	provider := listener{startBaresipWith(t, lan.NewHost(t, 50), police, config, "<sip:110@"+police.server+">;regint=0").phone, dir}
	operate(t, node, "settings set dial.country DE", "trunk add acme --probe 0 --transport udp --number "+staticNumber+" --server "+police.server,
		"route add emergency --trunk acme")
	for i, codec := range []string{"AMR/8000/1", "AMR-WB/16000/1"} {
		handset, scale := startHandset(t, codec), float64(i+1) // it records at the codec's rate
		step(t, codec+" leaves a message", func(t *testing.T) {
			handset.place(t, absent)
			handset.hearsCoded(t, greetingHz/scale)
			// That is also the time in which the relay notices the package.
			eventually.True(t, timeout, "seven seconds of the call", func() bool { return len(handset.heard()) > 7*g711.Rate*int(scale) })
			handset.hangUp(t, absent)
			file := filepath.Join(t.TempDir(), "message.wav")
			must(t, s.command(t, new(any), "", "voicemail", "get", absent, s.awaitMessages(t, absent, i+1).ID, "-o", file))
			saved, err := os.ReadFile(file)
			must(t, err)
			if pcm, err := wav.Decode(saved, timeout); !hasCodedTone(pcm, callerHz) {
				t.Errorf("the caller's tone is not in %d samples: %v", len(pcm), err)
			}
		})
		step(t, codec+" calls a G.711 phone, and is called", func(t *testing.T) {
			for _, pair := range [][2]listener{{handset, desk}, {desk, handset}} {
				for _, l := range pair {
					l.deleteRecordings(t)
				}
				forget(handset.phone, desk.phone)
				call(t, pair[0].phone, pair[1].phone)
				handset.hearsCoded(t, 600/scale)
				desk.hearsCoded(t, callerHz)
				hangUp(t, pair[0].phone, pair[1].phone)
			}
		})
		step(t, codec+" makes an emergency call, whose first offer a G.711 provider takes", func(t *testing.T) {
			provider.deleteRecordings(t)
			handset.place(t, police.user)
			provider.await(t, incoming, staticNumber)
			provider.answer(t, staticNumber)
			handset.hearsCoded(t, 600/scale)
			provider.hearsCoded(t, callerHz)
			handset.hangUp(t, police.user)
			provider.await(t, ended, staticNumber)
			provider.mu.Lock()
			defer provider.mu.Unlock()
			if strings.Contains(strings.Join(provider.output, "\n"), "SIP/2.0 488") {
				t.Error("the provider has refused an offer")
			}
		})
	}
}
