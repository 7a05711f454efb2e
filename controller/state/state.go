package state

import (
	"encoding/binary"
	"fmt"
	"iter"
	"log/slog"
	"net/netip"
	"slices"
)

// State is one immutable version of the cluster state. All methods may be
// called from any goroutine, without locks. Iterators go in key order.
type State struct {
	index     uint64
	trace     uint64 // of the batches that led here: see Position
	schema    int    // 0: MinVersion
	clusterID string
	name      string
	secret    Secret
	lastGroup GroupID
	schemes   [allSchemes + 1]int // subscribers by what they can be authenticated with

	membership Membership
	dial       dialPlan
	incidents  []Incident
	sms        smsStore

	settings    tree[string]
	nodes       tree[Node]
	workers     tree[Worker]
	groups      tree[Group]      // by big-endian id
	assignments [2]tree[GroupID] // of the P- and of the S-CSCFs, by user
	subscribers tree[kept]
	identities  tree[string] // AOR to IMPI
	bans        tree[Ban]    // by banKey
	holders     tree[string] // node to the node that holds its service addresses, if moved
	audit       tree[AuditEntry]
	acks        tree[AckAlarm]

	profiles, shared tree[*Profile] // by name
	psis             tree[*Profile] // by distinct PSI
	wildcards        tree[wildcard]
	profileBytes     int            // of all XML
	servers          tree[int]      // the number of criteria, by ServerHost
	peers            []netip.Prefix // see derivePeers

	externals     tree[external]      // by IMPI
	remoteServers tree[*RemoteServer] // by IMPI

	services tree[UserServices] // by identity
	vacated  tree[struct{}]     // the identities whose services are Vacated

	// Results of recent requests, in two generations: when recent is full it
	// becomes older, so at least the last maxRequests are remembered.
	recent, older tree[Result]
}

// New returns the empty state, index 0.
func New() *State { return new(State) }

// Index is the log index of the last batch applied.
func (s *State) Index() uint64 { return s.index }

// Position names one state of one history: copies at the same position are equal.
// That of a state to which something was applied other than by ApplyBatch is none.
type Position struct {
	Index uint64 `cbor:"x"`
	Trace uint64 `cbor:"t"` // a sum of all batches up to Index, in their order
}

// Position is where s is in its history.
func (s *State) Position() Position { return Position{s.index, s.trace} }

// ClusterID is "" until Init was applied.
func (s *State) ClusterID() string { return s.clusterID }

// Name is the cluster's name.
func (s *State) Name() string { return s.name }

// Secret returns a copy of the cluster's 32-byte secret, nil before Init.
func (s *State) Secret() []byte { return slices.Clone([]byte(s.secret)) }

// SameSubscribers reports, in constant time, that no subscriber has changed between two
// states. It may be false although none has.
func (s *State) SameSubscribers(other *State) bool {
	return s.subscribers.root == other.subscribers.root
}

// String describes the state without its content.
func (s *State) String() string {
	return fmt.Sprintf("{cluster %s index %d nodes %d workers %d subscribers %d}",
		s.clusterID, s.index, s.nodes.n, s.workers.n, s.subscribers.n)
}

// GoString is String.
func (s *State) GoString() string { return s.String() }

// LogValue is String.
func (s *State) LogValue() slog.Value { return slog.StringValue(s.String()) }

// Setting returns the value of a setting.
func (s *State) Setting(name string) (string, bool) { return valueAt(s.settings, name) }

// Settings goes through all settings.
func (s *State) Settings() iter.Seq2[string, string] {
	return entriesOf(s.settings)
}

// Nodes goes through all nodes by name.
func (s *State) Nodes() iter.Seq[Node] { return valuesOf(s.nodes) }

// Node returns the node of that name.
func (s *State) Node(name string) (Node, bool) { return valueAt(s.nodes, name) }

// Workers goes through all workers by id.
func (s *State) Workers() iter.Seq[Worker] { return valuesOf(s.workers) }

// Worker returns the worker of that id.
func (s *State) Worker(id string) (Worker, bool) { return valueAt(s.workers, id) }

// Groups goes through all groups by id.
func (s *State) Groups() iter.Seq[Group] { return valuesOf(s.groups) }

