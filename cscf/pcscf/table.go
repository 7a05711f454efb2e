package pcscf

import (
	"iter"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/cscf/encoding/packed"
	"bellwether/cscf/eventrouter/deadline"
	"bellwether/cscf/ipsec"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// maxGone bounds the ended bindings that are kept for their dialogs; beyond it
// the one that ends first goes.
const maxGone = 20000

// table holds the bindings of a group, each as the piece that is stored of it,
// indexed by what requests come with.
type table struct {
	c *CSCF

	overwritten, refused atomic.Uint64
	arrivals             atomic.Uint64 // see order
	ends, keepAlives     *deadline.Table[uint64]
	keepAliveRetries     *deadline.Table[string]
	unanswered           sync.Map // *binding, by the nonce of its last OPTIONS

	mu          sync.RWMutex
	bindings    map[uint64]kept
	names       index[string]  // by the identity that was registered, and by those that may be used
	flows       index[address] // live ones
	gone        []uint64       // in the order in which they end
	detours     map[uint64]sipmsg.Flow
	secondFlows map[uint64]sipmsg.Flow // authenticated connections beside the registered flow, see bind
	keptAlive   map[uint64]bool        // bindings in keepAlives; false for a phone that sends its own
	emergencies map[uint64]time.Time   // see expectCallback
	registered  int                    // users with a live binding
	proxies     map[netip.AddrPort]int // live bindings by the local address of their flow
	removals    removals
	reconnected []uint64           // see noteReconnect
	formerFlows map[address]uint64 // see noteFormerFlow
	stopped     bool
}

// kept is a binding at rest.
type kept struct {
	piece packed.Piece
	order order
	due   deadline.Second // when the table looks at it next
	talks bool            // it had a dialog

	unused bool // the phone is gone, or is known to be registered at another P-CSCF
}

// sameFlow reports whether two flows lead to the same phone. Over UDP that is
// its address, whichever of our addresses it uses.
func sameFlow(a, b sipmsg.Flow) bool {
	if a.Transport.Reliable() {
		return a == b
	}
	return a.Transport == b.Transport && a.Remote == b.Remote && ipsec.IDOf(a) == ipsec.IDOf(b)
}

// direct reports whether a contact is the address that the binding's phone
// registered from. The port of a connection says nothing: it is not the one
// that the phone listens at.
func (b *binding) direct(contact string) bool {
	u, err := sipmsg.ParseURI(contact)
	if err != nil {
		return false
	}
	at, ok := u.HostPort()
	return ok && at.Addr().Unmap() == b.Flow.Remote.Addr() && (b.Flow.Transport.Reliable() || at.Port() == b.Flow.Remote.Port())
}

func newTable(c *CSCF) *table {
	g, _ := c.core.State().Group(c.cfg.Group) // so many are about to be loaded
	t := &table{
		c: c, bindings: make(map[uint64]kept, g.Users), names: newIndex[string](g.Users), flows: newIndex[address](g.Users),
		detours: make(map[uint64]sipmsg.Flow), secondFlows: make(map[uint64]sipmsg.Flow), keptAlive: make(map[uint64]bool),
		proxies: make(map[netip.AddrPort]int), emergencies: make(map[uint64]time.Time),
	}
	t.ends = deadline.New(c.core.After, t.expire)
	t.keepAlives = deadline.New(c.core.After, t.keepAliveDue)
	t.keepAliveRetries = deadline.New(c.core.After, t.retryKeepAlives)
	return t
}

func (t *table) stop() {
	t.mu.Lock()
	t.stopped = true
	t.mu.Unlock()
	t.ends.Stop()
	t.keepAlives.Stop()
	t.keepAliveRetries.Stop()
}

// at returns the binding of that id, live or gone, nil if there is none, with mu
// held.
func (t *table) at(id uint64) *binding {
	k, ok := t.bindings[id]
	if !ok {
		return nil
	}
	b, err := unpack(k.piece)
	if err != nil {
		panic(err) // only what was unpacked or packed before is kept
	}
	return b
}

// binding is at without mu held.
func (t *table) binding(id uint64) *binding {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.at(id)
}

// owned goes through the bindings that an identity registered, live or gone, with
// mu held.
func (t *table) owned(aor string) iter.Seq[*binding] {
	return func(yield func(*binding) bool) {
		for id := range t.names.of(aor) {
			if b := t.at(id); b != nil && b.AOR == aor && !yield(b) {
				return
			}
		}
	}
}

// sender finds whose request came over a flow, and which identity it may
// assert: the first of the claimed ones that belongs to a binding of the flow;
// otherwise, if the flow belongs to one user only, that user's default
// (TS 24.229 §5.2.6.3.3).
func (t *table) sender(flow sipmsg.Flow, claimed []string, now time.Time) (*binding, identity) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, aor := range claimed {
		for id := range t.names.of(aor) {
			b := t.at(id)
			if as, ok := b.asserted(aor); ok && b.live(now) && t.sends(b, flow) {
				return b, as
			}
		}
	}
	var one *binding
	for id := range t.flows.of(addressOf(flow)) {
		b := t.at(id)
		if !b.live(now) || !t.sends(b, flow) {
			continue
		}
		if one != nil && one.AOR != b.AOR {
			return nil, identity{}
		}
		if one == nil || b.Expires.After(one.Expires) {
			one = b
		}
	}
	if one == nil {
		return nil, identity{}
	}
	return one, one.Identities[0]
}

