//go:build integration || soak

package phones

import (
	"os"
	"slices"
	"testing"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/process"
	"bellwether/media/codec/g711"
	"bellwether/packaging/eventually"
)

// TestTheDemoOfAnOffice has a newcomer's baresip take the account that the demo prints, and dial
// what it suggests. The machine has an address in a LAN, and no way out.
func TestTheDemoOfAnOffice(t *testing.T) {
	const colleagueHz = 550
	ns, tmp := netns.NewLAN(t, [3]byte{192, 0, 2}).NewHost(t, 7), e2e.Dir(t)
	o := process.Options{Name: "the demo", Prefix: ns.Prefix()}
	cmd := o.Command(e2e.Binary(t), "demo", "--office", "--no-tui")
	cmd.Env = append(os.Environ(), "TMPDIR="+tmp)
	demo := o.Start(t, cmd)
	line := demo.Expect(t, `(<sip:(\d+)@.*)\n`)
	address := demo.Expect(t, `baresip -n ([\d.]+)'`)[1]

	dir := t.TempDir()
	config := listenerConfig(dir, writeFile(t, dir, "microphone.wav", toneFile(callerHz, 300*g711.Rate))) +
		"net_interface " + address + "\n" // as -n does
	l := listener{startBaresipWith(t, ns, account{user: line[2]}, config, line[1]).phone, dir}
	l.await(t, registered, "")
	reach := func(t *testing.T, number string) {
		t.Helper()
		l.place(t, number)
		l.await(t, established, number)
		eventually.True(t, timeout, number+" is heard", func() bool {
			return slices.ContainsFunc(l.heard(), func(sample int16) bool { return sample > 1000 })
		})
	}
	leave := func(t *testing.T, number string) {
		t.Helper()
		l.hangUp(t, number)
		l.await(t, released, number)
	}

	step(t, "the key 1 of the menu leads to sales", func(t *testing.T) {
		reach(t, "50")
		l.press(t, "50", "1")
		l.await(t, established, "60")
		l.hears(t, colleagueHz, 0)
		leave(t, "60")
	})
	step(t, "a member of the group answers", func(t *testing.T) {
		reach(t, "60")
		l.hears(t, colleagueHz, 0)
		leave(t, "60")
	})
	step(t, "the mailbox answers for the colleague who does not", func(t *testing.T) {
		reach(t, "30")
		l.press(t, "30", "#") // skips the greeting
		l.hears(t, beepHz, 0)
		leave(t, "30")
	})
	step(t, "the own mailbox plays a message", func(t *testing.T) {
		reach(t, "*9722")
		l.press(t, "*9722", "#")
		l.hears(t, beepHz, 3*g711.Rate/2)
		leave(t, "*9722")
		reach(t, "*97")
		l.press(t, "*97", "11") // listen, and skip the announcement
		l.hears(t, callerHz, 0)
		leave(t, "*97")
	})
	step(t, "an outside number returns the audio", func(t *testing.T) {
		reach(t, "0301234567")
		l.hears(t, callerHz, 0)
		leave(t, "0301234567")
	})

	must(t, cmd.Process.Signal(os.Interrupt))
	must(t, demo.Wait())
	if left, _ := os.ReadDir(tmp); len(left) > 0 {
		t.Errorf("%s is left", left[0].Name())
	}
}
