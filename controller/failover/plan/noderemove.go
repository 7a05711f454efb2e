package plan

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/failover"
	"bellwether/controller/failover/membership"
	"bellwether/controller/state"
)

// A removal has two plans. The first marks and drains the node. The second, which the leader
// runs as soon as there is nothing to wait for, deletes the workers and the node.

// drainGrace is how long requests may still be under way to a worker after its drain.
const drainGrace = 2 * time.Second

// nodeSettings are the prefixes of the settings that end in a node's name.
var nodeSettings = []string{failover.ManualSetting, "installed.", "pn.node.", state.WebCallNodeSetting, state.CallRecordsSetting, acceptedSetting, state.RemovalSetting}

func (m *maker) removeMember(name string, force bool) error {
	st := m.v.State
	n, registered := st.Node(name)
	member, ok := m.v.Membership.Member(name)
	if _, revoked := m.v.Membership.Revoked[name]; revoked && !ok && !registered {
		return nil
	}
	if !ok {
		return m.node(name, func(n state.Node) error { return m.removeNode(n, force) })
	}
	m.p.Removal = &api.Removal{Begun: st.Leaving(name), Waiting: []string{}}
	m.p.Basis["the removal"] = map[bool]string{false: "not in progress", true: "in progress"}[st.Leaving(name)]
	if err := cmp.Or(m.checkLeave(name), m.checkRestore(name, force)); err != nil && !st.Leaving(name) {
		return err
	} else if err != nil {
		m.wait("%v", err)
	}
	switch {
	case registered:
		return m.removeRegistered(n, force)
	case member.Status == state.MemberLeaving:
		m.wait("the leader has yet to take %s out of Raft and revoke its certificate", name)
	default:
		m.p.Basis["node "+name] = "not in service"
		m.step(Step{Change: membership.Leave(name)}, "remove node %s, which has never served, and revoke its certificate", name)
	}
	return nil
}

func (m *maker) wait(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(m.p.Removal.Waiting, text) {
		m.p.Removal.Waiting = append(m.p.Removal.Waiting, text)
	}
}

func (m *maker) removeRegistered(n state.Node, force bool) error {
	if n.Witness() {
		return m.removeWitness(n)
	}
	mark, _ := m.v.State.Setting(state.RemovalSetting + n.Name)
	member, _ := m.v.Membership.Member(n.Name)
	forced := force || mark == state.RemovalForced || member.Status == state.MemberLeaving
	if err := m.checkWorkers(n); err != nil {
		return err
	}
	if err := m.evacuateMailboxes(n, force, forced); err != nil {
		return err
	}
	m.warnOfTrunks(m.on(n.Name)...)
	m.waitForWorkers(n, force)
	m.waitForMediaCalls(n, force)
	m.waitForWebhook(n, force)
	m.waitForPhones(n, forced)
	m.waitForCallRecords(n, force, forced)
	for _, err := range []error{m.checkStandbys(force, m.on(n.Name)...), m.checkCAKey(n)} {
		if err != nil {
			m.wait("%v", err)
		}
	}
	m.waitForGuests(n, forced)
	m.acceptLosses(n.Name, force)
	if len(m.p.Removal.Waiting) == 0 {
		m.p.Basis["node "+n.Name] = "empty"
		return m.finishRemoval(n)
	}
	m.p.Basis["node "+n.Name] = "in use"
	switch {
	case force && mark != state.RemovalForced:
		m.set(state.RemovalSetting+n.Name, state.RemovalForced, "let the leader remove "+n.Name+" once its workers are empty, and revoke its certificate")
	case mark == "":
		m.set(state.RemovalSetting+n.Name, state.RemovalGraceful, "let the leader remove "+n.Name+" once it is unused, and revoke its certificate")
	}
	for _, w := range m.on(n.Name) { // the leader switches the groups of a drained worker
		m.moved = append(m.moved, w.Group)
		if err := m.mode(w, state.Drained); err != nil {
			return err
		}
	}
	return nil
}

// checkWorkers refuses a removal that no wait makes safe.
func (m *maker) checkWorkers(n state.Node) error {
	_, mailboxes := m.mailboxes()
	for _, w := range m.on(n.Name) {
		if replaced := w.Kind == state.Voicemail && mailboxes; !replaced && !m.dispensable(w, true) {
			return api.Errorf(api.Conflict, "no other node has a %s worker that is up and in service, and registrations need one", w.Kind).
				Advise("start, add or resume one first")
		}
	}
	return nil
}

func (m *maker) waitForWorkers(n state.Node, force bool) {
	var served []state.GroupID
	inFlight := false
	for _, w := range m.on(n.Name) {
		switch g, _ := m.v.State.Group(w.Group); {
		case g.Serving != "":
			served = append(served, g.ID)
			inFlight = inFlight || m.mayHaveRequests(w)
		case g.MayHaveRecords() && !force:
			m.wait("the group of %s has no service; start the node of %s, or discard its records with --force", w.ID, g.Last)
		}
		for g := range m.v.State.Groups() {
			if g.ID != w.Group && (g.Serving == w.ID || g.Last == w.ID && !force) {
				m.wait("the groups of other nodes must fail over from %s, which needs their standbys up and in sync", n.Name)
			}
		}
	}
	if count := countUsers(m.v.State, served); count > 0 {
		m.wait("%s must re-register, and thereby move to other workers", users(count))
	}
	if count := m.calls(served...); count > 0 {
		m.wait("%s must end", Plural(count, "call"))
	}
	if inFlight && len(m.p.Removal.Waiting) == 0 {
		m.wait("the requests in progress at its workers must end")
	}
	if m.v.Silent > 0 && !force {
		m.wait("%s did not list its calls; start its node, or repeat the command with --force", Plural(m.v.Silent, "worker process"))
	}
}

