//go:build integration || soak

package phones

import (
	"bytes"
	"fmt"
	"net/netip"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/sites"
	"bellwether/controller/api"
	"bellwether/media/codec/g711"
	"bellwether/packaging/eventually"
)

// branch is a PN with the phones of its LAN.
type branch struct {
	*sites.Site
	desks []speaker
}

func (b branch) socket() []string { return []string{"--socket", filepath.Join(b.Dir, "admin.sock")} }

// operate runs commands at the PN. Each gets the test's password as its input.
func (b branch) operate(t *testing.T, commands ...string) {
	t.Helper()
	for _, words := range commands {
		cmd := exec.Command(e2e.Binary(t), append(b.socket(), strings.Fields(words)...)...)
		cmd.Stdin = strings.NewReader(e2e.Password + "\n")
		run(t, cmd)
	}
}

// awaitPNs waits until a number of PNs is up for this one.
func (b branch) awaitPNs(t *testing.T, want int) {
	t.Helper()
	eventually.NoError(t, timeout, func() error {
		ring, err := b.Ring(t.Context())
		if up := slices.DeleteFunc(ring.PNs, func(p api.PN) bool { return !p.Up }); err == nil && len(up) != want {
			err = fmt.Errorf("%v lists %d PNs as up, want %d", b.Site, len(up), want)
		}
		return err
	})
}

// awaitAudio waits until the PN has an audio file on its own disk.
func (b branch) awaitAudio(t *testing.T) {
	t.Helper()
	eventually.NoError(t, timeout, func() error {
		ring, err := b.Ring(t.Context())
		if err == nil && !slices.ContainsFunc(ring.PNs, func(p api.PN) bool { return p.Address == ring.Self && p.Storage != nil && p.Storage.Bytes > 0 }) {
			err = fmt.Errorf("%v has no audio", b.Site)
		}
		return err
	})
}

// converse has one phone call another, hear it and be heard, and hang up.
func converse(t *testing.T, caller, callee speaker) {
	t.Helper()
	caller, callee = caller.with(callee.user), callee.with(caller.user)
	caller.calls(t, callee)
	caller.hangsUpOn(t, callee)
}

// TestAFirmWithFiveBranches has four PNs behind 1:1 NATs and an ordinary node that can only connect
// outwards. Between two branches a round trip takes 160 ms, and 2 % of the packets are lost. Two
// branches have a trunk.
func TestAFirmWithFiveBranches(t *testing.T) {
	public := netns.NewLAN(t, [3]byte{10, 89, 0})
	r := sites.Start(t, public, domain, 4)
	var firm []branch
	for _, s := range append(slices.Clone(r.Sites), r.JoinOutwards(t)) {
		firm = append(firm, branch{Site: s})
	}
	hq, plant, ship := &firm[0], &firm[1], &firm[4]
	provider := netip.MustParsePrefix(providerAddr + "/31") // and the mobile, to which it sends the audio
	startProvider(t, public, plant.Public)
	mobile := speaker{listener: startListener(t, public.NewHost(t, 51), account{mobileNumber, e2e.Password, providerAddr, "udp"}, callerHz), hz: callerHz}
	for n, b := range []*branch{hq, plant, plant, ship, ship} {
		user, hz := fmt.Sprint(1001+n), float64(1300+200*n)
		hq.operate(t, "subscriber add "+user+" --password-stdin")
		ns, server := b.NewHost(t, 20+n)
		b.desks = append(b.desks, speaker{listener: startListener(t, ns, account{user, e2e.Password, server.String(), "udp"}, hz), hz: hz})
	}
	plant.operate(t, "settings set dial.country DE", "trunk add acme --server "+providerAddr+" --number "+staticNumber,
		"route add any --trunk acme", "route add "+staticNumber+" --user "+plant.desks[0].user)
	hq.operate(t, "pn set "+plant.Public.String()+" --dir "+hq.Dir+" --name plant --area-code 030", "user add 1009 --site plant --password-stdin", "group set 60 --members 1001")
	greeting := writeFile(t, t.TempDir(), "greeting.wav", toneFile(greetingHz, g711.Rate/2))
	hq.operate(t, "voicemail set "+ship.desks[1].user+" --ring 5s --greeting "+greeting)
	ship.awaitAudio(t)
	for _, b := range firm {
		r.Impair(t, b.Site, 40*time.Millisecond, 100)
	}

	acrossBranches := func(t *testing.T) {
		converse(t, hq.desks[0], ship.desks[0])
		converse(t, ship.desks[0], plant.desks[1])
	}
	withinBranches := func(t *testing.T) {
		converse(t, plant.desks[0], plant.desks[1])
		converse(t, ship.desks[1], ship.desks[0])
		desk, outside := plant.desks[0].with(mobileDialled), mobile.with(staticNumber)
		desk.calls(t, outside)
		desk.hangsUpOn(t, outside)
		outside.calls(t, desk.with(mobileNumber))
		outside.hangsUpOn(t, desk.with(mobileNumber))
	}
	step(t, "the branches call each other", acrossBranches)
	step(t, "a trunk behind the masquerading router carries a call to another branch", func(t *testing.T) {
		ship.operate(t, "trunk add sea --server "+providerAddr+" --user account --password-stdin --register --number "+accountNumber,
			"route add "+accountNumber+" --user "+hq.desks[0].user, "trunk test sea")
		outside, desk := mobile.with(accountNumber), hq.desks[0].with(mobileNumber)
		outside.calls(t, desk)
		outside.hangsUpOn(t, desk)
	})

	heals := []func(){plant.CutOff(t, provider), ship.CutOff(t, provider)}
	step(t, "two branches are cut off", func(t *testing.T) {
		withinBranches(t)
		caller, away := ship.desks[0], ship.desks[1].user
		caller.place(t, away)
		caller.leaveMessage(t, away)
		mediaSystem{flags: ship.socket()}.awaitMessages(t, away, 1)
	})
	step(t, "a new phone of a cut-off site calls, and both sides change a group", func(t *testing.T) {
		ns, server := plant.NewHost(t, 29)
		converse(t, speaker{listener: startListener(t, ns, account{"1009", e2e.Password, server.String(), "udp"}, 2500), hz: 2500}, plant.desks[0])
		hq.operate(t, "group set 60 --members 1001,1002 --name Sales")
		plant.operate(t, "group set 60 --ring 30s --name Shop")
	})
	step(t, "their PNs restart", func(t *testing.T) {
		sites.Kill(plant.Site, ship.Site)
		must(t, plant.Run())
		must(t, ship.Run())
		withinBranches(t)
	})
	step(t, "the cuts heal", func(t *testing.T) {
		for _, heal := range heals {
			heal()
		}
		for _, b := range firm {
			b.awaitPNs(t, len(firm))
		}
		mediaSystem{flags: hq.socket()}.awaitMessages(t, ship.desks[1].user, 1)
		acrossBranches(t)
		eventually.NoError(t, timeout, func() error {
			groups, _ := exec.Command(e2e.Binary(t), append(ship.socket(), "group", "list")...).CombinedOutput()
			alarms, _ := exec.Command(e2e.Binary(t), append(hq.socket(), "alarm", "list")...).CombinedOutput()
			if !regexp.MustCompile(`Shop.*1002`).Match(groups) || !bytes.Contains(groups, []byte("30s")) || !bytes.Contains(alarms, []byte(`"Shop" is in force, and not "Sales"`)) {
				return fmt.Errorf("the groups are\n%s\nand the alarms\n%s", groups, alarms)
			}
			return nil
		})
	})
}
