package state

import "fmt"

// builder makes a state from a snapshot's records and refuses what a State
// could never hold, so that a decoded state is as good as an applied one.
type builder struct {
	c       *change
	older   table[Result]
	records int
	counted map[GroupID]int // users seen per group
	ids     []Identity      // memory for those of the next subscriber
	decoded []decodedRecord // memory for addAll
	done    bool
}

func newBuilder() *builder {
	return &builder{c: newChange(New()), older: open(tree[Result]{}), counted: make(map[GroupID]int)}
}

func (b *builder) state() *State { return b.c.commit() }

// add takes the next record.
func (b *builder) add(r record) (err error) {
	if b.done {
		return fmt.Errorf("record %d follows the end", b.records)
	}
	if b.records == 0 && r.Head == nil {
		return fmt.Errorf("the first record is not a head")
	}
	switch {
	case r.Head != nil:
		err = b.head(r.Head)
	case r.Setting != nil:
		if err = r.Setting.validate(); err == nil {
			b.c.settings.put(r.Setting.Name, r.Setting.Value)
		}
	case r.Membership != nil:
		err = b.membership(*r.Membership)
	case r.Node != nil:
		if err = r.Node.validate(); err == nil {
			b.c.nodes.put(r.Node.Name, *r.Node)
		}
	case r.Worker != nil:
		err = b.worker(*r.Worker)
	case r.Group != nil:
		err = b.group(*r.Group)
	case r.kept != "":
		err = b.subscriber(r.kept)
	case r.Subscriber != nil:
		if err = r.Subscriber.Validate(); err == nil {
			err = b.subscriber(keep(*r.Subscriber))
		}
	case r.Profile != nil:
		err = b.profile(r.Profile)
	case r.External != nil:
		err = b.external(r.External)
	case r.Remote != nil:
		err = b.remoteServer(r.Remote)
	case r.Services != nil:
		err = b.services(r.Services)
	case r.DialPlan != nil:
		err = b.dialPlan(r.DialPlan)
	case r.Ban != nil:
		if err = r.Ban.validate(); err == nil {
			b.c.bans.put(banKey(r.Ban.Prefix), *r.Ban)
		}
	case r.Address != nil:
		err = b.address(r.Address)
	case r.Audit != nil:
		err = b.audit(*r.Audit)
	case r.Incident != nil:
		err = b.incident(*r.Incident)
	case r.SMS != nil:
		err = b.sms(r.SMS)
	case r.Ack != nil:
		if err = r.Ack.validate(); err == nil {
			b.c.acks.put(r.Ack.Key, *r.Ack)
		}
	case r.Assignments != nil:
		err = b.assignments(r.Assignments)
	case r.Requests != nil:
		b.requests(r.Requests)
	case r.End != nil:
		err = b.end(r.End)
	default:
		err = fmt.Errorf("record %d is of an unknown sort", b.records)
	}
	b.records++
	return err
}

func (b *builder) head(h *head) error {
	if b.records != 0 {
		return fmt.Errorf("record %d is a second head", b.records)
	}
	if h.Version < 1 || h.Version > Version {
		return fmt.Errorf("snapshot version %d is not supported, only up to %d", h.Version, Version)
	}
	if h.ClusterID != "" {
		if err := (&Init{h.ClusterID, h.Name, h.Secret}).validate(); err != nil {
			return err
		}
	}
	s := &b.c.s
	s.raiseSchema(h.Version)
	s.index, s.trace, s.clusterID, s.name, s.secret, s.lastGroup = h.Index, h.Trace, h.ClusterID, h.Name, h.Secret, h.LastGroup
	return nil
}

func (b *builder) worker(w Worker) error {
	if err := w.validate(); err != nil {
		return err
	}
	if _, ok := b.c.nodes.get(w.Node); !ok {
		return fmt.Errorf("worker %s is on unknown node %s", w.ID, w.Node)
	}
	b.c.workers.put(w.ID, w)
	return nil
}

