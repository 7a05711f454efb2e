//go:build soak

package ring

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/sites"
	"bellwether/packaging/soak"
)

// plug undoes unplug.
func (b *bed) plug() step {
	return step{name: "plug in", seconds: 3, change: func(t *testing.T) {
		for _, s := range b.down {
			s.Plug(t)
		}
		b.down = nil
		sites.AwaitRing(t, b.Sites...)
	}}
}

// rollingRestart starts each PN again as soon as the one before serves.
func (b *bed) rollingRestart() step {
	return step{name: "rolling restart", seconds: 4, change: func(t *testing.T) {
		for _, s := range b.Sites {
			must(t, s.Stop())
			must(t, s.Run())
		}
		sites.AwaitRing(t, b.Sites...)
	}}
}

// partition splits the ring and lets it merge. Meanwhile each side adds subscribers who
// register and call, and one user registers a phone on both sides.
func (b *bed) partition(side ...*sites.Site) step {
	return step{name: fmt.Sprint("cut off ", side), seconds: 3, change: func(t *testing.T) {
		both := ""
		for both == "" || !slices.Contains(side, b.Owner(t, both)) { // so each side has a copy
			both = b.subscribe(t, side[0], 1)[0]
		}
		heal := b.Partition(t, side...)
		var twins []string
		for _, pns := range [][]*sites.Site{side, b.Without(side...)} {
			sites.AwaitRing(t, pns...)
			s := b.register(t, pns[0], "UDP", b.subscribe(t, pns[0], 5))
			b.call(t, pns, s.contacts())
			twin := b.startSipp(t, "register.xml", pns[0], "UDP", []string{both}, 1000)
			if got := twin.await(t, 1); len(twin.acknowledged()) == 0 {
				t.Fatalf("%v: %v", twin, got)
			}
			twin.Kill()
			twins = append(twins, twin.contact(both))
		}
		heal()
		sites.AwaitRing(t, b.Sites...)
		hasContacts(t, side[0], both, twins...)
	}}
}

// flap takes a PN away and back, every 5 s.
func (b *bed) flap(name string, away, back func(t *testing.T)) step {
	const times = 4
	return step{name: name, seconds: 5 * times, change: func(t *testing.T) {
		tick := time.Tick(2500 * time.Millisecond)
		for range times {
			away(t)
			<-tick
			back(t)
			<-tick
		}
		sites.AwaitRing(t, b.Sites...)
	}}
}

func (b *bed) flapLink(s *sites.Site) step {
	return b.flap(fmt.Sprint("the link of ", s, " flaps"), func(t *testing.T) { s.Unplug(t) }, func(t *testing.T) { s.Plug(t) })
}

func (b *bed) flapProcess(s *sites.Site) step {
	return b.flap(fmt.Sprint(s, " crashes again and again"), func(*testing.T) { sites.Kill(s) }, func(t *testing.T) { must(t, s.Run()) })
}

// stall stops the process of a PN until the others have taken it for down.
func (b *bed) stall(s *sites.Site) step {
	return step{name: fmt.Sprint(s, " stalls"), seconds: 3, change: func(t *testing.T) {
		s.Signal(syscall.SIGSTOP)
		sites.AwaitRing(t, b.Without(s)...)
		s.Signal(syscall.SIGCONT)
		sites.AwaitRing(t, b.Sites...)
	}}
}

func TestEveryFault(t *testing.T) {
	b := newBed(t, e2e.Binary(t))
	s := b.Sites
	for _, from := range s {
		b.call(t, []*sites.Site{from}, b.contacts())
	}
	b.run(b.kill(s[0], s[1]), b.restart(), b.unplug(s[2], s[3]), b.plug(), b.partition(s[1], s[4]), b.rollingRestart(),
		b.stall(s[0]), b.flapLink(s[2]), b.flapProcess(s[3]), b.kill(s[0], s[4]))
}

