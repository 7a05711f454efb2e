package state

import (
	"iter"
	"net/netip"
	"slices"
)

// Mode is what an operator has said about a worker.
type Mode string

// The modes of a worker.
const (
	// Drained: the worker gets no new users, its groups are moved off, and none
	// is moved to it.
	Drained Mode = "drained"
	// Paused: nothing is decided automatically about the worker's groups, nor
	// moved to it automatically.
	Paused Mode = "paused"
)

// Valid reports whether m is a known mode; "" is the ordinary one.
func (m Mode) Valid() bool { return m == "" || m == Drained || m == Paused }

// Reason says why a group changed its server.
type Reason string

// The reasons of a takeover.
const (
	Exit     Reason = "exit"     // the supervisor saw the process end
	Silent   Reason = "silent"   // its lease was waited out
	Yield    Reason = "yield"    // its node was unfit, and gave the group up
	Planned  Reason = "planned"  // a plan: switch, give-back, drain
	Operator Reason = "operator" // an operator, whatever the cluster thinks
	Resume   Reason = "resume"   // the same server goes on, or the last one came back
)

// Reasons lists every reason.
var Reasons = []Reason{Exit, Silent, Yield, Planned, Operator, Resume}

// Automatic reports whether the cluster decided by itself because something
// failed. Only these count towards the limit of takeovers.
func (r Reason) Automatic() bool { return r == Exit || r == Silent }

// SetPartner chooses who backs up the home group of a worker: another worker
// of its kind on another node. While somebody else than the worker serves the
// group, the partner is who backs that one up; the server itself may be named,
// and the worker is then its standby. An empty Partner leaves the group alone.
type SetPartner struct {
	Worker  string `cbor:"w"`
	Partner string `cbor:"p"`
}

// SetSynced says whether the standby of a group holds all that was promised.
// It is refused unless epoch and standby are still those, or if it was overtaken:
// a proposal whose outcome its proposer does not know may come late.
type SetSynced struct {
	Group   GroupID `cbor:"g"`
	Epoch   uint64  `cbor:"e"`
	Standby string  `cbor:"s"`
	Synced  bool    `cbor:"y"`
	Seq     uint64  `cbor:"n,omitempty"` // greater than the group's SyncSeq; 0: whatever that is
	Process uint64  `cbor:"x,omitempty"` // of the standby, that is in sync: the next one may lack what this one had not written
	At      int64   `cbor:"a,omitempty"` // Unix ms
}

// Takeover makes To the server of a group, in the next epoch. To must be the
// group's standby and in sync, unless Forced; To may also be From, the same
// server in the next epoch. A group without server is taken from "", by the
// one that served it last.
type Takeover struct {
	Group    GroupID `cbor:"g"`
	From     string  `cbor:"f"`
	To       string  `cbor:"t"`
	Epoch    uint64  `cbor:"e"` // the present one, to which the takeover is pinned
	Reason   Reason  `cbor:"r"`
	Evidence string  `cbor:"v,omitempty"`
	Forced   bool    `cbor:"o,omitempty"`
	At       int64   `cbor:"a,omitempty"` // Unix ms
}

// Unserve says that nobody serves a group: both of its pair are gone. Its
// users are assigned anew when they register.
type Unserve struct {
	Group GroupID `cbor:"g"`
	Epoch uint64  `cbor:"e"`
	At    int64   `cbor:"a,omitempty"` // Unix ms
}

// MoveAddress moves the service addresses of a node from the node that holds
// them now to another one. Both are pinned.
type MoveAddress struct {
	Node string `cbor:"n"`
	From string `cbor:"f"`
	To   string `cbor:"t"`
}

// SetMode sets a worker's mode.
type SetMode struct {
	Worker string `cbor:"w"`
	Mode   Mode   `cbor:"m,omitempty"`
	By     string `cbor:"b,omitempty"` // who said so
	At     int64  `cbor:"a,omitempty"` // Unix ms
}

// RemoveNode removes a node that has no workers, is no controller and holds
// no other node's addresses.
type RemoveNode struct {
	Name string `cbor:"n"`
	Out  bool   `cbor:"o,omitempty"` // it was a controller, and counts no more
}

