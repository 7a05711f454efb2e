//go:build soak

package phones

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/tone"
	"bellwether/packaging/eventually"
)

// TestPhonesWithOnlyG722AndOnlyOpusMeetInARoom has two baresips behind NATs enter a PIN.
func TestPhonesWithOnlyG722AndOnlyOpusMeetInARoom(t *testing.T) {
	e2e.Progress("%s", t.Name())
	const room, pin = "70", "4711"
	o := newOffice(t)
	_, err := o.server().Admin.SetRoom(t.Context(), api.RoomChange{Number: room, PIN: new(pin)})
	must(t, err)
	members := []struct {
		listener
		module   string
		rate, hz float64
	}{{module: "g722.so", rate: 16000, hz: callerHz}, {module: "opus.so\nopus_stereo no\nopus_sprop_stereo no", rate: 48000, hz: greetingHz}}
	for i := range members {
		m, dir := &members[i], t.TempDir()
		a, ns := o.subscribe(t, "udp", o.nats[i])
		config := listenerConfig(dir, writeFile(t, dir, "microphone.wav", toneFile(m.hz, 300*g711.Rate)))
		m.listener = listener{startBaresipWithLamp(t, ns, a, strings.Replace(config, "g711.so", m.module, 1)+"ausrc_srate 8000\nausrc_channels 1\n"), dir}
		m.await(t, registered, "")
		m.place(t, room)
		m.await(t, established, room)
		m.press(t, room, pin+"#")
	}
	for i, m := range members {
		eventually.NoError(t, timeout, func() error { // for a second, which no vowel of a prompt lasts
			pcm, hz := m.heard(), members[1-i].hz*g711.Rate/m.rate // baresip records at the codec's rate
			blocks := 0
			for block := range slices.Chunk(pcm, tone.Block) {
				if toneAt(block, hz) == 0 {
					blocks++
				}
			}
			if blocks*tone.Block < int(m.rate) {
				return fmt.Errorf("%v has heard the other in %d of %d samples", m.listener, blocks*tone.Block, len(pcm))
			}
			return nil
		})
	}
}
