//go:build !race || soak

package sim

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/test/sim/chain"
	"bellwether/appliance/test/sim/deskphone"
	"bellwether/appliance/test/sim/operator"
	"bellwether/appliance/test/sim/webpage"
	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/controller/machine/virtual"
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/media/stream"
)

const (
	chainPassword = "simulated"
	watcher       = "29" // has a busy lamp for each user
)

// chainStage is a chain.Stage: a cluster or a ring, with the phones and the provider of a site.
type chainStage struct {
	*cluster
	operator.Operator
	site   chain.Site
	ring   []*ringNode // nil in a cluster
	admin  *api.Client
	agents map[string]*deskphone.Agent
	hosts  map[string]*virtual.Host
	began  time.Time
	pages  []*webpage.Page

	tones map[string]string // of the phones that have none of their own

	passwords map[string]string        // of the users who exist
	former    map[string][]formerPhone // by number
	backup    api.Backup               // the last one
	saved     map[string]string        // its passwords

	outage struct{ from, to time.Time } // of the fault that may end calls

	keptAlive sync.Map // when each party has last had an OPTIONS

	mu       sync.Mutex
	ladder   []string
	callIDs  []string      // of INVITEs
	messages int           // until the fault
	due      chan struct{} // is closed then; may be nil
}

func lanAddress(host int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, byte(host)}) }

var providerAddress = netip.MustParseAddr("198.51.100.9")

func newChainStage(t *testing.T, story *story, site chain.Site, seed uint64) *chainStage {
	habits := site["site"]
	nodes, _ := strconv.Atoi(cmp.Or(habits.Value("nodes"), "1")) // else no node starts
	s := &chainStage{site: site, agents: map[string]*deskphone.Agent{}, hosts: map[string]*virtual.Host{}}
	s.passwords, s.former = map[string]string{}, map[string][]formerPhone{}
	s.cluster = newCluster(t, setup{seed, nodes, cmp.Or(habits.Value("method"), methods[0])}, story)
	if s.private = habits.Has("office"); s.private {
		s.net.AddNAT(netip.MustParseAddr("203.0.113.1"), netip.PrefixFrom(lanAddress(0), 24), false)
	}
	if habits.Has("ring") {
		s.bootRing()
	} else {
		if s.pairs = []string{"v"}; site[chain.Web] != nil {
			s.pairs = append(s.pairs, "w")
		}
		s.boot()
		s.admin = s.all[0].admin
		s.set(state.GivebackSetting, "manual") // a fault of its own
		_, err := s.admin.ImportSubscribers(t.Context(), crowd.Config{Domain: domain, Password: chainPassword, Users: append([]string{watcher}, chain.Users...)}.Subscribers())
		s.must(err)
	}
	t.Cleanup(s.closeParties)
	s.openParty("provider", 0)
	s.Operator = operator.Operator{Context: t.Context(), Admin: s.admin}
	s.must(s.Connect(site, providerAddress, chainPassword))
	s.must(s.Provision(site))
	for _, user := range chain.Users {
		if s.passwords[user] = chainPassword; site[user].Value("name") != "" {
			s.must(s.rename(user, chain.Names[site[user].Value("name")]))
		}
	}
	for i, name := range append(slices.Clone(site.Phones()), watcher) {
		s.openParty(name, 1+i)
	}
	for name, a := range s.agents {
		s.await(name+" is registered", func() error { return wantTrue(a.Registered()) })
	}
	if site[chain.Web] != nil {
		s.openSite()
	}
	time.Sleep(time.Second)
	s.watchAll()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.began, s.ladder = time.Now(), nil
	return s
}

func (s *chainStage) watchAll() {
	for _, user := range chain.Users {
		if s.passwords[user] != "" {
			s.agents[watcher].Watch(user)
		}
	}
	time.Sleep(time.Second)
}

func wantTrue(is bool) error {
	if !is {
		return errors.New("it is not")
	}
	return nil
}