// Standby is the worker that backs the server of the group up: its partner,
// or, where the partner serves, its home. "" if there is none.
func (g Group) Standby() string {
	switch {
	case g.Serving == "":
		return ""
	case g.Partner != "" && g.Partner != g.Serving:
		return g.Partner
	case g.Home != g.Serving:
		return g.Home
	}
	return ""
}

// InSync reports whether a process of the standby holds all that was promised.
func (g Group) InSync(process uint64) bool {
	return g.Synced && (g.Process == 0 || g.Process == process)
}

// stateless reports whether nothing needs to be replicated for a standby of this
// kind to be in sync.
func (k Kind) stateless() bool { return !k.Is(Replicated) }

// Draining reports whether a group's users are to be moved elsewhere at their
// next registration: its home worker is drained.
func (s *State) Draining(g GroupID) bool {
	group, ok := s.Group(g)
	if !ok {
		return false
	}
	w, _ := s.Worker(group.Home)
	return w.Mode == Drained
}

// Crowded reports whether a group gives users away as they register, to even the
// workers of its kind out: RebalanceSetting is set, and another worker in service
// has more than a tenth fewer. Only groups that are at home count. extra, if not
// nil, gives users to count on top of the assigned ones.
func (s *State) Crowded(id GroupID, extra func(GroupID) int) bool {
	g, ok := s.Group(id)
	if _, on := s.Setting(RebalanceSetting); !on || !ok || g.Serving != g.Home {
		return false
	}
	users := func(g Group) int {
		if extra != nil {
			return g.Users + extra(g.ID)
		}
		return g.Users
	}
	for o := range s.Groups() {
		few, many := users(o), users(g)
		if o.Kind == g.Kind && o.Serving == o.Home && !s.Draining(o.ID) && 10*few < 9*many && few+1 < many {
			return true
		}
	}
	return false
}

// Settled is where a user who registers again stays: the group of Assignment,
// unless it is draining and there is another one to go to, crowded, or spreading.
func (s *State) Settled(k Kind, user string) (GroupID, bool) {
	g, ok := s.Assignment(k, user)
	if ok && s.Draining(g) {
		if _, elsewhere := s.MinUser(k, nil); elsewhere {
			return 0, false
		}
	}
	if ok && (s.Crowded(g, nil) || s.Spreading(k, g)) {
		return 0, false
	}
	return g, ok
}

// Served reports whether somebody serves a group.
func (s *State) Served(g GroupID) bool {
	group, ok := s.Group(g)
	return ok && group.Serving != ""
}

// Holder is the node that holds a node's service addresses now: itself, unless
// they were moved.
func (s *State) Holder(node string) string {
	if h, ok := valueAt(s.holders, node); ok {
		return h
	}
	return node
}

// Displaced reports whether a service address is away from its node, or was when it was
// reached at node at. Connections end when it moves.
func (s *State) Displaced(service netip.Addr, at string) bool {
	for n := range s.Nodes() {
		if service.IsValid() && (service == n.Service || service == n.Service6) {
			return at != n.Name || s.Holder(n.Name) != n.Name
		}
	}
	return false
}

// HeldBy goes through the nodes whose service addresses a node holds, itself
// included unless its own were moved.
func (s *State) HeldBy(node string) iter.Seq[Node] {
	return func(yield func(Node) bool) {
		for n := range s.Nodes() {
			if !n.Witness() && s.Holder(n.Name) == node && !yield(n) {
				return
			}
		}
	}
}