// Group returns the group of that id.
func (s *State) Group(id GroupID) (Group, bool) {
	// Every hop asks several times. Ids count from 1, and groups are seldom removed.
	if n, i := s.groups.root, int(id)-1; n != nil && i >= 0 && i < len(n.values) && n.values[i].ID == id {
		return n.values[i], true
	}
	return valueAt(s.groups, groupKey(id))
}

// Assignment returns the group that user is assigned to, unless nobody serves
// that group: the user then has to be assigned anew. At the P-CSCF a user is a
// canonical AOR, at the S-CSCF an IMPI.
func (s *State) Assignment(k Kind, user string) (GroupID, bool) {
	g, ok := valueAt(s.assigned(k), user)
	if !ok || !s.Served(g) {
		return 0, false
	}
	return g, true
}

// Assignments goes through the users of a kind and their groups.
func (s *State) Assignments(k Kind) iter.Seq2[string, GroupID] {
	return entriesOf(s.assigned(k))
}

// Subscriber returns the subscriber with that private identity.
func (s *State) Subscriber(impi string) (Subscriber, bool) { return s.subscriber(impi, true) }

// Subscription is Subscriber without the secrets, which takes less time.
func (s *State) Subscription(impi string) (Subscriber, bool) { return s.subscriber(impi, false) }

func (s *State) subscriber(impi string, secrets bool) (sub Subscriber, ok bool) {
	k, ok := valueAt(s.subscribers, impi)
	if ok {
		sub = k.subscriber(secrets)
	}
	return sub, ok
}

// SubscriberByIdentity returns the subscriber that has a public identity,
// given in canonical form.
func (s *State) SubscriberByIdentity(aor string) (Subscriber, bool) {
	return s.owner(aor, true)
}

// SubscriptionByIdentity is SubscriberByIdentity without the secrets, which takes
// less time.
func (s *State) SubscriptionByIdentity(aor string) (Subscriber, bool) { return s.owner(aor, false) }

func (s *State) owner(aor string, secrets bool) (Subscriber, bool) {
	impi, ok := valueAt(s.identities, aor)
	if !ok {
		return Subscriber{}, false
	}
	return s.subscriber(impi, secrets)
}

// Subscribers goes through all subscribers by IMPI.
func (s *State) Subscribers() iter.Seq[Subscriber] {
	return func(yield func(Subscriber) bool) {
		for _, sub := range subscribers(entriesOf(s.subscribers)) {
			if !yield(sub) {
				return
			}
		}
	}
}

// SubscriberCount is the number of subscribers.
func (s *State) SubscriberCount() int { return s.subscribers.n }

// With is the number of subscribers who have secrets for exactly these schemes.
func (s *State) With(set Schemes) int { return s.schemes[set] }

// ServiceAddr is the public address of a group: its home node's service
// address and the entry port of the group's kind. Where the node has two, it is
// the first.
func (s *State) ServiceAddr(g GroupID) (netip.AddrPort, bool) {
	n, port, ok := s.home(g)
	return netip.AddrPortFrom(n.Service, port), ok
}

// ServiceAddrFor is the public address of a group that a remote host can
// reach: the one of its address family if the home node has one, else the first.
func (s *State) ServiceAddrFor(g GroupID, remote netip.Addr) (netip.AddrPort, bool) {
	n, port, ok := s.home(g)
	addr := n.Service
	if remote.Unmap().Is6() && n.Service6.IsValid() {
		addr = n.Service6
	}
	return netip.AddrPortFrom(addr, port), ok
}

// home is the home node of a group and its entry port for the group's kind.
func (s *State) home(g GroupID) (Node, uint16, bool) {
	group, ok := s.Group(g)
	if !ok {
		return Node{}, 0, false
	}
	w, ok := s.Worker(group.Home)
	if !ok {
		return Node{}, 0, false
	}
	n, ok := s.Node(w.Node)
	if ok && !n.Service.IsValid() {
		n, ok = s.standIn(n.Name)
	}
	port := n.Port(group.Kind)
	return n, port, ok && port != 0
}

func groupKey(id GroupID) string { return string(binary.BigEndian.AppendUint32(nil, id)) }

// place is where a kind that is Assigned has its users among the assignments.
func (k Kind) place() int {
	if k == PCSCF {
		return 0
	}
	return 1
}

// assigned is the users of a kind.
func (s *State) assigned(k Kind) tree[GroupID] {
	if !k.Is(Assigned) {
		return tree[GroupID]{}
	}
	return s.assignments[k.place()]
}