// nodeOf returns the index of the node that is a party's server.
func (s *chainStage) nodeOf(party string) int {
	n, _ := strconv.Atoi(s.site[party].Value("node")) // 0 without one
	return max(n-1, 0) % s.nodes
}

// openParty puts a phone into the office or the Internet, and perhaps behind a router of its own.
func (s *chainStage) openParty(name string, i int) {
	cfg := deskphone.Config{Name: name, Site: s.site, Domain: domain, Password: cmp.Or(s.passwords[chain.UserOf(name)], chainPassword), Trace: s.trace, Tone: s.tones[name]}
	switch {
	case name == "provider":
		cfg.Local = providerAddress
	case s.private:
		cfg.Local = lanAddress(100 + i)
	default:
		cfg.Local = netip.AddrFrom4([4]byte{198, 51, 100, byte(100 + i)})
	}
	if habits := s.site[name]; habits.Value("nat") != "" {
		cfg.Router, cfg.Local = cfg.Local, netip.AddrFrom4([4]byte{192, 168, byte(i), 2})
		s.net.AddNAT(cfg.Router, netip.PrefixFrom(cfg.Local, 24), habits.Has("ports=changed") && !habits.Has("nat=stun"))
	}
	if s.ring != nil {
		cfg.Server = s.ring[s.nodeOf(name)].settings.SIP()
	} else {
		cfg.Server = s.all[s.nodeOf(name)].proxy()
	}
	s.hosts[name] = s.net.AddHost(cfg.Local)
	s.parties = append(s.parties, s.hosts[name])
	cfg.Machine = machine.Machine{Virtual: s.hosts[name].Start(name)}
	var err error
	s.agents[name], err = deskphone.New(cfg)
	s.must(err)
}

func (s *chainStage) closeParties() {
	for _, p := range s.pages {
		p.Do(chain.Action{Verb: "close"})
	}
	for _, a := range s.allAgents() {
		a.Close()
	}
	for _, h := range s.parties {
		h.PowerOff()
	}
}

func (s *chainStage) allAgents() []*deskphone.Agent {
	all := slices.Collect(maps.Values(s.agents))
	for _, phone := range slices.Concat(slices.Collect(maps.Values(s.former))...) {
		all = append(all, phone.Agent)
	}
	return all
}

// present returns the parties, without the phones of removed users.
func (s *chainStage) present() []string {
	return slices.DeleteFunc(s.site.Parties(), func(name string) bool { return !chain.IsOutside(name) && s.agents[name] == nil })
}

func (s *chainStage) party(name string) *deskphone.Party {
	if chain.IsOutside(name) {
		return s.agents["provider"].Party(name)
	}
	return s.agents[name].Party(name)
}

func (s *chainStage) note(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ladder = append(s.ladder, "=== "+fmt.Sprintf(format, args...))
}