func TestRandomFaults(t *testing.T) {
	random := rand.New(rand.NewPCG(soak.Seed(t), 0))
	b := newBed(t, e2e.Binary(t))
	for range 10 {
		s := slices.Clone(b.Sites)
		random.Shuffle(len(s), func(i, j int) { s[i], s[j] = s[j], s[i] })
		some := s[:1+random.IntN(2)]
		faults := [][]step{
			{b.kill(some...), b.restart()}, {b.unplug(some...), b.plug()}, {b.partition(some...)},
			{b.rollingRestart()}, {b.stall(s[0])}, {b.join(), b.leave(s[0])},
		}
		b.run(faults[random.IntN(len(faults))]...)
	}
}

// TestEverybodyIsCalledSoonAfterTwoPNsFail calls all phones at once, right after the fault.
// The outage lasts until the last call is answered. The phones on TCP are at the other PNs.
func TestEverybodyIsCalledSoonAfterTwoPNsFail(t *testing.T) {
	const goal = 1500 * time.Millisecond
	binary, err := e2e.Build() // with the race detector, the calls alone take most of a second
	must(t, err)
	b := newBed(t, binary)
	s := b.Sites
	for i := range s {
		two := []*sites.Site{s[i], s[(i+1)%len(s)]}
		for _, fault := range [][2]step{{b.unplug(two...), b.plug()}, {b.kill(two...), b.restart()}} {
			contacts := b.contacts()
			for _, phones := range slices.Concat(b.batches...) {
				if phones.transport == "TCP" && slices.Contains(two, phones.at) {
					for _, user := range phones.users {
						delete(contacts, user)
					}
				}
			}
			began := time.Now()
			fault[0].change(t)
			outage := b.call(t, b.up(), contacts).Sub(began)
			t.Logf("%s: %d phones had answered after %v", fault[0].name, len(contacts), outage.Round(time.Millisecond))
			if soak.Exceeds(outage, goal) {
				t.Errorf("%s: the outage was longer than %v", fault[0].name, goal)
			}
			b.verify(t)
			fault[1].change(t)
			b.verify(t)
		}
	}
}

// TestAFullDisk fills the disk of one PN's journal. Registrations get 200 or 500, calls go
// on, and with room again the PN stores what it gets.
func TestAFullDisk(t *testing.T) {
	b := newBed(t, e2e.Binary(t))
	full := b.Sites[0]
	journal := filepath.Join(full.Dir, "journal")
	must(t, full.Stop())
	// Only this run of the PN sees the mount. The working directory stays below it.
	full.Prefix = append(full.Prefix, "unshare", "--mount", "sh", "-ec", `cd "$0"; mount -t tmpfs -o size=8m tmpfs "$0"; cp -a . "$0"; cd /; exec "$@"`, journal)
	must(t, full.Run())
	sites.AwaitRing(t, b.Sites...)
	b.verify(t)
	users := b.subscribe(t, full, 100)

	ballast := fmt.Sprintf("/proc/%d/root%s/ballast", full.PID(), journal)
	if err := os.WriteFile(ballast, make([]byte, 8<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("the disk is not full: %v", err)
	}
	phones := b.startSipp(t, "register.xml", b.Sites[1], "UDP", users, 50)
	var refused []string
	statuses := map[string]int{}
	for _, o := range phones.await(t, len(users)) {
		if statuses[o.status]++; o.status != "200" {
			refused = append(refused, o.user)
		}
	}
	t.Logf("registrations: %v", statuses)
	if len(statuses) != 2 || statuses["200"] == 0 || statuses["500"] == 0 {
		t.Errorf("want 200 and 500")
	}
	if log := full.LogTail(); !strings.Contains(log, syscall.ENOSPC.Error()) {
		t.Errorf("the log does not name the cause")
	}
	b.batches[0] = append(b.batches[0], phones)
	b.verify(t)

	must(t, os.Remove(ballast))
	phones.Kill()
	b.batches[0] = slices.DeleteFunc(b.batches[0], func(s *sippRun) bool { return s == phones })
	b.register(t, b.Sites[2], "UDP", refused)
	b.run(b.kill(b.Sites[3], b.Sites[4]))
}