func (c *change) setPartner(p *SetPartner) Result {
	w, ok := c.workers.get(p.Worker)
	if !ok {
		return refused(NotFound, "worker %s is unknown", p.Worker)
	}
	g, _ := c.groups.get(groupKey(w.Group))
	if g.Partner == p.Partner {
		return Result{Group: g.ID}
	}
	if g.Serving == "" {
		return refused(Conflict, "group %d of worker %s has no service, so its pair cannot change", g.ID, w.ID)
	}
	server, _ := c.workers.get(g.Serving)
	if p.Partner != "" {
		partner, ok := c.workers.get(p.Partner)
		switch {
		case !ok:
			return refused(NotFound, "worker %s is unknown", p.Partner)
		case partner.Kind != w.Kind:
			return refused(Conflict, "worker %s is %s, not %s: it cannot back up %s", partner.ID, partner.Kind, w.Kind, w.ID)
		case partner.ID == w.ID || partner.ID != server.ID && partner.Node == server.Node:
			return refused(Conflict, "worker %s cannot back up %s: it must be on another node than %s", partner.ID, w.ID, server.Node)
		}
	}
	standby := g.Standby()
	g.Partner = p.Partner
	if now := g.Standby(); now != standby {
		g.Synced = now != "" && g.Kind.stateless()
	}
	c.groups.put(groupKey(g.ID), g)
	return Result{Group: g.ID, N: 1}
}

func (c *change) setSynced(s *SetSynced) Result {
	g, ok := c.groups.get(groupKey(s.Group))
	if !ok {
		return refused(NotFound, "group %d is unknown", s.Group)
	}
	if g.Epoch != s.Epoch || g.Standby() != s.Standby || s.Standby == "" {
		return refused(Conflict, "group %d is in epoch %d with standby %q, not in epoch %d with %q", g.ID, g.Epoch, g.Standby(), s.Epoch, s.Standby)
	}
	if s.Seq != 0 && s.Seq <= g.SyncSeq {
		return refused(Conflict, "group %d: a newer sync report exists (%d, this is %d)", g.ID, g.SyncSeq, s.Seq)
	}
	n := 0
	if (g.Synced != s.Synced || g.Process != s.Process) && !g.Kind.stateless() {
		g.Synced, g.Process, g.SyncAt, n = s.Synced, s.Process, s.At, 1
	}
	g.SyncSeq = max(g.SyncSeq+1, s.Seq)
	c.groups.put(groupKey(g.ID), g)
	return Result{Group: g.ID, N: n}
}

func (c *change) takeover(t *Takeover) Result {
	g, ok := c.groups.get(groupKey(t.Group))
	if !ok {
		return refused(NotFound, "group %d is unknown", t.Group)
	}
	if g.Epoch != t.Epoch || g.Serving != t.From {
		return refused(Conflict, "group %d is served by %q in epoch %d, not by %q in epoch %d", g.ID, g.Serving, g.Epoch, t.From, t.Epoch)
	}
	to, ok := c.workers.get(t.To)
	switch {
	case !ok:
		return refused(NotFound, "worker %s is unknown", t.To)
	case t.From == "" && t.To != g.Last && !(t.Forced && (t.To == g.Home || t.To == g.Partner)):
		return refused(Conflict, "group %d was served last by %s: %s does not hold its records", g.ID, g.Last, t.To)
	case t.From == "" || t.From == t.To:
	case t.To != g.Standby():
		return refused(Conflict, "worker %s is not the standby of group %d: %q is", t.To, g.ID, g.Standby())
	case !t.Forced && !g.Synced:
		return refused(Conflict, "worker %s is not in sync with group %d", t.To, g.ID)
	case !t.Forced && to.Mode == Drained:
		return refused(Conflict, "worker %s is drained", t.To)
	}
	g.Serving, g.Last = t.To, ""
	g.Epoch++
	g.Changed = t.At
	g.Synced = g.Kind.stateless() && g.Standby() != ""
	c.groups.put(groupKey(g.ID), g)
	c.record(AuditEntry{At: t.At, Who: byCluster, What: "takeover", Target: g.Home, Group: g.ID, Reason: t.Reason,
		Detail: takeoverText(t), Result: "done"})
	return Result{Group: g.ID, N: 1}
}

