//go:build !race || soak

package sim

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/failover"
)

// image is the simulated files of a node, by path.
type image = map[string][]byte

// damage is given a node that is up, and returns what happens to its files later, when it is off.
type damage func(n *node) func(image)

func lastSegment(files image) (last string) {
	for name := range files {
		if strings.HasPrefix(filepath.Base(name), "journal-") && filepath.Ext(name) == "" {
			last = max(last, name)
		}
	}
	return last
}

func cutJournal(*node) func(image) {
	return func(files image) { name := lastSegment(files); files[name] = files[name][:len(files[name])/2] }
}

func zeroJournal(*node) func(image) {
	return func(files image) { data := files[lastSegment(files)]; clear(data[len(data)/2:]) }
}

func deleteJournal(*node) func(image) {
	return func(files image) { delete(files, lastSegment(files)) }
}

// rollBackStore is also a cut between two entries.
func rollBackStore(n *node) func(image) {
	inStore := func(name string, _ []byte) bool { return filepath.Base(filepath.Dir(name)) == journal }
	older := n.host.Image()
	maps.DeleteFunc(older, func(name string, _ []byte) bool { return !inStore(name, nil) })
	return func(files image) {
		maps.DeleteFunc(files, inStore)
		maps.Copy(files, older)
	}
}

// rollBackNode includes the Raft log and the watermark, so the node itself cannot notice it.
func rollBackNode(n *node) func(image) {
	older := n.snapshot()
	return func(files image) {
		n.goBackTo(older)
		clear(files)
		maps.Copy(files, n.host.Image())
	}
}

// powerOffAndSpoil cuts the power of all nodes, and damages the files of one.
func (c *cluster) powerOffAndSpoil(victim *node, spoil func(image)) {
	time.Sleep(1500 * ms) // the standbys have synced, and the watermarks are written
	for _, n := range c.all {
		n.powerOff()
	}
	files := victim.host.Image()
	spoil(files)
	victim.host.SetImage(files)
}

// lossAlarms returns the codes of the alarms about journals.
func (c *cluster) lossAlarms() (codes []string) {
	time.Sleep(2 * time.Second) // a load report, and a look at it
	st, err := c.all[0].status()
	c.must(err)
	for _, a := range st.Alarms {
		if strings.HasPrefix(a.Code, "store_damaged") || strings.HasPrefix(a.Code, "records_lost") {
			codes = append(codes, a.Code)
		}
	}
	return codes
}

// loseWrites restarts all nodes. Node a, which is active for some groups and the standby
// of others, then lacks the calls.
func (s *scene) loseWrites(d damage) {
	s.giveBack()
	s.must(s.crowd.Settle(s.t.Context()))
	spoil := d(s.a)
	s.everyCopy, s.refuses = true, true
	s.judge("power off and on", linkEnd+leaseEnd, func() {
		s.powerOffAndSpoil(s.a, spoil)
		for _, n := range s.all {
			n.boot()
		}
	})
	if got := s.lossAlarms(); !slices.Contains(got, "store_damaged:"+s.a.name) {
		s.t.Fatalf("the alarms are %v", got)
	}
}

// registerAfter returns a damage that costs a node the registrations of the crowd.
func (c *cluster) registerAfter(d damage, n *node) func(image) {
	c.crowd.Unregister(c.t.Context())
	time.Sleep(time.Second)
	spoil := d(n)
	c.register()
	return spoil
}

// unregistered returns the users of the crowd for whom their S-CSCF has no contact.
func (c *cluster) unregistered() []string {
	return slices.DeleteFunc(c.crowd.Users(), func(aor string) bool {
		u, err := c.all[0].admin.User(c.t.Context(), aor)
		return err == nil && len(u.Contacts) > 0
	})
}

// The groups of n1 have their standbys on n2.
//
//test:long
func TestTheBetterCopyComesLate(t *testing.T) {
	for name, tt := range map[string]struct {
		damage        damage
		worse, better string
		late          time.Duration
		forced        bool
	}{
		"the active is cut":          {cutJournal, "n1", "n2", 0, false},
		"the active is rolled back":  {rollBackNode, "n1", "n2", 15 * time.Second, false},
		"the standby is rolled back": {rollBackNode, "n2", "n1", failover.UnserveAfter + 3*time.Second, false},
		"a forced failover outranks": {rollBackNode, "n2", "n1", 0, true},
	} {
		simulate(t, name, setup{number(t, "SIM_SEED", 1), 3, methods[0]}, func(c *cluster) {
			worse, better := c.named(tt.worse), c.named(tt.better)
			c.powerOffAndSpoil(worse, c.registerAfter(tt.damage, worse))
			worse.boot()
			c.named("n3").boot()
			time.Sleep(failover.ColdStart + tt.late)
			if tt.forced {
				c.must(worse.run(api.PlanRequest{Kind: api.WorkerFailover, Target: "s1", Force: true}))
			}
			better.boot()
			time.Sleep(3 * time.Second)
			c.await("the cluster has recovered", c.healthy)
			if lost := c.unregistered(); tt.forced != (len(lost) > 0) {
				c.t.Errorf("not registered: %v", lost)
			}
			if got := c.lossAlarms(); !slices.Equal(got, []string{"store_damaged:" + tt.worse}) {
				c.t.Errorf("the alarms are %v", got)
			}
			replaced := func(name string) bool { return strings.Contains(name, "/replaced-") }
			if aside := slices.ContainsFunc(slices.Collect(maps.Keys(better.host.Image())), replaced); aside != tt.forced {
				c.t.Errorf("the better copy is set aside: %v", aside)
			}
			if !tt.forced {
				c.suffer(fault{name: "better copy came late", run: func(s *scene) { s.judge("given back", detour, s.giveBack) }})
			}
		})
	}
}

func TestALoneNodeReportsLostWrites(t *testing.T) {
	torn := func(*node) func(image) {
		return func(files image) { name := lastSegment(files); files[name] = append(files[name], 0, 0, 0, 99, 1) }
	}
	for name, tt := range map[string]struct {
		damage damage
		alarms []string
	}{
		"cut":         {cutJournal, []string{"records_lost:n1"}},
		"rolled back": {rollBackStore, []string{"records_lost:n1"}},
		"torn write":  {torn, nil},
	} {
		simulate(t, name, setup{number(t, "SIM_SEED", 1), 1, methods[0]}, func(c *cluster) {
			n := c.all[0]
			c.powerOffAndSpoil(n, c.registerAfter(tt.damage, n))
			n.boot()
			c.await("the node has recovered", c.healthy)
			if got := c.lossAlarms(); !slices.Equal(got, tt.alarms) {
				c.t.Errorf("the alarms are %v, want %v", got, tt.alarms)
			}
		})
	}
}
