//go:build soak

package phones

import (
	"path/filepath"
	"testing"

	"bellwether/media/codec/g711"
	"bellwether/packaging/eventually"
)

func TestPhonesOnOneLANHearMusicOnHold(t *testing.T) {
	const deskHz, softHz = 1300, 820
	o, dir := newOffice(t), t.TempDir()
	a, _ := o.subscribe(t, "udp", o.nats[0])
	desk, deskHeard := startWithLoudspeaker(t, o.public.NewHost(t, 50), a, deskHz)
	a, _ = o.subscribe(t, "udp", o.nats[0])
	ns := o.public.NewHost(t, 51)
	ns.Run(t, "ip route replace default dev eth0") // by which linphonec finds its address
	soft := startLinphone(t, ns, a, "", "")
	soft.await(t, registered, "")
	console := soft.driver.(*linphoneDriver)
	console.Send(t, "play", writeFile(t, dir, "tone.wav", toneFile(softHz, 120*g711.Rate)))
	softHeard := console.record(t)
	isDirect := func() {
		t.Helper()
		for _, ns := range o.nodeNS {
			eventually.True(t, timeout, "the relay has no port open", func() bool {
				out, err := ns.Command("ss", "-Huan", "sport >= :10000 and sport <= :19999").Output()
				return err == nil && len(out) == 0
			})
		}
	}
	talk := func() {
		t.Helper()
		isDirect()
		hearsNext(t, deskHeard, softHz, true)
		hearsNext(t, softHeard, deskHz, true)
	}
	call(t, desk, soft)
	talk()

	hold(t, soft, desk)
	hearsNext(t, deskHeard, softHz, true) // linphonec plays its file as its own music
	soft.resume(t, desk.user)
	connected(t, soft, desk)
	talk()

	console.Send(t, "play", writeFile(t, dir, "silence.wav", toneFile(0, 120*g711.Rate)))
	hold(t, soft, desk)
	hearsNext(t, deskHeard, softHz, false)
	soft.resume(t, desk.user)
	connected(t, soft, desk)
	console.Send(t, "play", filepath.Join(dir, "tone.wav"))
	talk()

	hold(t, desk, soft)
	hearsNext(t, softHeard, deskHz, false)
	desk.resume(t, soft.user)
	connected(t, desk, soft)
	talk()

	hold(t, desk, soft)
	hangUp(t, soft, desk)
	isDirect()
}