// known reports whether a registered phone uses the flow.
func (t *table) known(flow sipmsg.Flow, now time.Time) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for id := range t.flows.of(addressOf(flow)) {
		if b := t.at(id); b.live(now) && sameFlow(b.Flow, flow) {
			return true
		}
	}
	return false
}

// owner returns the binding whose phone a flow belongs to: that one, or another of
// the same identity; nil if there is none.
func (t *table) owner(flow sipmsg.Flow, b *binding) *binding {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if t.sends(b, flow) {
		return b
	}
	for other := range t.owned(b.AOR) {
		if !other.Gone && t.sends(other, flow) {
			return other
		}
	}
	return nil
}

// behind finds the flow of the phone that a Via names.
func (t *table) behind(via sipmsg.Via) (sipmsg.Flow, bool) {
	transport, ok := sipmsg.ParseTransport(via.Transport)
	if !ok {
		return sipmsg.Flow{}, false
	}
	addr, ok := transaction.ResponseAddr(via)
	if !ok {
		return sipmsg.Flow{}, false
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	for id := range t.flows.of(addressOf(sipmsg.Flow{Transport: transport, Remote: addr})) {
		if b := t.at(id); b.Flow.Remote == addr {
			return b.Flow, true
		}
	}
	for id := range t.flows.of(addressOf(sipmsg.Flow{Transport: sipmsg.UDP, Remote: addr})) {
		if b := t.at(id); b.Flow.Protected() {
			return b.Flow, true
		}
	}
	if b := t.at(t.formerFlows[addressOf(sipmsg.Flow{Transport: transport, Remote: addr})]); b != nil {
		return b.Flow, true
	}
	return sipmsg.Flow{}, false
}

// talks notes that a binding has a dialog, which may outlive it.
func (t *table) talks(id uint64) {
	t.mu.RLock()
	k, ok := t.bindings[id]
	t.mu.RUnlock()
	if !ok || k.talks {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if k, ok := t.bindings[id]; ok {
		k.talks = true
		t.bindings[id] = k
	}
}

// reach is the flow that leads to a binding's phone.
func (t *table) reach(b *binding) sipmsg.Flow {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if to, ok := t.detours[b.ID]; ok && b.is(t.at(b.ID)) {
		return to
	}
	if b.mixesTransports() {
		return mixingTransports(b.Flow)
	}
	return b.Flow
}

// latest is what a binding is by now, since its phone may have registered anew.
func (t *table) latest(b *binding) *binding {
	if now := t.binding(b.ID); now != nil {
		return now
	}
	return b
}

// detour makes a flow lead to a binding's phone in place of its own, whose
// connection is gone; its own flow ends that.
func (t *table) detour(b *binding, to sipmsg.Flow) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case !b.is(t.at(b.ID)): // replaced meanwhile
	case to == b.Flow:
		delete(t.detours, b.ID)
	default:
		t.detours[b.ID] = to
	}
}

// sibling is another flow to the phone of a binding, the newest that is over
// none of the flows tried. What was for TLS never goes in the clear.
func (t *table) sibling(b *binding, tried []sipmsg.Flow, now time.Time) (next *binding) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if b.Phone == 0 {
		return nil
	}
	for other := range t.owned(b.AOR) {
		if other.Phone != b.Phone || !other.live(now) || slices.Contains(tried, other.Flow) ||
			b.Flow.Transport.Secure() && !other.Flow.Transport.Secure() {
			continue
		}
		if next == nil || other.Since.After(next.Since) {
			next = other
		}
	}
	return next
}

