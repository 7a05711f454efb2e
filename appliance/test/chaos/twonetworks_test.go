//go:build soak

package chaos

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/testcall"
	"bellwether/appliance/trust/joining"
	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/packaging/eventually"
)

const (
	slowSync     = 2 * time.Second
	emergencyURI = "sip:112@" + domain
	// emergencyHz is the tone of whoever answers 112.
	emergencyHz = 1950
)

// site is a cluster with one network between its nodes, and another for its phones and its trunk.
type site struct {
	*bed
	t               testing.TB
	phones, between netns.LAN
	hosts           []netns.Namespace
	servers         []*localcluster.Node // the nodes but a witness
	syncs           *slowSyncs
}

type siteOptions struct {
	nodes     int
	witness   bool // the last node is one
	slowSyncs bool
	smallDisk bool // at n2
	isolation string
}

// sites counts them. Each has subnets of its own, so that several can run at once.
var sites atomic.Int32

func openSite(t testing.TB, o siteOptions) *site {
	number := byte(sites.Add(1))
	s := &site{t: t, bed: &bed{TB: t}, phones: netns.NewLAN(t, [3]byte{10, 90, number}), between: netns.NewLAN(t, [3]byte{10, 91, number})}
	var own netns.Namespace
	s.phones.Connect(t, own, fmt.Sprint("site", number), phonesAt)
	own.Run(t, "ip addr add %v/24 dev site%d", s.phones.Addr(providerAt), number)
	if o.slowSyncs {
		s.syncs = newSlowSyncs(t)
	}
	spec := clusterSpec(e2e.Dir(t), "")
	spec.Isolation = o.isolation
	for i := range o.nodes {
		host, n := s.between.NewHost(t, i+1), nodeSpec(i)
		n.Address, n.Service, n.Within = s.between.Addr(i+1), s.phones.Addr(serviceAt+i+1), host.Prefix()
		if o.witness && i == o.nodes-1 {
			n = localcluster.NodeSpec{Name: n.Name, Role: joining.Witness, Address: n.Address, Within: n.Within}
		} else {
			s.phones.Connect(t, host, "eth1", i+1)
		}
		if o.slowSyncs {
			n.Within = slices.Concat(n.Within, s.syncs.prefix)
		}
		s.hosts, spec.Nodes = append(s.hosts, host), append(spec.Nodes, n)
	}
	if data := spec.Dir + "/n2/data"; o.smallDisk {
		s.must(errors.Join(mount(data, false), sh("chmod 700 "+data)))
		t.Cleanup(func() { s.must(sh("umount " + data)) })
	}
	s.Cluster = e2e.Start(t, spec)
	t.Cleanup(func() { oneServer(t, s.Nodes); keepLogs(t, s.Nodes) })
	s.servers = slices.DeleteFunc(slices.Clone(s.Nodes), func(n *localcluster.Node) bool { return n.Role == joining.Witness })

	s.set(state.PlacementSetting, state.PlaceByArrival) // so that a phone depends on its own node
	s.set(state.CountrySetting, "DE")
	provider := s.newPhone(phone.Config{AOR: emergencyURI, LocalIP: s.phones.Addr(providerAt), Proxy: s.Nodes[0].P(), ToneHz: emergencyHz})
	_, err := s.Nodes[0].Admin.PutTrunk(t.Context(), api.TrunkChange{Settings: api.TrunkSettings{Name: "acme", Server: provider.Addr().String()}})
	s.must(err)
	_, err = s.Nodes[0].Admin.PutRoutes(t.Context(), api.RouteChange{Routes: []api.Route{{Match: "emergency", Trunk: "acme"}}})
	s.must(err)
	return s
}

func (s *site) set(name, value string) {
	_, err := s.Nodes[0].Admin.Set(s.Context(), name, value)
	s.must(err)
}

func (s *site) addUsers(users ...string) {
	_, err := s.Nodes[0].Admin.ImportSubscribers(s.Context(), crowd.Config{Domain: domain, Password: password, Users: users}.Subscribers())
	s.must(err)
}

