//go:build !race || soak

package sim

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"bellwether/appliance/test/sim/chain"
	"bellwether/controller/api"
	"bellwether/controller/machine/virtual"
)

// needCrowd are the faults that work with the crowd's own calls or registrations.
var needCrowd = []string{
	"node drained", "worker overloaded", "journal cut short", "journal zeroed at its end", "journal file deleted", "store rolled back", "data directory rolled back",
}

// ringFaults return whether calls through the PN may have ended.
var ringFaults = map[string]func(*chainStage, *ringNode) bool{
	"PN restarted": func(_ *chainStage, n *ringNode) bool {
		n.kill()
		time.Sleep(time.Second)
		n.start()
		return true
	},
	"PN cut off": func(s *chainStage, n *ringNode) bool {
		for _, other := range s.ring {
			if other != n {
				s.net.Cut(n.host, other.host)
				s.net.Cut(other.host, n.host)
			}
		}
		time.Sleep(3 * time.Second)
		s.net.Restore()
		return true
	},
	"packets delayed":                  impairRing(virtual.Impairment{Delay: 50 * ms}),
	"packets reordered and duplicated": impairRing(virtual.Impairment{Jitter: 10 * ms, Duplicate: 0.2}),
	"packets lost":                     impairRing(virtual.Impairment{Loss: 0.05}),
}

func impairRing(i virtual.Impairment) func(*chainStage, *ringNode) bool {
	return func(s *chainStage, _ *ringNode) bool {
		s.net.Impair(i)
		time.Sleep(time.Second)
		s.net.Restore()
		return false
	}
}

func chainFaults() chain.Faults {
	f := chain.Faults{Ring: slices.Sorted(maps.Keys(ringFaults))}
	for _, known := range faults {
		if !slices.Contains(needCrowd, known.name) {
			f.Cluster = append(f.Cluster, known.name)
		}
	}
	return f
}

// prepare finds a fault's node, and returns what lets the fault happen. One that needs more nodes does nothing.
func (s *chainStage) prepare(f chain.Fault) (strike func() chain.Damage) {
	role, user, _ := strings.Cut(f.At, " of ")
	i := slices.IndexFunc(faults, func(known fault) bool { return known.name == f.Name })
	switch {
	case s.ring != nil && ringFaults[f.Name] != nil:
		at := s.nodeOf(user)
		return func() (d chain.Damage) {
			d.Calls = ringFaults[f.Name](s, s.ring[at])
			d.Parties = slices.DeleteFunc(s.site.Parties(), func(party string) bool { return s.nodeOf(party) != at })
			return d
		}
	case s.ring != nil || i < 0 || s.nodes == 1 && !faults[i].lone:
		return func() chain.Damage { return chain.Damage{} }
	}
	sc := &scene{cluster: s.cluster, chain: s, name: f.Name, a: s.serving(role, user)}
	sc.b = s.all[(slices.Index(s.all, sc.a)+1+s.random.IntN(2))%s.nodes]
	return func() chain.Damage {
		s.story.tell("%s: a is %v, b is %v", f.Name, sc.a, sc.b)
		faults[i].run(sc)
		s.await("the cluster has recovered", s.healthy)
		return chain.Damage{Calls: sc.everyCopy}
	}
}

// serving returns the node that has a role.
func (s *chainStage) serving(role, user string) *node {
	if role == "proxy" {
		return s.proxyOf(user)
	}
	if user != "" && s.passwords[user] == "" {
		return s.all[0]
	}
	if user != "" {
		u, err := s.admin.User(s.t.Context(), user)
		s.must(err)
		return s.named(cmp.Or(map[string]string{"p-cscf": u.PCSCF.Serving, "s-cscf": u.SCSCF.Serving}[role], "n1"))
	}
	st, err := s.all[0].status()
	s.must(err)
	kind := map[string]byte{"trunk": 'p', "media server": 'v'}[role]
	workers := slices.DeleteFunc(st.Workers, func(w api.Worker) bool { return w.ID[0] != kind })
	return s.named(slices.MinFunc(workers, func(a, b api.Worker) int { return cmp.Compare(a.Group, b.Group) }).Serving)
}
