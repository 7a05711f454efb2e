package ibcf

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/role"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/emergency"
	"bellwether/cscf/sipmsg"
	"bellwether/ha"
)

// A trunk's call to a number that an emergency call has shown is taken for a PSAP callback (RFC 7090).
// It rings the phones that called before it takes the number's routes. Only our own record of the
// emergency call makes it one, since anybody can write the header.

const (
	callbackPrefix   = "trunk-callback/"
	callbackRingTime = 30 * time.Second

	maxCallbacks      = 256  // the oldest one makes room
	maxCallbackPhones = 16   // that ring together
	maxCallbackPBXs   = 2    // extensions behind a trunk, which ring in turn
	maxContact        = 256  // bytes
	maxCallbackRoute  = 1024 // bytes

	// minDID is the fewest final digits by which a provider names a number.
	minDID = 4

	psapCallback = "psap-callback" // a value of Priority
)

// callbacks are the emergency callers who can be called back, by callbackKey.
type callbacks struct {
	mu  sync.Mutex
	all map[string]trunkstatus.Callback
	// ended has, by number, when the callbacks would have expired that an operator has ended.
	ended map[string]time.Time
}

func callbackKey(cb trunkstatus.Callback) string { return callbackPrefix + hash(cb.Key()) }

func (c *callbacks) load(r ha.Record) {
	var cb trunkstatus.Callback
	if json.Unmarshal(r.Value, &cb) == nil {
		cb.Until = role.StepSince(r, cb.Until).Shift(cb.Until)
		c.all[r.Key] = cb
	}
}

// open returns those that have not expired, the newest first.
func (c *callbacks) open(now time.Time) []trunkstatus.Callback {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.all) == 0 {
		return nil
	}
	maps.DeleteFunc(c.all, func(_ string, cb trunkstatus.Callback) bool { return !now.Before(cb.Until) })
	return trunkstatus.SortCallbacks(slices.Collect(maps.Values(c.all)))
}

// PutCallback takes one that a PN shares, unless the order to end it has overtaken it.
func (b *IBCF) PutCallback(cb trunkstatus.Callback) {
	b.callbacks.mu.Lock()
	defer b.callbacks.mu.Unlock()
	if cb.Until.After(b.callbacks.ended[cb.Number]) {
		b.storeCallback(cb)
	}
}

// storeCallback stores one, unless another of that caller and number lasts as long. callbacks.mu is held.
func (b *IBCF) storeCallback(cb trunkstatus.Callback) {
	c, key := &b.callbacks, callbackKey(cb)
	if !cb.Until.After(c.all[key].Until) {
		return
	}
	c.all[key] = cb
	value, _ := json.Marshal(cb) // its types always encode
	b.env.Store.Put(b.env.Group.ID, key, value, cb.Until, nil)
	if len(c.all) > maxCallbacks {
		oldest := slices.MinFunc(slices.Collect(maps.Keys(c.all)), func(x, y string) int { return c.all[x].Until.Compare(c.all[y].Until) })
		delete(c.all, oldest)
		b.env.Store.Delete(b.env.Group.ID, oldest, nil)
	}
}

// endCallbacks removes those of some numbers.
func (b *IBCF) endCallbacks(numbers []string) {
	c, now := &b.callbacks, time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.ended, func(_ string, until time.Time) bool { return until.Before(now) })
	for _, number := range numbers {
		c.ended[number] = now.Add(trunkstatus.CallbackPeriod)
	}
	for key, cb := range c.all {
		if slices.Contains(numbers, cb.Number) {
			delete(c.all, key)
			b.env.Store.Delete(b.env.Group.ID, key, nil)
		}
	}
}

// openCallback begins the period of a callback anew, at every PN of a ring.
func (b *IBCF) openCallback(cb trunkstatus.Callback) {
	cb.Until = time.Now().Add(trunkstatus.CallbackPeriod)
	b.callbacks.mu.Lock()
	b.storeCallback(cb)
	b.callbacks.mu.Unlock()
	if site := b.cfg.Site; site != nil {
		site.ShareCallback(cb)
	}
}