func (c *change) unserve(u *Unserve) Result {
	g, ok := c.groups.get(groupKey(u.Group))
	if !ok {
		return refused(NotFound, "group %d is unknown", u.Group)
	}
	if g.Epoch != u.Epoch || g.Serving == "" {
		return refused(Conflict, "group %d is served by %q in epoch %d, not in epoch %d", g.ID, g.Serving, g.Epoch, u.Epoch)
	}
	g.Last, g.Serving, g.Synced = g.Serving, "", false
	g.Epoch++
	g.Changed = u.At
	c.groups.put(groupKey(g.ID), g)
	c.record(AuditEntry{At: u.At, Who: byCluster, What: "unserve", Target: g.Home, Group: g.ID,
		Detail: "nobody serves group of " + g.Home + ", last " + g.Last, Result: "done"})
	return Result{Group: g.ID, N: 1}
}

func (c *change) moveAddress(m *MoveAddress) Result {
	owner, ok := c.nodes.get(m.Node)
	if !ok {
		return refused(NotFound, "node %s is unknown", m.Node)
	}
	to, ok := c.nodes.get(m.To)
	if !ok {
		return refused(NotFound, "node %s is unknown", m.To)
	}
	holder, moved := c.holders.get(m.Node)
	if !moved {
		holder = m.Node
	}
	switch {
	case holder != m.From:
		return refused(Conflict, "the service address of node %s is held by %s, not by %s", m.Node, holder, m.From)
	case m.From == m.To:
		return Result{}
	case m.To == m.Node:
		c.holders.remove(m.Node)
	case owner.Witness() || to.Witness():
		return refused(Conflict, "a witness neither has nor takes a service address")
	case !to.Controller:
		return refused(Conflict, "node %s is not a controller: it has no front to hold the service address of %s", m.To, m.Node)
	default:
		c.holders.put(m.Node, m.To)
	}
	return Result{N: 1}
}

func (c *change) setMode(m *SetMode) Result {
	w, ok := c.workers.get(m.Worker)
	if !ok {
		return refused(NotFound, "worker %s is unknown", m.Worker)
	}
	if w.Mode == m.Mode {
		return Result{Group: w.Group}
	}
	w.Mode, w.ModeBy, w.ModeAt = m.Mode, m.By, m.At
	c.workers.put(w.ID, w)
	return Result{Group: w.Group, N: 1}
}

func (c *change) removeNode(r *RemoveNode) Result {
	n, ok := c.nodes.get(r.Name)
	if !ok {
		return refused(NotFound, "node %s is unknown", r.Name)
	}
	if n.Controller && !r.Out {
		return refused(Conflict, "node %s is a controller", n.Name)
	}
	for w := range valuesOf(c.workers.tree) {
		if w.Node == n.Name {
			return refused(Conflict, "node %s still has worker %s", n.Name, w.ID)
		}
	}
	for of, holder := range entriesOf(c.holders.tree) {
		if holder == n.Name {
			return refused(Conflict, "node %s holds the service address of node %s", n.Name, of)
		}
	}
	c.nodes.remove(n.Name)
	c.holders.remove(n.Name)
	return Result{N: 1}
}

func (p *SetPartner) validate() error {
	if p.Partner != "" {
		if err := checkName("worker id", p.Partner); err != nil {
			return err
		}
	}
	return checkName("worker id", p.Worker)
}

func (t *Takeover) validate() error {
	if !slices.Contains(Reasons, t.Reason) {
		return invalid("reason %.40q of a takeover is unknown", string(t.Reason))
	}
	if t.From != "" {
		if err := checkName("worker id", t.From); err != nil {
			return err
		}
	}
	if t.Evidence != "" {
		if err := checkText("evidence", t.Evidence, MaxEvidence); err != nil {
			return err
		}
	}
	return checkName("worker id", t.To)
}

func (m *MoveAddress) validate() error {
	for _, n := range []string{m.Node, m.From, m.To} {
		if err := checkName("node name", n); err != nil {
			return err
		}
	}
	return nil
}

func (m *SetMode) validate() error {
	if !m.Mode.Valid() {
		return invalid("mode %.40q of a worker is unknown", string(m.Mode))
	}
	if m.By != "" {
		if err := checkText("operator", m.By, maxName); err != nil {
			return err
		}
	}
	return checkName("worker id", m.Worker)
}