func (b *builder) group(g Group) error {
	home, ok := b.c.workers.get(g.Home)
	if !ok || home.Group != g.ID || home.Kind != g.Kind || g.ID == 0 || g.ID > b.c.s.lastGroup {
		return fmt.Errorf("group %d does not match its home worker %q", g.ID, g.Home)
	}
	if g.Users < 0 {
		return fmt.Errorf("group %d has %d users", g.ID, g.Users)
	}
	for _, id := range []string{g.Serving, g.Partner, g.Last} {
		if w, ok := b.c.workers.get(id); id != "" && (!ok || w.Kind != g.Kind) {
			return fmt.Errorf("group %d names worker %q, which is no %s", g.ID, id, g.Kind)
		}
	}
	b.c.groups.put(groupKey(g.ID), g)
	return nil
}

func (b *builder) address(a *address) error {
	for _, n := range []string{a.Node, a.Holder} {
		if _, ok := b.c.nodes.get(n); !ok {
			return fmt.Errorf("a service address names unknown node %q", n)
		}
	}
	b.c.holders.put(a.Node, a.Holder)
	return nil
}

func (b *builder) audit(e AuditEntry) error {
	_, last := lastEntry(b.c.audit.tree)
	if e.Seq == 0 || last.Seq != 0 && e.Seq != last.Seq+1 || b.c.audit.n >= maxAudit {
		return fmt.Errorf("audit entry %d does not follow %d", e.Seq, last.Seq)
	}
	if err := (&PutAudit{e}).validate(); err != nil {
		return err
	}
	b.c.audit.put(auditKey(e.Seq), e.sharing(last))
	return nil
}

func (b *builder) subscriber(k kept) error {
	sub, parts, _ := k.split(b.ids)
	b.ids = sub.Identities
	if parts&(hasShortMD5|hasShortSHA256) != 0 && b.c.s.Schema() < ShortNameVersion || sub.hasName() && b.c.s.Schema() < HolderVersion {
		return fmt.Errorf("subscriber %s has a field that snapshot version %d lacks", sub.IMPI, b.c.s.Schema())
	}
	if _, ok := b.c.subscribers.add(sub.IMPI, k); !ok {
		return fmt.Errorf("subscriber %s is there twice", sub.IMPI)
	}
	for _, id := range sub.Identities {
		if other, ok := b.c.identities.add(id.URI, sub.IMPI); !ok {
			return fmt.Errorf("identity %s belongs to %s and %s", id.URI, other, sub.IMPI)
		}
	}
	b.c.s.schemes[k.schemes()]++
	return nil
}

func (b *builder) assignments(a *assignments) error {
	own := keyOwner(b.c.identities.tree)
	if a.Kind == SCSCF {
		own = keyOwner(b.c.subscribers.tree)
	}
	for _, u := range a.Users {
		if err := checkAssignment(a.Kind, u.User); err != nil {
			return err
		}
		if g, ok := b.c.groups.get(groupKey(u.Group)); !ok || g.Kind != a.Kind {
			return fmt.Errorf("user %s is assigned to unknown %s group %d", u.User, a.Kind, u.Group)
		}
		if _, ok := b.c.assigned(a.Kind).add(own(u.User), u.Group); !ok {
			return fmt.Errorf("user %s is assigned twice", u.User)
		}
		b.counted[u.Group]++
	}
	return nil
}

func (b *builder) requests(t *requestTable) {
	for _, r := range t.Results {
		if t.Older {
			b.older.put(r.ID, r.Result)
		} else {
			b.c.recent.put(r.ID, r.Result)
		}
	}
}

func (b *builder) end(e *end) error {
	if e.Records != b.records {
		return fmt.Errorf("%d records came of %d", b.records, e.Records)
	}
	for g := range valuesOf(b.c.groups.tree) {
		if b.counted[g.ID] != g.Users {
			return fmt.Errorf("group %d counts %d users but %d are assigned", g.ID, g.Users, b.counted[g.ID])
		}
	}
	if b.c.groups.n != b.c.workers.n {
		return fmt.Errorf("%d workers have %d groups", b.c.workers.n, b.c.groups.n)
	}
	if b.c.acks.n > maxAcks {
		return fmt.Errorf("more than %d alarms are acknowledged", maxAcks)
	}
	if b.c.recent.n > maxRequests || b.older.n > maxRequests {
		return fmt.Errorf("more than %d requests are remembered", maxRequests)
	}
	b.c.s.older = b.older.fixed()
	b.done = true
	return nil
}
