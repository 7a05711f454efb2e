package ibcf

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/alg"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/service"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/emergency"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua/dialog"
)

const (
	maxAttempts = 12
	maxServers  = 3 // of one trunk, that a call or a probe tries
)

// attempt is a dialplan.Step as a call stores it. That of an outgoing call is for one server.
type attempt struct {
	Trunk, Number, Domain, CallerID string
	Flow                            sipmsg.Flow
	Forwards                        bool `cbor:",omitempty"` // an incoming route leads to another public number
	OwnNumber                       bool `cbor:",omitempty"` // CallerID is shown also for a diverted call

	Users   []string
	Mailbox string
	Ring    time.Duration
	Steps   sipmsg.Params `cbor:",omitempty"` // of reach.StepsParams: the core hunts over them

	Callback bool              `cbor:",omitempty"` // it rings emergency callers
	Phones   []emergency.Phone `cbor:",omitempty"` // theirs, one for each of Users
}

func attemptOf(s dialplan.Step) attempt {
	return attempt{Trunk: s.Trunk, Number: s.Number, Domain: s.Domain, CallerID: s.CallerID, Users: s.Users, Mailbox: s.Mailbox, Ring: s.Ring}
}

// coreAttempts are those of an incoming call. Steps to users and mailboxes that follow each other
// are one attempt, over which the core hunts.
func coreAttempts(steps []dialplan.Step) (all []attempt) {
	for len(steps) > 0 && len(all) < maxAttempts {
		s, n := steps[0], hunted(steps)
		if n > 1 || len(s.Users) > 1 {
			all, steps = append(all, attempt{Steps: reach.StepsParams(steps[:n])}), steps[n:]
			continue
		}
		a := attemptOf(s)
		if r := s.Route; r != nil && s.Trunk != "" && dialplan.IsPublic(r.Match) {
			a.Forwards = r.Incoming && dialplan.IsPublic(r.Prepend) && r.Rewrite(r.Match) != r.Match
		}
		all, steps = append(all, a), steps[1:]
	}
	return all
}

// hunted counts the first steps that a hunt can take: it leads to no feature code, and to no trunk by name.
func hunted(steps []dialplan.Step) int {
	for i, s := range steps {
		if s.Trunk != "" || len(s.Users) == 1 && service.IsAnyMailbox(s.Users[0]) {
			return i
		}
	}
	return len(steps)
}

// trunkAttempts lists the servers of each step. Trunks that are down come last.
func (b *IBCF) trunkAttempts(steps []dialplan.Step, needsTLS bool) []attempt {
	var up, down []attempt
	st := b.env.State()
	for _, step := range steps {
		t, ok := st.Trunk(step.Trunk)
		if !ok || !b.runs(t.Name) {
			continue
		}
		s, list := b.status(t), &up
		if needsTLS && s.transport != sipmsg.TLS {
			continue
		}
		if s.State == trunkstatus.Down {
			list = &down
		}
		for _, server := range preferring(s.Remote, s.servers) {
			a := attemptOf(step)
			a.Flow = b.flowTo(s.transport, server)
			*list = append(*list, a)
		}
	}
	all := slices.Concat(up, down)
	return all[:min(len(all), maxAttempts)]
}

// newLeg adds the leg of the i-th INVITE of the current attempt, unless a predecessor has.
func (c *call) newLeg(i int, g leg) *leg {
	g.Attempt, g.LocalTag = c.Attempt, hash(c.ID, c.Attempt, i)
	if known := c.find(g.LocalTag, ""); known != nil {
		return known
	}
	return c.add(g)
}

// maxCallerName bounds the display name that a trunk gets, in bytes: its INVITE needs room for credentials.
const maxCallerName = 64

