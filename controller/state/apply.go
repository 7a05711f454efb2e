package state

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
)

// maxRequests is how many request ids are remembered at least.
const maxRequests = 4096

// change is a state in the making.
type change struct {
	s           State // scalars
	settings    table[string]
	nodes       table[Node]
	workers     table[Worker]
	groups      table[Group]
	assignments [2]table[GroupID]
	subscribers table[kept]
	identities  table[string]
	bans        table[Ban]
	holders     table[string]
	audit       table[AuditEntry]
	acks        table[AckAlarm]
	recent      table[Result]

	profiles, shared, psis table[*Profile]
	wildcards              table[wildcard]
	servers                table[int]

	externals     table[external]
	remoteServers table[*RemoteServer]

	services table[UserServices]
	vacated  table[struct{}]
	touched  []string // see touch
}

func newChange(s *State) *change {
	c := &change{
		s: *s, settings: open(s.settings), nodes: open(s.nodes), workers: open(s.workers),
		groups: open(s.groups), subscribers: open(s.subscribers),
		identities: open(s.identities), bans: open(s.bans),
		holders: open(s.holders), audit: open(s.audit), acks: open(s.acks), recent: open(s.recent),
		profiles: open(s.profiles), shared: open(s.shared), psis: open(s.psis), wildcards: open(s.wildcards),
		externals: open(s.externals), remoteServers: open(s.remoteServers),
		services: open(s.services), vacated: open(s.vacated), servers: open(s.servers),
	}
	for i := range c.assignments {
		c.assignments[i] = open(s.assignments[i])
	}
	return c
}

func (c *change) commit() *State {
	s := c.s
	s.settings, s.nodes, s.workers, s.groups = c.settings.fixed(), c.nodes.fixed(), c.workers.fixed(), c.groups.fixed()
	s.subscribers, s.identities = c.subscribers.fixed(), c.identities.fixed()
	s.bans, s.recent = c.bans.fixed(), c.recent.fixed()
	s.holders, s.audit, s.acks = c.holders.fixed(), c.audit.fixed(), c.acks.fixed()
	s.profiles, s.shared, s.psis, s.wildcards = c.profiles.fixed(), c.shared.fixed(), c.psis.fixed(), c.wildcards.fixed()
	s.externals, s.remoteServers = c.externals.fixed(), c.remoteServers.fixed()
	s.services, s.vacated = c.services.fixed(), c.vacated.fixed()
	for i := range c.assignments {
		s.assignments[i] = c.assignments[i].fixed()
	}
	s.servers = c.servers.fixed()
	if s.settings != c.s.settings || s.servers != c.s.servers {
		s.derivePeers()
	}
	return &s
}

// Apply returns the state after the commands of the log entry at index, and
// one result per command. s itself does not change. A command whose RequestID
// was carried out before (among at least the last 4096) is not carried out
// again; its first result is returned.
func (s *State) Apply(index uint64, cmds []Command) (*State, []Result) {
	c := newChange(s)
	c.s.index, c.s.trace = index, 0
	results := make([]Result, len(cmds))
	for i := range cmds {
		results[i] = c.once(&cmds[i])
	}
	return c.commit(), results
}

// Step is what a batch does to a state.
type Step struct {
	State    *State // after it
	Commands []Command
	Results  []Result // one for each command
}

// ApplyBatch is Apply for the log entry at index as it is in the log. One that does
// not decode has no commands: everybody passes over it alike.
func (s *State) ApplyBatch(index uint64, batch []byte) (Step, error) {
	cmds, err := DecodeBatch(batch)
	if err != nil {
		cmds = nil
	}
	next, results := s.Apply(index, cmds)
	var past [16]byte
	binary.BigEndian.PutUint64(past[:], s.trace)
	binary.BigEndian.PutUint64(past[8:], index)
	h := sha256.New()
	h.Write(past[:])
	h.Write(batch)
	next.trace = binary.BigEndian.Uint64(h.Sum(nil))
	return Step{next, cmds, results}, err
}