// trace adds a message of a party to the ladder, and counts it towards the fault.
func (s *chainStage) trace(name string, sent bool, m *sipmsg.Message) {
	cseq, method := m.CSeq()
	if method == "OPTIONS" {
		s.keptAlive.Store(name, time.Now())
	}
	if name == watcher || slices.Contains([]string{"REGISTER", "OPTIONS"}, method) && !wholeMessages {
		return
	}
	text, arrow := strings.TrimSpace(string(m.Bytes())), "<-"
	if sent {
		arrow = "->"
	}
	if !wholeMessages {
		text, _, _ = strings.Cut(text, "\r")
		text = strings.TrimSuffix(strings.TrimPrefix(text, "SIP/2.0 "), " SIP/2.0")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ladder = append(s.ladder, fmt.Sprintf("%8.3f %8s %s %.6s %d %s: %s", time.Since(s.began).Seconds(), name, arrow, m.CallID(), cseq, method, text))
	if method == "INVITE" && !slices.Contains(s.callIDs, m.CallID()) {
		s.callIDs = append(s.callIDs, m.CallID())
	}
	if s.messages--; s.messages == 0 && s.due != nil {
		close(s.due)
	}
}

func (s *chainStage) Do(a chain.Action) (chain.Damage, error) {
	if a.Fault == nil {
		return chain.Damage{}, s.begin(a)
	}
	strike := s.prepare(*a.Fault)
	due := make(chan struct{})
	s.mu.Lock()
	s.messages, s.due = a.Fault.After, due
	s.mu.Unlock()
	err := s.begin(a)
	select {
	case <-due:
	case <-time.After(time.Duration(a.Fault.After) * 30 * ms):
	}
	s.note("%s", a.Fault.Name)
	struck, damage := time.Now(), strike()
	if damage.Ringing = a.Fault.Name == "packets lost"; damage.Calls {
		s.outage.from, s.outage.to = struck, time.Now().Add(chain.Retransmission)
	}
	return damage, err
}

func (s *chainStage) inOutage(t time.Time) bool {
	return !t.Before(s.outage.from) && !t.After(s.outage.to)
}

func (s *chainStage) begin(a chain.Action) error {
	switch user, former := chain.FormerOf(a.Party); {
	case former:
		s.beginFormer(user, a)
	case slices.Contains(chain.Visitors, a.Party):
		s.beginVisit(a)
	case a.Party == chain.Operator:
		return s.operate(a)
	case a.IsSetting():
		return s.Set(a)
	case a.Verb == "unplug":
		s.agents[a.Party].Close()
		s.hosts[a.Party].PowerOff()
	case a.Verb != "wait":
		s.party(a.Party).Do(a)
	}
	return nil
}

func (s *chainStage) refresh() {
	for _, name := range s.site.Phones() {
		if a := s.agents[name]; a != nil {
			a.Register()
		}
	}
}

func (s *chainStage) Listen(d time.Duration) map[string]chain.View {
	for _, name := range s.present() {
		s.party(name).Listen()
	}
	for _, p := range s.pages {
		p.Listen()
	}
	time.Sleep(d)
	for _, p := range s.pages {
		p.Hear(int(d.Seconds() * chain.Rate))
	}
	views := map[string]chain.View{}
	for _, name := range s.present() {
		views[name] = s.party(name).View(int(d.Seconds() * chain.Rate))
	}
	for user, phones := range s.former {
		views[chain.Former(user)] = formerView(phones)
	}
	return views
}

func (s *chainStage) HangUp(party string, ringing bool) {
	if slices.Contains(s.present(), party) {
		s.party(party).HangUp(ringing)
	} else if p := s.page(party); p != nil {
		p.Do(chain.Action{Verb: "hangup"})
	} else if user, former := chain.FormerOf(party); former {
		for _, phone := range s.former[user] {
			phone.User().HangUp(ringing)
		}
	}
}

func (s *chainStage) Leftovers() error {
	errs := []error{s.Operator.Leftovers()}
	for _, h := range s.nodeHosts() {
		if open := slices.DeleteFunc(h.BoundUDP(), isNoMediaPort); len(open) > 0 {
			errs = append(errs, fmt.Errorf("media ports are still open: %v", open))
		}
	}
	if lit := s.agents[watcher].LitLamps(); len(lit) > 0 {
		errs = append(errs, fmt.Errorf("the lamps of %v are still lit", lit))
	}
	for _, a := range s.allAgents() {
		errs = append(errs, a.Complaints(s.inOutage))
	}
	return errors.Join(errs...)
}

// isNoMediaPort is true of SIP, and of the ephemeral ports from which the nodes probe each other.
func isNoMediaPort(a netip.AddrPort) bool {
	return !stream.NodePorts.Contains(a.Port()) && !stream.IsRingRTP(a.Port())
}

func (s *chainStage) nodeHosts() (hosts []*virtual.Host) {
	for _, n := range s.all {
		hosts = append(hosts, n.host)
	}
	for _, n := range s.ring {
		hosts = append(hosts, n.host)
	}
	return hosts
}