// expectCallback notes the caller of the emergency call m, which an attempt is about to show to a trunk.
// Without a caller id the provider shows that of the account.
func (b *IBCF) expectCallback(c *call, t *state.Trunk, a attempt, m *sipmsg.Message) {
	in, shown := c.caller(), cmp.Or(a.CallerID, t.User)
	if shown == "" || in.Party == (party{}) {
		return
	}
	cb := trunkstatus.Callback{Number: dialplan.FromTrunk(b.env.State(), t, shown), Trunk: t.Name, User: in.Party.Identity, PBX: in.Party.Trunk}
	switch calling := userOf(firstAddress(m, sipmsg.PAssertedIdentity).URI); {
	case cb.PBX != "" && anonymous(m):
		cb.User = cb.Number
	case cb.PBX != "":
		cb.User = strings.Clone(calling)
	case len(in.Target) <= maxContact:
		cb.Holder = b.env.State().HolderOf(cb.User)
		cb.Contact = in.Target
		cb.Route = callbackRoute(in.Routes)
	}
	if !slices.ContainsFunc(c.Callbacks, func(other trunkstatus.Callback) bool { return other.Key() == cb.Key() }) {
		cb.Called = time.Now().UnixMilli()
		c.Callbacks = append(c.Callbacks, cb)
		b.openCallback(cb)
	}
}

// callbackRoute joins a route set. A phone may add entries to its far end, so what does not fit is dropped there.
func callbackRoute(routes []string) string {
	size := 0
	for i, route := range routes {
		size += len(route) + 1
		if size > maxCallbackRoute {
			return strings.Join(routes[:i], ",")
		}
	}
	return strings.Join(routes, ",")
}

// renewCallbacks counts their period from the end of the emergency call, which may have outlasted it.
func (b *IBCF) renewCallbacks(c *call) {
	for _, cb := range c.Callbacks {
		b.openCallback(cb)
	}
	c.Callbacks = nil
}

// callbackAttempts returns what a call from a trunk rings before the steps of its decision.
func (b *IBCF) callbackAttempts(st *state.State, from *state.Trunk, d dialplan.Decision) (all []attempt) {
	phones := attempt{Callback: true, Ring: callbackRingTime}
	for _, cb := range b.callbacks.open(time.Now()) {
		named := cb.Number == d.Number || cb.Trunk == from.Name && len(d.Number) >= minDID && strings.HasSuffix(cb.Number, d.Number)
		switch pbx, exists := st.Trunk(cb.PBX); {
		case !named || d.Emergency:
		case cb.PBX == "" && len(phones.Users) < maxCallbackPhones:
			phones.Users = append(phones.Users, cb.User)
			holder := st.HolderOf(cb.User)
			former := cb.Holder != 0 && holder != 0 && holder != cb.Holder
			phones.Phones = append(phones.Phones, emergency.Phone{Contact: cb.Contact, Called: cb.Called, Route: cb.Route, Former: former})
		case exists && pbx.Name != from.Name && len(all) < maxCallbackPBXs:
			all = append(all, attempt{
				Callback: true, Ring: callbackRingTime,
				Trunk: pbx.Name, Number: dialplan.Format(st, pbx, cb.User), CallerID: dialplan.Format(st, pbx, d.Caller),
			})
		}
	}
	if len(phones.Users) > 0 {
		all = slices.Insert(all, 0, phones)
	}
	return all
}

// markCallback tells the core, and the phone, whether the i-th INVITE of an attempt is a callback.
func (a attempt) markCallback(i int, invite *sipmsg.Message) {
	claimed := slices.ContainsFunc(slices.Collect(invite.Named("Priority")), func(v string) bool {
		return strings.Contains(strings.ToLower(v), psapCallback)
	})
	if a.Callback || claimed && a.Trunk == "" {
		invite.RemoveNamed("Priority")
	}
	if !a.Callback {
		return
	}
	var phone emergency.Phone
	if i < len(a.Phones) {
		phone = a.Phones[i]
	}
	invite.AddNamed("Priority", psapCallback)
	emergency.MarkCallback(invite, phone)
}