// add puts the binding of a piece into the table, with mu held. had is what the
// table had of it before, if anything.
func (t *table) add(piece packed.Piece, had kept) {
	b, _ := unpack(piece) // so the keys of the indexes share its memory
	t.place(b, piece, had)
}

func (t *table) place(b *binding, piece packed.Piece, had kept) {
	if !b.Gone && !t.holds(b.AOR) {
		t.registered++
	}
	for _, name := range b.names() {
		t.names.add(name, b.ID)
	}
	if b.Gone {
		t.gone = append(t.gone, b.ID)
	} else {
		t.proxies[b.Flow.Local]++
		t.flows.add(addressOf(b.Flow), b.ID)
	}
	t.bindings[b.ID] = kept{piece: piece, order: had.order, due: t.arm(b, had.due), talks: had.talks || b.Gone, unused: b.Gone}
	t.scheduleKeepAlive(b)
}

// drop takes a binding out of the table, with mu held. It returns what the table
// had of it, and whether its flow was the last use of it.
func (t *table) drop(b *binding) (was kept, unbind bool) {
	was = t.bindings[b.ID]
	delete(t.bindings, b.ID)
	delete(t.detours, b.ID)
	delete(t.secondFlows, b.ID)
	for _, name := range b.names() {
		t.names.remove(name, b.ID)
	}
	if b.Gone {
		t.gone = without(t.gone, b.ID)
		return was, false
	}
	if !t.holds(b.AOR) {
		t.registered--
	}
	if t.proxies[b.Flow.Local]--; t.proxies[b.Flow.Local] == 0 {
		delete(t.proxies, b.Flow.Local)
	}
	t.flows.remove(addressOf(b.Flow), b.ID)
	for id := range t.flows.of(addressOf(b.Flow)) {
		if t.at(id).Flow == b.Flow {
			return was, false
		}
	}
	return was, true
}

// arm makes sure that the table looks at a binding when it ends, and returns when
// it does next. Where that is earlier it sees then.
func (t *table) arm(b *binding, next deadline.Second) deadline.Second {
	due := deadline.Of(b.Expires)
	if next != 0 && next <= due {
		return next
	}
	t.ends.Note(due, b.ID)
	return due
}

// figures counts.
func (t *table) figures() Figures {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return Figures{
		Users: t.registered, Bindings: len(t.bindings) - len(t.gone),
		Overwritten: t.overwritten.Load(), Refused: t.refused.Load(),
	}
}

// Figures counts what the P-CSCF holds.
func (c *CSCF) Figures() Figures {
	f := c.table.figures()
	f.Lost, f.LostAt = c.users.Lost()
	return f
}

// Binding is a registered phone, for people.
type Binding struct {
	AOR          string
	Contacts     []string
	Flow         sipmsg.Flow
	ServiceRoute []string
	Identities   []string // default first
	Expires      time.Time
}

// Bindings lists the phones of a public identity, given in canonical form;
// also those that registered another identity of the same set.
func (c *CSCF) Bindings(aor string) []Binding {
	t, now := c.table, time.Now()
	t.mu.RLock()
	defer t.mu.RUnlock()
	var out []Binding
	for id := range t.names.of(aor) {
		if b := t.at(id); b.live(now) {
			out = append(out, b.public())
		}
	}
	return out
}

// Users lists the public identities that have a binding, in order.
func (c *CSCF) Users() []string {
	t, now := c.table, time.Now()
	t.mu.RLock()
	defer t.mu.RUnlock()
	users := map[string]bool{}
	for id := range t.bindings {
		if b := t.at(id); b.live(now) {
			users[b.AOR] = true
		}
	}
	return slices.Sorted(maps.Keys(users))
}

func (b *binding) public() Binding {
	p := Binding{
		AOR: b.AOR, Contacts: slices.Clone(b.Contacts), Flow: b.Flow,
		ServiceRoute: slices.Clone(b.ServiceRoute), Expires: b.Expires,
	}
	for _, as := range b.Identities {
		p.Identities = append(p.Identities, as.URI)
	}
	return p
}

func clones(in []string) []string {
	out := make([]string, len(in))
	for i, s := range in {
		out[i] = strings.Clone(s)
	}
	return out
}