// once carries a command out unless its request id is known.
func (c *change) once(cmd *Command) Result {
	if err := cmd.Validate(); err != nil {
		var refusal *Error
		if !errors.As(err, &refusal) {
			refusal = &Error{Code: Invalid, Text: err.Error()}
		}
		return Result{Index: c.s.index, Err: refusal}
	}
	if cmd.RequestID == "" {
		return c.run(cmd)
	}
	id := cmd.RequestID
	if r, ok := c.recent.get(id); ok {
		return r
	}
	if r, ok := valueAt(c.s.older, id); ok {
		return r
	}
	r := c.run(cmd)
	if c.recent.n == maxRequests {
		c.s.older, c.recent = c.recent.fixed(), open(tree[Result]{})
	}
	c.recent.put(id, r)
	return r
}

// run carries out a valid command.
func (c *change) run(cmd *Command) Result {
	c.raiseSchema(cmd.Since()) // all that RaiseSchema does
	var r Result
	switch {
	case cmd.Init != nil:
		r = c.init(cmd.Init)
	case cmd.PutNode != nil:
		r = c.putNode(*cmd.PutNode)
	case cmd.PutWorker != nil:
		r = c.putWorker(*cmd.PutWorker)
	case cmd.RemoveWorker != nil:
		r = c.removeWorker(cmd.RemoveWorker)
	case cmd.Assign != nil:
		r = c.assign(cmd.Assign)
	case cmd.Unassign != nil:
		r = c.unassign(cmd.Unassign)
	case cmd.PutSubscribers != nil:
		r = c.putSubscribers(cmd.PutSubscribers)
	case cmd.RemoveSubscriber != nil:
		sub, _ := c.subscriber(cmd.RemoveSubscriber.IMPI)
		if r = c.removeSubscriber(cmd.RemoveSubscriber.IMPI); r.Err == nil {
			c.s.dial.removeUser(cmd.RemoveSubscriber.IMPI, sub.Identities)
			c.s.sms.removeUser(cmd.RemoveSubscriber.IMPI)
			c.noteRemoval(sub)
		}
	case cmd.ResyncAKA != nil:
		r = c.resyncAKA(cmd.ResyncAKA)
	case cmd.Set != nil:
		r = c.set(cmd.Set)
	case cmd.PutBan != nil:
		r = c.putBan(*cmd.PutBan)
	case cmd.RemoveBan != nil:
		r = c.removeBan(cmd.RemoveBan.Prefix)
	case cmd.SetPartner != nil:
		r = c.setPartner(cmd.SetPartner)
	case cmd.SetSynced != nil:
		r = c.setSynced(cmd.SetSynced)
	case cmd.Takeover != nil:
		r = c.takeover(cmd.Takeover)
	case cmd.Unserve != nil:
		r = c.unserve(cmd.Unserve)
	case cmd.MoveAddress != nil:
		r = c.moveAddress(cmd.MoveAddress)
	case cmd.SetMode != nil:
		r = c.setMode(cmd.SetMode)
	case cmd.RemoveNode != nil:
		r = c.removeNode(cmd.RemoveNode)
	case cmd.PutAudit != nil:
		r = c.putAudit(cmd.PutAudit)
	case cmd.PutIncident != nil:
		r = c.putIncident(*cmd.PutIncident)
	case cmd.AckAlarm != nil:
		r = c.ackAlarm(cmd.AckAlarm)
	case cmd.PutMembership != nil:
		r = c.putMembership(*cmd.PutMembership)
	case cmd.Renumber != nil:
		r = c.renumber(cmd.Renumber)
	case cmd.DialPlan != nil:
		r = c.changeDialPlan(cmd.DialPlan)
	case cmd.PutProfile != nil:
		r = c.putProfile(cmd.PutProfile)
	case cmd.PutExternal != nil:
		r = c.putExternal(cmd.PutExternal)
	case cmd.RemoveExternal != nil:
		r = c.removeExternal(cmd.RemoveExternal)
	case cmd.ReplaceExternal != nil:
		r = c.replaceExternal(cmd.ReplaceExternal)
	case cmd.PutRemoteServer != nil:
		r = c.putRemoteServer(*cmd.PutRemoteServer)
	case cmd.PutServices != nil:
		r = c.putServices(cmd.PutServices)
	case cmd.SMS != nil:
		r = c.s.sms.change(cmd.SMS)
	case cmd.Rename != nil:
		r = c.rename(cmd.Rename)
	}
	c.checkOwners(cmd)
	c.endSpreads()
	r.Index = c.s.index
	return r
}

func refused(code Code, format string, args ...any) Result {
	return Result{Err: refuse(code, format, args...)}
}

