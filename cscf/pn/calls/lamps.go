package calls

import (
	"context"
	"errors"
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/service/notifier"
	"bellwether/cscf/service/registration"
	"bellwether/ha"
	"bellwether/ha/chord"
)

// A phone's own PN is its notifier of presence and busy lamps, and keeps what it publishes. The PNs
// poll each other as the S-CSCF groups of a cluster do, and each reports its own phones. So a call
// writes nothing into the ring, and what a PN that is down has reported is forgotten.

const (
	lampsService = "lamps"
)

func (cs *Calls) loadLamps() {
	cfg := cs.cfg.Notifier
	cfg.Mailboxes = ownPhones{cs}
	cfg.Group, cfg.Store, cfg.Users = peers.GroupOf(cs.self), lampStore{cs.cfg.Store}, ownPhones{cs}
	cfg.State, cfg.Groups, cfg.Query, cfg.QueryTimeout = func() *state.State { return noCluster }, cs.polledPNs, cs.pollPN, peers.AskAllTimeout
	cs.Lamps = notifier.New(cfg)
	cs.cfg.Store.Range(halvesGroup, func(r ha.Record) bool {
		if err := cs.Lamps.Load(r); err != nil {
			cs.cfg.Log.Error("read a subscription or a publication", "err", err)
		}
		return true
	})
	peers.HandleAll(cs.peers, lampsService, func(query []byte) ([]byte, error) { return cs.Lamps.Queries().Respond(cs.ctx, query) })
}

func (cs *Calls) startLamps() {
	cs.dir.WatchShared(func(key string) { cs.Lamps.Changed(key) })
	cs.Lamps.Start()
	cs.wg.Go(func() {
		<-cs.ctx.Done()
		cs.Lamps.Stop()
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

func (cs *Calls) polledPNs() (groups []state.GroupID) {
	up, _ := cs.peers.All()
	for _, pn := range up {
		groups = append(groups, peers.GroupOf(pn))
	}
	return groups
}

func (cs *Calls) pollPN(ctx context.Context, g state.GroupID, query []byte) ([]byte, error) {
	up, _ := cs.peers.All()
	i := slices.IndexFunc(up, func(pn chord.Peer) bool { return peers.GroupOf(pn) == g })
	if i < 0 {
		return nil, errors.New("the PN is down")
	}
	return peers.AskOne[[]byte](ctx, cs.peers, up[i], lampsService, query)
}

func (cs *Calls) addLamp(h *Half) {
	if h.User != "" {
		cs.halves.byUser[h.User] = append(cs.halves.byUser[h.User], h)
		cs.lampChanged(h)
	}
}

func (cs *Calls) removeLamp(h *Half) {
	byUser := cs.halves.byUser
	if byUser[h.User] = slices.DeleteFunc(byUser[h.User], func(other *Half) bool { return other == h }); len(byUser[h.User]) == 0 {
		delete(byUser, h.User)
	}
	cs.lampChanged(h)
}

func (cs *Calls) lampChanged(h *Half) { cs.Lamps.Changed(h.User) }

// ownPhones implements notifier.Users for the phones of a PN, and notifier.Mailboxes for none.
type ownPhones struct{ calls *Calls }

func (ownPhones) IMPI(aor string) string          { return aor }
func (ownPhones) Mailbox(string) notifier.Mailbox { return notifier.Mailbox{} }
func (ownPhones) Phones(string) []notifier.Phone  { return nil }

func (o ownPhones) Registration(aor string) (reg notifier.Registration) {
	for _, c := range registration.Normal(o.calls.dir.KnownAccount(aor).Contacts) {
		if o.calls.HoldsFlow(c) {
			reg.Contacts = append(reg.Contacts, notifier.Contact{Since: c.Since.Round(time.Second)})
		}
	}
	return reg
}

// Dialogs is called only for a poll, which holds no lock.
func (o ownPhones) Dialogs(aor, _ string) (all []notifier.Dialog) {
	o.calls.sipMu.Lock()
	defer o.calls.sipMu.Unlock()
	st := o.calls.dir.State()
	for _, h := range o.calls.halves.byUser[aor] {
		if !h.gone() {
			all = append(all, notifier.Lamp(st, h.ID, h.Side == CalleeSide, h.State == confirmed, h.Remote, st.NameOf(aor)))
		}
	}
	return all
}

// MayWatch is false for a subscriber who is known to be removed. Each refresh is authenticated anyway.
func (o ownPhones) MayWatch(w notifier.Watcher, _ notifier.Topic) bool {
	return o.calls.dir.KnownAccount(w.IMPI).Password != nil || !o.calls.peers.Ring.Copy(w.IMPI).Kept
}

func (cs *Calls) HoldsFlow(c registration.Contact) bool {
	return flowtoken.Read(c.Path[0]).PN == cs.self
}

// noCluster is the state of the notifier, whose groups are the PNs.
var noCluster = state.New()
