package reach

import (
	"cmp"
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
)

// Kind is what a target is.
type Kind int

// The kinds.
const (
	Internal Kind = iota // a user, a group, a room or an attendant, by its number
	Outside
	Mailbox
	Room // at the media server
)

// Target is a state.Target as the dial plan reads it now.
type Target struct {
	Name     string
	Kind     Kind
	URI      string            // the Request-URI, or the identity of a mailbox
	Decision dialplan.Decision // for Internal and Outside
	Refusal  string            // why it is not tried
}

const refusedEmergency = "is an emergency number"

func uriOf(user, domain string) string { return "sip:" + user + "@" + domain }

// Resolve reads a target as if an identity had dialled it. One that the dial plan does not know or
// allow has no Refusal: a ring and the cluster beside it may have what the other lacks.
func (c Call) Resolve(identity string, name state.Target) Target {
	user, mailbox := name.Mailbox()
	if !mailbox {
		return c.resolveURI(identity, uriOf(user, c.Domain))
	}
	owner := cmp.Or(dialplan.Identity(c.State, c.Domain, user), uriOf(user, c.Domain))
	return Target{Name: user, Kind: Mailbox, URI: cmp.Or(hss.MailboxOf(c.State, owner), owner)}
}

func (c Call) resolveURI(identity, uri string) Target {
	d := dialplan.Outgoing(c.State, c.Domain, identity, uri, "")
	t := Target{Name: dialplan.UserOf(uri), URI: cmp.Or(d.Local, uri), Decision: d}
	switch {
	case d.Local != "" && dialplan.Exists(c.State, d.Local):
	case d.Emergency || dialplan.IsEmergency(c.State, c.Domain, uri) || sipmsg.Emergency(uri),
		slices.Contains(c.EmergencyNumbers, t.Name) && dialplan.Identity(c.State, c.Domain, t.Name) == "":
		t.Refusal = refusedEmergency
	case d.Local == "":
		t.Kind = Outside
	case strings.HasPrefix(t.Name, "*") && DialledMailbox(c.State, t.URI) == "":
		t.Refusal = "is a feature code"
	}
	return t
}

// width is the number of members that a target rings at once; 1 if it is no group.
func (c Call) width(t Target) int {
	if e, _ := c.State.Extension(dialplan.UserOf(t.URI)); t.Kind == Internal && e.Group != nil && e.Group.Strategy == state.RingAll {
		return len(e.Group.Members)
	}
	return 1
}

// Usable reports whether the dial plan has a way to a target.
func (c Call) Usable(t Target) bool {
	switch box := DialledMailbox(c.State, t.URI); {
	case t.Refusal != "":
		return false
	case t.Kind == Internal && box != "":
		return c.Usable(c.Resolve("", box))
	case t.Kind == Mailbox:
		return c.State.UserServices(t.URI).Mailbox()
	case t.Kind == Internal:
		return dialplan.Exists(c.State, t.URI) || dialplan.IsRouteGroup(c.State, t.URI)
	}
	return t.Decision.Status == 0
}
