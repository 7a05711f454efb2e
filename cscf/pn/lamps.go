package pn

import (
	"context"
	"errors"
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service/notifier"
	"bellwether/cscf/service/notifier/document"
	"bellwether/cscf/service/registration"
	"bellwether/cscf/sipmsg"
	"bellwether/ha"
	"bellwether/ha/chord"
)

// A phone's own PN is its notifier of presence and busy lamps, and keeps what it publishes. The PNs
// poll each other as the S-CSCF groups of a cluster do, and each reports its own phones. So a call
// writes nothing into the ring, and what a PN that is down has reported is forgotten.

const (
	lampsService = "lamps"
	// watchedTimeout is how long a SUBSCRIBE waits to learn whether the watched user exists.
	watchedTimeout = 2 * time.Second
)

func (p *PN) loadLamps() {
	cfg := p.notifierConfig(ownPhones{p})
	cfg.Group, cfg.Store, cfg.Users = groupOf(p.self), lampStore{p.cfg.Ring.Store}, ownPhones{p}
	cfg.State, cfg.Groups, cfg.Query, cfg.QueryTimeout = func() *state.State { return noCluster }, p.polledPNs, p.pollPN, askAllTimeout
	p.lamps = notifier.New(cfg)
	p.cfg.Ring.Store.Range(halvesGroup, func(r ha.Record) bool {
		if err := p.lamps.Load(r); err != nil {
			p.cfg.Log.Error("read a subscription or a publication", "err", err)
		}
		return true
	})
	handleAll(p, lampsService, func(query []byte) ([]byte, error) { return p.lamps.Queries().Respond(p.ctx, query) })
}

func (p *PN) startLamps() {
	p.WatchShared(func(key string) { p.lamps.Changed(key) })
	p.lamps.Start()
	p.wg.Go(func() {
		<-p.ctx.Done()
		p.lamps.Stop()
	})
}

// lampStore keeps the notifier's records in halvesGroup, whatever its own group is.
type lampStore struct{ ha.Store }

func (s lampStore) Share(_ uint32, key string, value []byte, expires time.Time, durable func(error)) {
	s.Store.Share(halvesGroup, key, value, expires, durable)
}

func (s lampStore) Delete(_ uint32, key string, durable func(error)) {
	s.Store.Delete(halvesGroup, key, durable)
}

func (p *PN) polledPNs() (groups []state.GroupID) {
	up, _ := p.everyPN()
	for _, pn := range up {
		groups = append(groups, groupOf(pn))
	}
	return groups
}

func (p *PN) pollPN(ctx context.Context, g state.GroupID, query []byte) ([]byte, error) {
	up, _ := p.everyPN()
	i := slices.IndexFunc(up, func(pn chord.Peer) bool { return groupOf(pn) == g })
	if i < 0 {
		return nil, errors.New("the PN is down")
	}
	return askOne[[]byte](ctx, p, up[i], lampsService, query)
}

// watch answers an authenticated request for presence or a busy lamp, and reports whether m is one.
func (p *PN) watch(j *job, m *sipmsg.Message, a account) bool {
	event := notifier.EventOf(m)
	if event != notifier.PresenceEvent && event != notifier.DialogEvent {
		return false
	}
	watched := p.identity(m.RequestURI())
	offer := offerTo(watched, event, top(m, sipmsg.RecordRoute))
	switch offer.Watcher.IMPI = a.aor; {
	case m.Method() == "SUBSCRIBE" && m.ToTag() != "":
		p.lamps.Reroute(m, offer)
		p.lamps.Refresh(j.r, func(w notifier.Watcher) bool { return w == offer.Watcher })
	case len(a.contacts) == 0, m.Method() == "PUBLISH" && watched != a.aor:
		p.refuse(j, 403)
	case m.Method() == "PUBLISH":
		p.lamps.Publish(j.r, a.aor)
	case watched == "":
		p.refuse(j, 404)
	case p.knownAccount(watched).password != nil:
		p.lamps.Subscribe(j.r, offer)
	default:
		p.wg.Go(func() {
			if p.isNoSubscriber(watched) {
				p.post(func() { p.refuse(j, 404) })
			} else {
				p.post(func() { p.lamps.Subscribe(j.r, offer) })
			}
		})
	}
	return true
}

// knownAccount returns what this PN has of a user, as the owner or in a copy.
func (p *PN) knownAccount(aor string) account {
	records, err := p.get(aor)
	if err != nil {
		records, _ = p.copyOf(aor)
	}
	return readAccount(aor, records)
}

// isNoSubscriber is false while the ring cannot tell: the user may be in a branch that is cut off.
func (p *PN) isNoSubscriber(aor string) bool {
	ctx, cancel := context.WithTimeout(p.ctx, watchedTimeout)
	defer cancel()
	records, err := p.Get(ctx, aor)
	return err == nil && readAccount(aor, records).password == nil && p.ring.Complete()
}

func (p *PN) addLamp(h *half) {
	if h.User != "" {
		p.halves.byUser[h.User] = append(p.halves.byUser[h.User], h)
		p.lampChanged(h)
	}
}

func (p *PN) removeLamp(h *half) {
	byUser := p.halves.byUser
	if byUser[h.User] = slices.DeleteFunc(byUser[h.User], func(other *half) bool { return other == h }); len(byUser[h.User]) == 0 {
		delete(byUser, h.User)
	}
	p.lampChanged(h)
}

func (p *PN) lampChanged(h *half) { p.lamps.Changed(h.User) }

// ownPhones implements notifier.Users for the phones of a PN, and notifier.Mailboxes for none.
type ownPhones struct{ pn *PN }

func (ownPhones) IMPI(aor string) string          { return aor }
func (ownPhones) Mailbox(string) notifier.Mailbox { return notifier.Mailbox{} }
func (ownPhones) Phones(string) []notifier.Phone  { return nil }

func (o ownPhones) Registration(aor string) (reg notifier.Registration) {
	for _, c := range registration.Normal(o.pn.knownAccount(aor).contacts) {
		if o.pn.holdsFlow(c) {
			reg.Contacts = append(reg.Contacts, notifier.Contact{Since: c.Since.Round(time.Second)})
		}
	}
	return reg
}

// Dialogs is called only for a poll, which holds no lock.
func (o ownPhones) Dialogs(aor, _ string) (all []notifier.Dialog) {
	o.pn.sipMu.Lock()
	defer o.pn.sipMu.Unlock()
	for _, h := range o.pn.halves.byUser[aor] {
		d := notifier.Dialog{ID: h.ID, State: document.Early, Recipient: h.Side == calleeSide, Remote: h.remote}
		if h.State == confirmed {
			d.State, d.Remote = document.Confirmed, ""
		}
		if st := o.pn.state(); d.Remote != "" {
			d.LocalName, d.RemoteName = st.NameOf(aor), st.NameOf(d.Remote)
		}
		if !h.gone() {
			all = append(all, d)
		}
	}
	return all
}

// MayWatch is false for a subscriber who is known to be removed. Each refresh is authenticated anyway.
func (o ownPhones) MayWatch(w notifier.Watcher, _ notifier.Topic) bool {
	return o.pn.knownAccount(w.IMPI).password != nil || !o.pn.ring.Copy(w.IMPI).Kept
}