// trunkInvite makes the INVITE to a trunk for m.
func (b *IBCF) trunkInvite(c *call, t *state.Trunk, a attempt, m *sipmsg.Message) (*leg, *sipmsg.Message) {
	domain, from := domainOf(t), firstAddress(m, sipmsg.From)
	shown, name := b.shownNumber(c, t, a, m), userOf(firstAddress(m, sipmsg.PAssertedIdentity).URI)
	if b.diverted(m) { // they can be internal, such as a group's
		from.Display, name = "", ""
	}
	user := cmp.Or(shown, t.User, name, "anonymous")
	if t.From == state.FromUser {
		user = t.User
	}
	g := leg{Trunk: t.Name, Flow: a.Flow, Contact: b.contact(t, cmp.Or(t.User, user), a.Flow), Dialog: dialog.Dialog{
		From: nameAddr(transaction.CutName(from.Display, maxCallerName), sipURI(user, domain)), To: nameAddr("", sipURI(a.Number, cmp.Or(a.Domain, domain))),
		Target: serverURI(t, a.Number), Routes: preloadedRoutes(t),
	}}
	if a.Domain != "" {
		g.Target = sipURI(a.Number, a.Domain)
	}
	withheld := anonymous(m) && !c.Emergency
	if withheld && t.From == state.FromUser { // the provider finds the account by From
		g.From = nameAddr("Anonymous", sipURI(user, domain))
	} else if withheld {
		g.From, g.Contact = anonymousAddress, b.contact(t, cmp.Or(t.User, "anonymous"), a.Flow)
	}
	out := c.newLeg(0, g)
	invite := out.request(m, out.number(m, false).CSeq)
	if shown != "" {
		id := nameAddr("", sipURI(shown, domain))
		if withheld && strings.EqualFold(t.CallerIDHeader, "Remote-Party-ID") { // Privacy does not cover it
			id += ";privacy=full"
		}
		invite.AddNamed(cmp.Or(t.CallerIDHeader, "P-Asserted-Identity"), id)
	}
	b.addDiversion(invite, m, t, a)
	addHistory(invite, m, domain)
	b.allowRefer(out, invite)
	c.addOptions(out, invite)
	if withheld {
		invite.Add(sipmsg.Privacy, "id")
	}
	return out, invite
}

// coreTargets are the Request-URIs of an attempt of an incoming call.
func (b *IBCF) coreTargets(c *call, a attempt) []string {
	switch {
	case a.Trunk != "":
		return []string{sipURI(cmp.Or(c.Number, a.Number), b.cfg.Home.Domain)}
	case a.Steps != "":
		return []string{sipURI(cmp.Or(c.Number, "unknown"), b.cfg.Home.Domain)}
	case a.Mailbox != "":
		return []string{service.DepositURI(b.cfg.Home.Domain, a.Mailbox, 302)}
	}
	return a.Users
}

// coreLeg is the leg of an INVITE from the outside party to a target in the cluster.
func (b *IBCF) coreLeg(c *call, target string) leg {
	u, _ := sipmsg.ParseURI(target)
	return leg{Contact: c.Outside, Dialog: dialog.Dialog{
		From: c.Outside, To: nameAddr("", u.AOR()), Target: target, Routes: []string{b.scscfRoute(c.CallID)},
		CSeq: alg.MaxRetries, // leaves lower numbers to the phone's edge
	}}
}

// enterCore adds to an initial INVITE or its response what a P-CSCF would, and the trunk's name.
func (b *IBCF) enterCore(c *call, trunk string, m *sipmsg.Message) {
	private.Trunk{Name: trunk, Emergency: c.Emergency}.AddTo(m)
	b.addRecordData(c, m)
	if m.Status() < 300 {
		if b.cfg.Site == nil { // a PN records the route to its IBCF itself
			m.Push(sipmsg.RecordRoute, b.route(""))
		}
		m.Add(sipmsg.PAssertedIdentity, c.Outside)
	}
}

// trunkFailed reports whether a final status speaks for the trunk and not for the callee.
func trunkFailed(status int) bool {
	return status/100 == 5 || status/100 == 3 || slices.Contains([]int{401, 402, 403, 407, 408}, status)
}