func (c *change) init(i *Init) Result {
	if c.s.clusterID != "" {
		return refused(Exists, "the cluster is already initialised, as %s (%s)", c.s.name, c.s.clusterID)
	}
	c.s.clusterID, c.s.name, c.s.secret = i.ClusterID, i.Name, slices.Clone(i.Secret)
	return Result{N: 1}
}

func (c *change) putNode(n Node) Result {
	key := n.Name
	if old, ok := c.nodes.get(key); ok && old == n {
		return Result{}
	} else if !ok && !c.s.membership.Admits(key) {
		return refused(Conflict, "node %s is not an active member of the cluster", key)
	} else if !ok && c.nodes.n >= maxNodes {
		return refused(Limit, "the cluster has reached its limit of %d nodes", maxNodes)
	}
	if err := c.checkWitness(n); err != nil {
		return Result{Err: err}
	}
	for other := range valuesOf(c.nodes.tree) {
		for _, a := range []netip.Addr{n.Service, n.Service6} {
			if other.Name != n.Name && a.IsValid() && !a.IsLoopback() && (a == other.Service || a == other.Service6) {
				return refused(Conflict, "%s is the service address of node %s", a, other.Name)
			}
		}
	}
	if domain, ok := c.settings.get(DomainSetting); n.Domain != "" && domain != n.Domain {
		if ok {
			return refused(Conflict, "the cluster's SIP domain is %s, not %s", domain, n.Domain)
		}
		if r := c.set(&Set{Name: DomainSetting, Value: n.Domain}); r.Err != nil {
			return r
		}
	}
	c.nodes.put(key, n)
	return Result{N: 1}
}

// putWorker is done once per worker: a worker that comes again, after a
// restart of its process, gets the group that it had.
func (c *change) putWorker(w Worker) Result {
	key := w.ID
	if old, ok := c.workers.get(key); ok {
		if old.Kind != w.Kind || old.Node != w.Node {
			return refused(Conflict, "worker %s exists as %s on node %s", w.ID, old.Kind, old.Node)
		}
		if old.Services == w.Services {
			return Result{Group: old.Group}
		}
		old.Services = w.Services
		c.workers.put(key, old)
		return Result{Group: old.Group, N: 1}
	}
	if n, ok := c.nodes.get(w.Node); !ok {
		return refused(NotFound, "worker %s: node %s is unknown", w.ID, w.Node)
	} else if n.Witness() {
		return refused(Conflict, "worker %s: node %s is a witness", w.ID, w.Node)
	}
	if !c.s.membership.Admits(w.Node) {
		return refused(Conflict, "worker %s: node %s is leaving the cluster", w.ID, w.Node)
	}
	if c.workers.n >= maxWorkers {
		return refused(Limit, "the cluster has reached its limit of %d workers", maxWorkers)
	}
	if c.s.lastGroup == ^GroupID(0) {
		return refused(Limit, "all group ids are used up")
	}
	c.s.lastGroup++
	w.Group, w.Mode, w.ModeBy, w.ModeAt = c.s.lastGroup, "", "", 0
	c.workers.put(key, w)
	c.groups.put(groupKey(w.Group), Group{ID: w.Group, Kind: w.Kind, Home: w.ID, Serving: w.ID, Epoch: 1})
	c.startSpread(w.Kind, w.Group)
	return Result{Group: w.Group, N: 1}
}

func (c *change) removeWorker(r *RemoveWorker) Result {
	id := r.ID
	w, ok := c.workers.get(id)
	if !ok {
		return refused(NotFound, "worker %s is unknown", id)
	}
	if r.NewHome != "" {
		return c.rehome(w, r.NewHome)
	}
	g, ok := c.groups.get(groupKey(w.Group))
	if ok && g.Users > 0 && !(r.Unserved && g.Serving == "") {
		return refused(Conflict, "worker %s still has %s", id, users(g.Users))
	}
	// A node that merely lost the worker from its configuration does not set Unserved.
	if removable := r.Unserved && (g.Serving == "" || w.Mode == Drained); w.Kind.RecordsOnly() && !removable {
		return refused(Conflict, "worker %s may have records: drain it, then remove it with 'bellwether worker remove %s'", id, id)
	}
	for g := range valuesOf(c.groups.tree) {
		if g.ID != w.Group && g.Serving == id {
			return refused(Conflict, "worker %s serves the group of worker %s", id, g.Home)
		}
	}
	if g.Users > 0 {
		assigned := c.assigned(w.Kind)
		for user, of := range entriesOf(assigned.fixed()) {
			if of == g.ID {
				assigned.remove(user)
			}
		}
	}
	for g := range valuesOf(c.groups.fixed()) {
		if g.Partner == id || g.Last == id {
			c.leave(g, id)
		}
	}
	c.workers.remove(id)
	c.groups.remove(groupKey(w.Group))
	return Result{Group: w.Group, N: 1}
}

