// Package pickup lets a user answer a call that rings a colleague, for the S-CSCF and the PN alike.
//
// It joins no two calls. The ringing INVITE is forked to the phone that has dialled the code, with a
// Replaces for the early dialog of that code (RFC 3891 §3), so the phone answers by itself. For a
// phone without Replaces the code's call is ended, and then the phone rings.
//
// Invariants: only the members of a ring group or a pickup group pick up each other's calls. The
// colleague's phones ring until the other one has answered, and the call stays a proxied one.
//
// Failure modes: the code is refused with 404 if nothing rings, and with 486 if somebody else was
// first. A pickup that fails leaves the call as it was.
package pickup

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// Query gives an order to an S-CSCF.
var Query = role.Query[Order, []Ringing]{Name: "pickup", Encoding: role.JSON, Idempotent: true}

const (
	anyCode      = "*8"
	directedCode = "**" // and a number, as a busy-lamp key dials it

	// replaceTimeout is how long a phone has to end the call that it has replaced.
	replaceTimeout = 2 * time.Second
	// earlyDelay keeps the INVITE from overtaking the 180 whose dialog it replaces.
	earlyDelay = 100 * time.Millisecond
	// idleDelay lets a phone with one line end the code's call.
	idleDelay = 300 * time.Millisecond
)

// IsCode reports whether a number is a code for a pickup.
func IsCode(dialled string) bool {
	return dialled == anyCode || strings.HasPrefix(dialled, directedCode)
}

// Order asks for the calls that ring some users, or with a CallID has that one picked up. Its JSON is on the wire.
type Order struct {
	Users    []string `json:"users"`  // private identities
	Picker   string   `json:"picker"` // public identity
	Phone    []byte   `json:"phone"`  // the picker's, as the proxy names it
	CallID   string   `json:"call_id,omitempty"`
	Replaces string   `json:"replaces,omitempty"`
	Invited  string   `json:"invited,omitempty"` // the Call-ID for which to report Unanswered
}

// Ringing is a call that an Order has found, or picked up.
type Ringing struct {
	CallID string    `json:"call_id"`
	User   string    `json:"user"`
	Since  time.Time `json:"since"`
	// Unanswered: the picker's phone has not responded to its INVITE, which may still be on its way.
	Unanswered bool `json:"unanswered,omitempty"`
}

// Selects reports whether an order means a call from an identity.
func (o Order) Selects(r Ringing, caller string) bool {
	return slices.Contains(o.Users, r.User) && caller != o.Picker && (o.CallID == "" || o.CallID == r.CallID)
}

// Invite returns the copy of a ringing INVITE for the picker, without a Route.
func (o Order) Invite(ringing *sipmsg.Message, uri string) *sipmsg.Message {
	m := ringing.Clone()
	if _, rest, _ := strings.Cut(uri, ":"); m.Secure() { // RFC 5630 §5.3
		uri = "sips:" + rest
	}
	m.SetRequestURI(uri)
	m.Remove(sipmsg.Route)
	reach.WithoutReliability(m)
	if m.RemoveNamed("Replaces"); o.Replaces != "" {
		m.AddNamed("Replaces", o.Replaces)
	}
	return m
}

// Dialled returns the order for an INVITE of an identity; false unless that is a member of a
// group, and has dialled a code that no subscriber or route has.
func Dialled(st *state.State, domain, picker string, m *sipmsg.Message) (Order, bool) {
	dialled := reach.Unrouted(st, domain, m)
	if !IsCode(dialled) {
		return Order{}, false
	}
	number, directed := strings.CutPrefix(dialled, directedCode)
	self, _ := st.PrivateIdentity(picker)
	o, named, member := Order{Picker: picker}, userOf(st, domain, number), false
	for group, impi := range fellows(st, domain, self) {
		if member = true; impi != self && (!directed || impi == named || group != "" && group == number) {
			o.Users = append(o.Users, impi)
		}
	}
	return o, member
}

// OfReplaces returns the order for an INVITE whose Replaces names a call that rings a subscriber (RFC 5359 §2.16).
func OfReplaces(st *state.State, domain, picker, ringing string, m *sipmsg.Message) Order {
	o := Order{Picker: picker}
	for value := range m.Named("Replaces") {
		o.CallID, _, _ = strings.Cut(value, ";")
	}
	self, _ := st.PrivateIdentity(picker)
	for _, impi := range fellows(st, domain, self) {
		if impi == ringing && impi != self {
			o.Users = []string{impi}
		}
	}
	return o
}

// Serve answers the INVITE of a code. ask gives an order to whoever rings its users, and blocks.
func Serve(r *transaction.Request, o Order, ask func(Order) []Ringing) {
	if len(o.Users) == 0 {
		r.Reply(403, "Not in Your Groups", nil)
		return
	}
	p, named := pickup{r, ask}, o.CallID
	o.CallID = "" // with it, the first order would already pick the call up
	p.order(o, func(found []Ringing) {
		found = slices.DeleteFunc(found, func(call Ringing) bool { return named != "" && call.CallID != named })
		if len(found) == 0 {
			r.Reply(404, "No Call to Pick Up", nil)
			return
		}
		oldest := slices.MinFunc(found, func(a, b Ringing) int { return cmp.Or(a.Since.Compare(b.Since), strings.Compare(a.User, b.User)) })
		o.CallID, o.Users = oldest.CallID, []string{oldest.User}
		if slices.Contains(slices.Collect(r.Message.Elements(sipmsg.Supported)), "replaces") {
			p.replace(o)
		} else {
			p.ring(o)
		}
	})
}

type pickup struct {
	r   *transaction.Request
	ask func(Order) []Ringing
}

// order calls then in the request's shard, unless the request has ended.
func (p pickup) order(o Order, then func([]Ringing)) {
	env := p.r.Layer().Env()
	go func() {
		found := p.ask(o)
		env.Post(func() {
			if !p.r.Finished() {
				then(found)
			}
		})
	}()
}

func (p pickup) replace(o Order) {
	replacing := o
	p.r.Reply(180, "", func(resp *sipmsg.Message) {
		resp.Add(sipmsg.Contact, "<"+p.r.Message.RequestURI()+">")
		resp.Add(sipmsg.PAssertedIdentity, "<"+p.r.Message.RequestURI()+">")
		replacing.Replaces = resp.CallID() + ";to-tag=" + resp.FromTag() + ";from-tag=" + resp.ToTag() + ";early-only"
	})
	p.after(earlyDelay, func() {
		p.order(replacing, func(taken []Ringing) {
			if len(taken) == 0 {
				p.r.Reply(486, "Already Picked Up", nil)
				return
			}
			p.awaitReplacement(o)
		})
	})
}

// awaitReplacement keeps the code's call while an INVITE that names it may still arrive, as after
// a lost connection. The phone would refuse that one with 481.
func (p pickup) awaitReplacement(o Order) {
	question := o
	question.CallID, question.Invited = "", o.CallID
	p.after(replaceTimeout, func() {
		p.order(question, func(found []Ringing) {
			if slices.ContainsFunc(found, func(call Ringing) bool { return call.Unanswered }) {
				p.awaitReplacement(o)
			} else {
				p.ring(o)
			}
		})
	})
}

// after calls fn later, unless the request has ended.
func (p pickup) after(d time.Duration, fn func()) {
	p.r.Layer().Env().After(d, func() {
		if !p.r.Finished() {
			fn()
		}
	})
}

func (p pickup) ring(o Order) {
	p.r.Reply(487, "Call Follows", nil)
	p.r.Layer().Env().After(idleDelay, func() { go p.ask(o) })
}