// mayHaveRequests covers what no list of calls shows, such as a ringing INVITE at an I-CSCF.
func (m *maker) mayHaveRequests(w state.Worker) bool {
	if w.Mode != state.Drained {
		return m.v.Up[w.Node] || w.Kind.RecordsOnly() || m.v.RingingSince != 0
	}
	settled := w.ModeAt + drainGrace.Milliseconds()
	return w.ModeAt <= m.v.At && m.v.At < settled || m.v.RingingSince != 0 && m.v.RingingSince < settled
}

func (m *maker) waitForPhones(n state.Node, forced bool) {
	if !n.Service.IsValid() && m.v.Remaining+m.v.Uncounted == 0 { // it has not started since a renumbering
		return
	}
	phones := m.phonesAt(n)
	m.warn("no node answers at the service address %s afterwards: take it out of DNS and of the settings of phones and peers", n.Service)
	switch {
	case forced && phones > 0:
		m.cutOff = phones
		m.warn("this cuts off %s with %s as proxy, calls included, until each registers through another node", Plural(phones, "phone"), n.Service)
	case forced:
	case phones > 0:
		m.wait("%s must change to a proxy other than %s, or be cut off with --force", Plural(phones, "phone"), n.Service)
	case m.v.Remaining > 0:
		m.wait("%s must re-register, or be cut off with --force", Plural(m.v.Remaining, "phone"))
	case m.v.Uncounted > 0:
		m.wait("%s did not count its phones", Plural(m.v.Uncounted, "P-CSCF"))
	}
}

// phonesAt counts the phones that are registered through the service addresses of n.
func (m *maker) phonesAt(n state.Node) (phones int) {
	shared := false // nodes on one machine can differ by port only
	for o := range m.v.State.Nodes() {
		shared = shared || o.Name != n.Name && o.Service == n.Service
	}
	for at, count := range m.v.Phones {
		if addr := at.Addr().Unmap(); (addr == n.Service || addr == n.Service6) && (!shared || at.Port() == n.P) {
			phones += count
		}
	}
	return phones
}

func (m *maker) finishRemoval(n state.Node) error {
	st := m.v.State
	for held := range st.HeldBy(n.Name) {
		if held.Name == n.Name {
			continue
		}
		to := m.nextHolder(held, n.Name)
		if to == "" {
			return api.Errorf(api.Conflict, "no other node is up to take the service address of node %s", held.Name).Advise("start one first")
		}
		if err := m.checkHolder(n.Name, to); err != nil {
			return err
		}
		m.moveAddress(held, to)
	}
	if member, _ := m.v.Membership.Member(n.Name); member.Status != state.MemberLeaving {
		m.step(Step{Change: membership.Leave(n.Name)}, "keep %s from registering workers again", n.Name)
	}
	for _, w := range m.on(n.Name) {
		if _, ok := st.Setting(WorkerSetting + w.ID); ok {
			m.decide(w.ID, "", "clear the override of worker "+w.ID)
		}
		m.forget(w)
	}
	for _, prefix := range nodeSettings {
		if _, ok := st.Setting(prefix + n.Name); ok {
			m.set(prefix+n.Name, "", "clear the setting "+prefix+n.Name)
		}
	}
	m.step(Step{Command: &state.Command{RemoveNode: &state.RemoveNode{Name: n.Name, Out: true}}}, "remove node %s, and revoke its certificate", n.Name)
	return nil
}

// nextHolder chooses the node for a service address that a leaving node holds: its own node if that is up.
func (m *maker) nextHolder(owner state.Node, leaving string) (to string) {
	for _, n := range slices.AppendSeq([]state.Node{owner}, m.v.State.Nodes()) {
		if n.Name != leaving && n.Fronts() && m.v.Up[n.Name] && (to == "" || m.trouble(n.Name) < m.trouble(to)) {
			to = n.Name
		}
	}
	return to
}

// cancelRemoval is part of a node's resume.
func (m *maker) cancelRemoval(n state.Node) {
	if _, marked := m.v.State.Setting(state.RemovalSetting + n.Name); marked {
		m.set(state.RemovalSetting+n.Name, "", "cancel the removal of "+n.Name)
	}
	if len(m.lossesAcceptedFor(n.Name)) > 0 {
		m.set(acceptedSetting+n.Name, "", "forget what the removal of "+n.Name+" may lose")
	}
	if member, _ := m.v.Membership.Member(n.Name); member.Status == state.MemberLeaving {
		m.step(Step{Change: membership.Activate(n.Name)}, "make %s an active member again", n.Name)
	}
}

// leaving refuses a change that contradicts a node's removal.
func leaving(node string) error {
	return api.Errorf(api.Conflict, "node %s is leaving", node).Advise("cancel that with 'bellwether node resume " + node + "'")
}
