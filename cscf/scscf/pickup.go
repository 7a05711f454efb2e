package scscf

import (
	"context"
	"sync"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/service/pickup"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// pickupTimeout is how long a call that was found waits for an older one: longer than a failover.
const pickupTimeout = 2 * time.Second

// pickUp serves a pickup code, and reports whether m has one.
func (c *CSCF) pickUp(r *transaction.Request, m *sipmsg.Message, picker string) bool {
	o, ok := pickup.Dialled(c.core.State(), c.cfg.Domain, picker, m)
	if ok {
		c.servePickup(r, m, o)
	}
	return ok
}

func (c *CSCF) servePickup(r *transaction.Request, m *sipmsg.Message, o pickup.Order) {
	o.Phone = []byte(withTarget(o.Picker, c.targets.seal(target{c.partyOf(m), o.Picker}, time.Now())))
	pickup.Serve(r, o, c.askRinging)
}

// askRinging gives an order to the S-CSCFs of its users. One that does not answer rings nobody.
func (c *CSCF) askRinging(o pickup.Order) (all []pickup.Ringing) {
	ctx, cancel := context.WithTimeout(context.Background(), replaceTimeout)
	defer cancel()
	enough := time.Now().Add(pickupTimeout)
	replies := map[state.GroupID]*[]pickup.Ringing{}
	var wg sync.WaitGroup
	for _, impi := range o.Users {
		if g, ok := c.core.State().Assignment(state.SCSCF, impi); ok && replies[g] == nil {
			found := new([]pickup.Ringing)
			replies[g] = found
			wg.Go(func() {
				*found, _ = role.Ask(ctx, c.cfg.Query.To(g), pickup.Query, o)
				if len(*found) > 0 {
					time.AfterFunc(time.Until(enough), cancel)
				}
			})
		}
	}
	wg.Wait()
	for _, found := range replies {
		all = append(all, *found...)
	}
	return all
}

func (c *CSCF) respondPickup(_ context.Context, o pickup.Order) (found []pickup.Ringing, _ error) {
	for k, ringing := range c.dialogs.ringing(o) {
		ringing.Unanswered = ringing.CallID == o.Invited && c.withRinging(k, o.Invited, (*transaction.Request).LegUnanswered)
		if o.CallID == "" || len(found) == 0 && c.forkToPicker(k, o) {
			found = append(found, ringing)
		}
	}
	return found, nil
}

func (t *dialogTable) ringing(o pickup.Order) map[hash]pickup.Ringing {
	found := map[hash]pickup.Ringing{}
	for l := range t.locked() {
		for k, e := range l.sets {
			if r := (pickup.Ringing{CallID: e.callID(), User: e.rings(), Since: e.Started}); r.User != "" && o.Selects(r, e.By) {
				found[k] = r
			}
		}
	}
	return found
}

// forkToPicker adds the picker to the phones that the set k rings. It blocks. After a failover an
// order can come twice.
func (c *CSCF) forkToPicker(k hash, o pickup.Order) bool {
	return c.withRinging(k, o.CallID, func(r *transaction.Request) bool {
		uri := string(o.Phone)
		if _, sealed := cutTarget(uri); r.Message.Secure() { // a tel URI cannot ask for TLS
			uri = withTarget(c.sipURI(o.Picker), sealed)
		}
		return c.pickerOf(r.PendingLeg()) == o.Picker || r.ForkLeg(c.spiral(o.Invite(r.Message, uri), o.Picker, false))
	})
}

// withRinging calls fn for the INVITEs that ring the phones of the set k, until it reports true. It blocks.
func (c *CSCF) withRinging(k hash, callID string, fn func(*transaction.Request) bool) bool {
	result := make(chan bool, 1)
	c.cfg.Do(callID, func(l *transaction.Layer, err error) {
		ok := false
		if err == nil {
			l.Each(func(r *transaction.Request) bool {
				ok = c.ringsPhones(r, k) && fn(r)
				return !ok
			})
		}
		result <- ok
	})
	select {
	case ok := <-result:
		return ok
	case <-time.After(pickupTimeout):
		return false
	}
}

// forPicker reports whether a branch that is of no hunt, and may be nil, is that of forkToPicker.
func (c *CSCF) forPicker(sent *sipmsg.Message) bool {
	if sent == nil {
		return false
	}
	at, ok := c.openODI(sent)
	return ok && !at.terminating()
}

// pickerOf returns the identity that a branch of forkToPicker is for; "" for nil.
func (c *CSCF) pickerOf(sent *sipmsg.Message) string {
	if sent == nil {
		return ""
	}
	at, _ := c.openODI(sent)
	return at.User
}

// ringsPhones reports whether a request is the pass of the set k that goes to a P-CSCF.
func (c *CSCF) ringsPhones(r *transaction.Request, k hash) bool {
	if m := r.Message; m.Method() != "INVITE" || m.ToTag() != "" || setKey(m.CallID(), m.FromTag(), c.legOf(r, Terminating)) != k {
		return false
	}
	for g := range c.core.State().Groups() {
		if g.Kind == state.PCSCF && r.SentTo(g.ID) {
			return true
		}
	}
	return false
}

// pickedUp takes a picker's response other than a refusal. phones sees those of the callee, whose half it ends.
func (c *CSCF) pickedUp(r *transaction.Request, resp *sipmsg.Message, phones responseFunc) transaction.Verdict {
	if resp.Status() < 200 {
		return transaction.Drop
	}
	if !r.Finished() {
		phones(r, nil, r.Message.Response(487, "", ""))
	}
	return c.transitResponse(r, nil, resp)
}