// leave takes a worker that goes out of a group of another one.
func (c *change) leave(g Group, id string) {
	standby := g.Standby()
	if g.Last == id {
		g.Last = g.Home
	}
	if g.Partner == id {
		g.Partner = ""
	}
	if g.Standby() != standby {
		g.Synced = g.Kind.stateless() && g.Standby() != ""
	}
	c.groups.put(groupKey(g.ID), g)
}

func users(n int) string {
	if n == 1 {
		return "1 user"
	}
	return fmt.Sprintf("%d users", n)
}

func (c *change) assign(a *Assign) Result {
	users := c.assigned(a.Kind)
	now, assigned := users.get(a.User)
	id := a.Hint
	hinted, ok := c.groups.get(groupKey(id))
	ok = ok && hinted.Kind == a.Kind && hinted.Serving != ""
	if assigned && c.keeps(now, hinted, ok) {
		return Result{Group: now}
	}
	if !ok {
		if id, ok = minUser(valuesOf(c.groups.tree), a.Kind, c.drained, nil); !ok {
			return refused(NoWorker, "no %s worker is available for user %s", a.Kind, a.User)
		}
	}
	if assigned {
		c.countUser(now, -1)
	} else if c.assignments[0].n+c.assignments[1].n >= maxAssignments {
		return refused(Limit, "the cluster has reached its limit of %d assignments", maxAssignments)
	}
	users.put(c.own(a.Kind, a.User), id)
	c.countUser(id, 1)
	return Result{Group: id, N: 1}
}

// keeps reports whether a user of a group stays there: somebody serves it, and
// there is no reason to go to another one, if that can be: it is not being
// drained, nor are users moved from it to where there are fewer.
func (c *change) keeps(id GroupID, to Group, able bool) bool {
	g, ok := c.groups.get(groupKey(id))
	switch {
	case !ok || g.Serving == "":
		return false
	case !able || to.ID == id || c.drained(to.Home):
		return true
	}
	_, evens := c.settings.get(RebalanceSetting)
	return !c.drained(g.Home) && !(evens && to.Users < g.Users) && !c.spreads(g, to)
}

func (c *change) drained(worker string) bool {
	w, _ := c.workers.get(worker)
	return w.Mode == Drained
}

func (c *change) unassign(u *Unassign) Result {
	g, ok := c.assigned(u.Kind).get(u.User)
	if !ok || g != u.Group {
		return Result{Group: g}
	}
	if has, _ := c.groups.get(groupKey(g)); u.Epoch != 0 && has.Epoch != u.Epoch {
		return refused(Conflict, "group %d is in epoch %d, not in %d", g, has.Epoch, u.Epoch)
	}
	c.endAssignment(u.Kind, u.User)
	return Result{Group: g, N: 1}
}

func (c *change) endAssignment(k Kind, user string) {
	if g, ok := c.assigned(k).remove(user); ok {
		c.countUser(g, -1)
	}
}

// assigned is the users of a kind.
func (c *change) assigned(k Kind) *table[GroupID] { return &c.assignments[k.place()] }

// own is the name of a user as the subscriber has it, whose memory it shares.
func (c *change) own(k Kind, user string) string {
	name, ok := ownKey(c.identities.tree, user)
	if k == SCSCF {
		name, ok = ownKey(c.subscribers.tree, user)
	}
	if !ok {
		return user
	}
	return name
}

func (c *change) countUser(id GroupID, by int) {
	if g, ok := c.groups.get(groupKey(id)); ok {
		g.Users += by
		c.groups.put(groupKey(id), g)
	}
}

