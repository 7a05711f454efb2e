//go:build integration || soak

package ring

import (
	"fmt"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/sites"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func TestMain(m *testing.M) { os.Exit(e2e.Main(m)) }

const (
	domain = "example.org"
	// loadRate is how many registrations, and how many calls, enter each PN a second.
	loadRate = 10
	// maxLoad bounds them in a long step.
	maxLoad = 60
	// responseTimeout ends a registration or a call of sipp, which then counts as failed.
	responseTimeout = 5 * time.Second
	// faultsOutlived is after how many steps a phone is switched off.
	faultsOutlived = 3
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// bed is a ring of five, and a host on the public LAN for sipp.
type bed struct {
	*sites.Ring
	t       *testing.T
	phones  netns.Namespace
	address netip.Addr
	ports   uint16
	users   int
	turn    int           // grows with each choice of a PN and a transport
	down    []*sites.Site // killed, stopped or unplugged
	batches [][]*sippRun  // the registered phones of the last steps
}

func newBed(t *testing.T, binary string) *bed {
	public := netns.NewLAN(t, [3]byte{10, 90, 0})
	b := &bed{Ring: sites.Start(t, public, domain, 0), t: t, phones: public.NewHost(t, 200), address: public.Addr(200), ports: 10000}
	b.Binary = binary
	for range 5 {
		b.Join(t)
	}
	sites.AwaitRing(t, b.Sites...)
	b.batches = append(b.batches, nil)
	for _, at := range b.Sites {
		for _, transport := range []string{"UDP", "TCP"} {
			b.register(t, at, transport, b.subscribe(t, at, 3))
		}
	}
	return b
}

func (b *bed) up() []*sites.Site { return b.Without(b.down...) }

func (b *bed) nextTransport() string {
	b.turn++
	return []string{"UDP", "TCP"}[b.turn%2]
}

func (b *bed) subscribe(t *testing.T, at *sites.Site, n int) (users []string) {
	t.Helper()
	for range n {
		b.users++
		users = append(users, fmt.Sprint(1000+b.users))
		at.Subscribe(t, users[len(users)-1])
	}
	return users
}

// register adds phones to the last batch. Those that fail try again, as phones do.
func (b *bed) register(t *testing.T, at *sites.Site, transport string, users []string) (s *sippRun) {
	t.Helper()
	eventually.NoError(t, soak.HangTimeout, func() error {
		s = b.startSipp(t, "register.xml", at, transport, users, 200)
		if got := s.await(t, len(users)); len(s.acknowledged()) < len(users) {
			s.Kill()
			return fmt.Errorf("%v cannot register %v: %v\n%s", s, users, got, s.Errors())
		}
		b.batches[len(b.batches)-1] = append(b.batches[len(b.batches)-1], s)
		return nil
	})
	return s
}

// contacts returns the acknowledged contact of each user.
func (b *bed) contacts() map[string]string {
	all := map[string]string{}
	for _, s := range slices.Concat(b.batches...) {
		maps.Copy(all, s.contacts())
	}
	return all
}

// hasContacts waits until the ring has all of a user's contacts.
func hasContacts(t *testing.T, at *sites.Site, user string, contacts ...string) {
	t.Helper()
	eventually.NoError(t, soak.HangTimeout, func() error {
		u, err := at.LookupUser(t.Context(), user)
		missing := slices.Clone(contacts)
		for _, c := range u.Contacts {
			missing = slices.DeleteFunc(missing, func(uri string) bool { return uri == c.URI })
		}
		if err == nil && len(missing) > 0 {
			err = fmt.Errorf("the acknowledged registration of %v is lost: %v finds %+v", missing, at, u)
		}
		return err
	})
}

// call has each user's phone called by way of one of the PNs, again and again until the
// call is answered and ended. It returns the time of the last answer.
func (b *bed) call(t *testing.T, from []*sites.Site, contacts map[string]string) (last time.Time) {
	t.Helper()
	if len(contacts) == 0 {
		t.Fatal("nobody is registered")
	}
	contacts = maps.Clone(contacts)
	eventually.NoError(t, soak.HangTimeout, func() error {
		var callers []*sippRun
		for users := range slices.Chunk(slices.Sorted(maps.Keys(contacts)), (len(contacts)+len(from)-1)/len(from)) {
			callers = append(callers, b.startSipp(t, "call.xml", from[b.turn%len(from)], b.nextTransport(), users, 100))
		}
		report := ""
		for _, s := range callers {
			for _, o := range s.await(t, len(s.users)) {
				if o.status != "200" {
					report += fmt.Sprintf("\n%v calls %s: %s", s, contacts[o.user], o.status)
					continue
				}
				if o.contact != contacts[o.user] {
					t.Fatalf("a call to %s reached %s", contacts[o.user], o.contact)
				}
				if delete(contacts, o.user); o.answered.After(last) {
					last = o.answered
				}
			}
			s.Kill()
		}
		if len(contacts) > 0 {
			t.Logf("%d phones are called again:%.1000s", len(contacts), report)
			return fmt.Errorf("%d phones cannot be called\n%s", len(contacts), callers[0].Errors())
		}
		return nil
	})
	return last
}

// verify wants every acknowledged registration in the ring, and a call to every phone. Only
// a phone that has lost its connection registers again.
func (b *bed) verify(t *testing.T) {
	t.Helper()
	up := b.up()
	for user, contact := range b.contacts() {
		b.turn++
		hasContacts(t, up[b.turn%len(up)], user, contact)
	}
	for i := range b.batches {
		for _, s := range slices.Clone(b.batches[i]) {
			if s.transport == "TCP" && (!slices.Contains(up, s.at) || s.at.PID() != s.pid) {
				s.Kill()
				b.batches[i] = slices.DeleteFunc(b.batches[i], func(other *sippRun) bool { return other == s })
				if users := s.acknowledged(); len(users) > 0 {
					b.turn++
					b.register(t, up[b.turn%len(up)], "TCP", users)
				}
			}
		}
	}
	b.call(t, up, b.contacts())
}

// step is a change of the ring.
type step struct {
	name    string
	seconds int // of the load
	change  func(t *testing.T)
	// lossless says that in the soak no registration and no call of the load may fail.
	lossless bool
}

// run makes the changes one after the other. Meanwhile new phones register at every PN, and
// the others are called by way of every PN.
func (b *bed) run(steps ...step) {
	for _, s := range steps {
		if !b.t.Run(s.name, func(t *testing.T) { b.underLoad(t, s); b.verify(t) }) {
			b.t.FailNow()
		}
	}
}

func (b *bed) underLoad(t *testing.T, change step) {
	if len(b.batches) > faultsOutlived {
		for _, s := range b.batches[0] {
			s.Kill()
		}
		b.batches = b.batches[1:]
	}
	rate, contacts := min(loadRate, maxLoad/change.seconds), b.contacts()
	n, registered := rate*change.seconds, slices.Sorted(maps.Keys(contacts))
	newUsers := map[*sites.Site][]string{}
	for _, at := range b.up() {
		newUsers[at] = b.subscribe(t, at, n)
	}
	var phones, callers []*sippRun
	for i, at := range b.up() {
		var callees []string
		for j := range n {
			callees = append(callees, registered[(j*len(b.Sites)+i)*len(registered)/(n*len(b.Sites))])
		}
		transport := b.nextTransport()
		phones = append(phones, b.startSipp(t, "register.xml", at, transport, newUsers[at], rate))
		callers = append(callers, b.startSipp(t, "call.xml", at, transport, callees, rate))
	}
	b.batches = append(b.batches, phones)
	for _, s := range phones {
		s.await(t, 1)
	}
	change.change(t)
	for what, load := range map[string][]*sippRun{"registrations": phones, "calls": callers} {
		statuses := map[string]int{}
		for _, s := range load {
			if slices.Contains(b.up(), s.at) {
				for _, o := range s.await(t, n) {
					if what == "calls" && o.status != "200" {
						_, transport, _ := strings.Cut(contacts[o.user], "=")
						o.status += " from " + transport
					}
					statuses[o.status]++
				}
			}
		}
		t.Logf("%s at the PNs that are up: %v", what, statuses)
		if soak.Enabled && change.lossless && (len(statuses) > 1 || statuses["200"] == 0) {
			t.Errorf("%s failed", what)
		}
	}
	for _, s := range callers {
		s.Kill()
	}
}