func (s *site) newPhone(cfg phone.Config) *phone.Phone {
	cfg.Domain, cfg.Password, cfg.MaxCalls, cfg.Expires = domain, password, testcall.MaxCalls, time.Hour
	p, err := phone.New(cfg)
	s.must(err)
	s.Cleanup(p.Close)
	return p
}

// desk returns a built-in phone of a new user at a node. It has yet to register.
func (s *site) desk(user string, at *localcluster.Node) *phone.Phone {
	s.addUsers(user)
	return s.newPhone(phone.Config{AOR: "sip:" + user + "@" + domain, LocalIP: s.phones.Addr(phonesAt), Proxy: at.P(), Quiet: true})
}

// slowDown has each sync of every node take slowSync, and some phones register, so that the
// disks are used.
func (s *site) slowDown(registering ...*phone.Phone) (repair func()) {
	before := s.syncs.delayed.Load()
	s.syncs.delay.Store(int64(slowSync))
	for _, p := range registering {
		go func() { _ = p.Register(s.Context()) }() // it may be refused
	}
	return func() {
		if s.syncs.delay.Store(0); s.syncs.delayed.Load() == before {
			s.Error("no sync was delayed")
		}
	}
}

// cutPower ends a node without a packet to anybody.
func (s *site) cutPower(i int) (start func()) {
	n := s.Nodes[i]
	pids := n.Processes("")
	s.must(signal(append(pids, n.PID()), syscall.SIGSTOP))
	s.between.Unplug(s.t, i+1)
	s.phones.Unplug(s.t, i+1)
	s.must(signal(pids, syscall.SIGKILL))
	n.Kill()
	return func() {
		s.hosts[i].Run(s.t, "ip addr flush dev eth1")
		s.hosts[i].Run(s.t, "ip addr add %v/24 dev eth1", s.phones.Addr(i+1))
		s.between.Plug(s.t, i+1)
		s.phones.Plug(s.t, i+1)
		s.must(n.Start())
	}
}

// wantRootAlarms waits until every node shows these root alarms, as CODE:NODE, beside the
// notices of emergency calls.
func (s *site) wantRootAlarms(want ...string) {
	s.Helper()
	eventually.NoError(s, 15*time.Second, func() error {
		for _, n := range s.Nodes {
			st, err := s.status(n)
			var got []string
			for _, a := range st.Alarms {
				if a.Cause == "" && !strings.HasPrefix(a.Code, "emergency_call") {
					got = append(got, a.Code)
				}
			}
			if slices.Sort(got); err != nil || !slices.Equal(got, want) {
				return fmt.Errorf("%s shows the root alarms %v, %v; want %v", n.Name, got, err, want)
			}
		}
		return nil
	})
}

func (s *site) status(n *localcluster.Node) (api.Status, error) {
	ctx, cancel := context.WithTimeout(s.Context(), 5*time.Second)
	defer cancel()
	return n.Admin.Status(ctx)
}

// restore waits until every node is fit, and gives everything back by plan.
func (s *site) restore() {
	s.Helper()
	eventually.NoError(s, settleWithin, func() error {
		for _, n := range s.Nodes {
			st, err := s.status(n)
			unfit := func(o api.Node) bool {
				astray := o.Fitness != nil && slices.ContainsFunc(o.Fitness.Faults, func(f api.Fault) bool { return f.Part == "trunk" })
				return astray || !o.Connected || o.Fitness != nil && o.Fitness.Level != "ok" && o.Fitness.Level != "warning"
			}
			if i := slices.IndexFunc(st.Nodes, unfit); i >= 0 {
				err = fmt.Errorf("%s is not fit: %+v", st.Nodes[i].Name, st.Nodes[i].Fitness)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	s.ready(settleWithin)
	for _, n := range s.servers {
		if len(s.servers) > 1 {
			s.reach(n, api.PlanRequest{Kind: api.NodeGiveback, Target: n.Name})
		}
	}
	e2e.Settle(s, s.Nodes...)
}