// putSubscribers checks everything before it changes anything. Identities may
// move between subscribers of the same command.
func (c *change) putSubscribers(p *PutSubscribers) Result {
	replaced := make(map[string]bool, len(p.Subscribers))
	owner := make(map[string]string)
	added := 0
	for i := range p.Subscribers {
		sub := &p.Subscribers[i]
		if replaced[sub.IMPI] {
			return refused(Conflict, "subscriber %s is given twice", sub.IMPI)
		}
		replaced[sub.IMPI] = true
		if err := c.checkLocal(sub.IMPI); err != nil && !sub.hasSecrets() {
			return Result{Err: err}
		}
		if _, ok := c.subscribers.get(sub.IMPI); !ok {
			if _, ok := c.profiles.get(sub.IMPI); ok {
				return refused(Conflict, "%s is the private identity of PSIs; choose another IMPI", sub.IMPI)
			}
			added++
		} else if p.New {
			return refused(Exists, "subscriber %s already exists", sub.IMPI)
		}
		for _, id := range sub.Identities {
			if other, ok := owner[id.URI]; ok {
				return refused(Conflict, "identity %s of subscriber %s is also given to subscriber %s", id.URI, sub.IMPI, other)
			}
			if _, ok := c.psis.get(id.URI); ok {
				return refused(Conflict, "identity %s of subscriber %s is a PSI; remove the PSI with 'bellwether ifc remove'", id.URI, sub.IMPI)
			}
			owner[id.URI] = sub.IMPI
		}
	}
	for i := range p.Subscribers {
		for _, id := range p.Subscribers[i].Identities {
			if other, ok := c.identities.get(id.URI); ok && !replaced[other] {
				return refused(Conflict, "identity %s of subscriber %s belongs to subscriber %s", id.URI, p.Subscribers[i].IMPI, other)
			}
		}
	}
	if c.subscribers.n+added > maxStored {
		return refused(Limit, "the cluster cannot have more than %d subscribers", maxStored)
	}
	subs := make([]Subscriber, len(p.Subscribers))
	for i := range p.Subscribers {
		subs[i] = p.Subscribers[i].clone()
		if !p.Restore {
			subs[i].Since, subs[i].Former = c.s.index, 0
		}
		old, ok := c.subscriber(subs[i].IMPI)
		if !ok {
			continue
		}
		subs[i].Since, subs[i].Former, subs[i].Name = old.Since, old.Former, cmp.Or(subs[i].Name, old.Name)
		c.noteReplacement(old, subs[i])
		if subs[i].AKA.sameSIM(old.AKA) && subs[i].AKA.Offset == 0 {
			subs[i].AKA.Offset = old.AKA.Offset
		}
	}
	for i := range subs {
		c.dropSubscriber(subs[i].IMPI)
		c.externals.remove(subs[i].IMPI)
	}
	for i := range subs {
		c.addSubscriber(subs[i])
	}
	return Result{N: len(p.Subscribers)}
}

func (c *change) addSubscriber(sub Subscriber) {
	c.s.schemes[sub.Schemes()]++
	own := c.keep(sub)
	for _, id := range own.Identities {
		c.identities.put(id.URI, own.IMPI)
		c.touch(id.URI)
	}
}

func (c *change) dropSubscriber(impi string) bool {
	old, ok := c.subscriber(impi)
	if ok {
		c.subscribers.remove(impi)
		c.s.schemes[old.Schemes()]--
	}
	for _, id := range old.Identities {
		c.identities.remove(id.URI)
		c.touch(id.URI)
	}
	return ok
}

// removeSubscriber also ends the assignments: nobody is registered any more.
func (c *change) removeSubscriber(impi string) Result {
	sub, ok := c.subscriber(impi)
	if !ok {
		return refused(NotFound, "subscriber %s is unknown", impi)
	}
	c.dropSubscriber(impi)
	c.storeProfile(&Profile{Name: impi})
	c.externals.remove(impi)
	c.endAssignment(SCSCF, impi)
	for _, id := range sub.Identities {
		c.endAssignment(PCSCF, id.URI)
	}
	return Result{N: 1}
}

func (c *change) set(s *Set) Result {
	key := s.Name
	old, ok := c.settings.get(key)
	switch {
	case c.obsolete(key):
		return refused(Conflict, "schema %d has no setting %s", c.s.Schema(), key)
	case s.Value == "":
		if !ok {
			return Result{}
		}
		c.settings.remove(key)
	case old == s.Value:
		return Result{}
	case !ok && c.settings.n >= maxSettings:
		return refused(Limit, "the cluster has reached its limit of %d settings", maxSettings)
	default:
		c.settings.put(key, s.Value)
	}
	return Result{N: 1}
}
