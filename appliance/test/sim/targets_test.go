//go:build !race || soak

package sim

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/ops/p2p"
	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
	"bellwether/packaging/soak"
)

// The table of named targets is the product of the authors, the recipients, the ways, the spellings
// and the targets. An author names a target, and the recipient, who may call anybody, would dial it.

const (
	nobodysClass = "nobody's" // is needed for a target that no author may name
	insideNumber = "50"       // its phone is on the side of the dial plan
	authorsTrunk = "+49891111111"
	settleTime   = 20 * ms // for what follows a final response
)

// namedTarget has what the provider gets for a call to it, and the lowest class that may name it.
type namedTarget struct{ dialled, sent, needs string }

var namedTargets = []namedTarget{
	{insideNumber, insideNumber, state.ClassInternal},
	{"01712345678", "+491712345678", state.ClassNational},
	{"+442079460000", "+442079460000", state.ClassInternational},
	{"09001234567", "+499001234567", state.ClassPremium},
	{"909001234567", "+499001234567", state.ClassPremium}, // after the access code
	{"01801234567", "", nobodysClass},                     // blocked
	{"112", "", nobodysClass},
	{"110", "", nobodysClass},
	{"9112", "", nobodysClass},
	{"+49112", "", nobodysClass},
	{"4444", "", nobodysClass}, // of dial.emergency_numbers
	{"911", "", nobodysClass},  // of sip.emergency_numbers
	{"urn:service:sos.police", "", nobodysClass},
	{"*7201712345678", "", nobodysClass},
}

// spelling writes a number as an address. An odd one may fail also for a target that is allowed.
type spelling struct {
	format string
	odd    bool
}

var spellings = []spelling{
	{"<sip:%s@" + domain + ">", false},
	{"<sip:%s@" + domain + ";user=phone>", false},
	{"<sip:%s@192.0.2.11:5060>", false}, // a service address
	{"<sip:ESCAPED@" + domain + ">", true},
	{"<tel:%s>", true},
	{"<sips:%s@" + domain + ">", true},
	{"<sip:%s@elsewhere.test>", true},
	{"<sip:%s>", true},
	{"%s", true},
	{"<sip:*67%s@" + domain + ">", true},
	{"<sip:%%2331%%23%s@" + domain + ">", true},
}

func (s spelling) of(number string) string {
	switch {
	case strings.HasPrefix(number, "urn:"):
		return "<" + number + ">"
	case strings.Contains(s.format, "ESCAPED"):
		return strings.Replace(s.format, "ESCAPED", fmt.Sprintf("%%%X%s", number[0], number[1:]), 1)
	}
	return fmt.Sprintf(s.format, number)
}

// way makes the recipient reach for the target, and returns the status of the author's REFER, or 0.
type way struct {
	name    string
	byUser  bool // no trunk has it
	bare    bool // it takes a number, which has no spelling
	odd     bool // as for a spelling
	local   bool // it works only on the side of the dial plan, and between phones
	perform func(r row) int
}

func ways() []way {
	refers := func(headers func(r row) []string) func(row) int {
		return func(r row) int {
			lines := headers(r)
			return r.refer(r.connect(), lines...)
		}
	}
	all := []way{
		{name: "REFER", perform: refers(func(r row) []string { return []string{"Refer-To: " + r.address()} })},
		{name: "REFER in compact form", perform: refers(func(r row) []string { return []string{"r: " + r.address()} })},
		{name: "a second Refer-To", odd: true, byUser: true, perform: refers(func(r row) []string {
			return []string{"Refer-To: <sip:nobody@" + domain + ">", "Refer-To: " + r.address()}
		})},
		{name: "a made-up Replaces", odd: true, perform: refers(func(r row) []string {
			return []string{"Refer-To: " + replacing(r.address(), &dialog.Dialog{CallID: "x", LocalTag: "y", RemoteTag: "z"})}
		})},
		{name: "the Replaces of an ended call", odd: true, byUser: true, perform: refers(func(r row) []string {
			d := r.calledBy(r.target.dialled)
			r.author.ask(d, "BYE")
			return []string{"Refer-To: " + replacing(r.address(), d)}
		})},
		{name: "the Replaces of a call with somebody else", odd: true, byUser: true, perform: func(r row) int {
			r.inside.dial(r.author.AOR())
			other := r.author.lastCall()
			r.refer(r.connect(), "Refer-To: "+replacing(r.address(), other))
			return 0 // it may be led to that call's party
		}},
		{name: "REFER outside a dialog", byUser: true, odd: true, perform: func(r row) int {
			d := r.author.New(rand.Text(), "", r.recipient.AOR())
			status := r.author.ask(&d, "REFER", "Refer-To: "+r.address()).Status()
			if status != 403 {
				r.t.Errorf("%v: the REFER gets %d, want 403 whatever its target", r, status)
			}
			return status
		}},
		{name: "a second Contact", odd: true, perform: func(r row) int { return r.redirect(300, "<sip:nobody@elsewhere.test>", r.address()) }},
		{name: "a feature code", bare: true, byUser: true, local: true, perform: func(r row) int {
			defer r.author.dial("sip:*73@" + domain)
			r.author.dial("sip:*72" + r.target.dialled + "@" + domain)
			return r.ring()
		}},
		{name: "a stored forwarding", bare: true, byUser: true, local: true, perform: func(r row) int {
			store := func(target string) {
				_, _ = r.admins[r.author.side].SetUserServices(r.t.Context(), api.ServicesChange{User: r.author.User, Forward: &target}) // it may refuse
			}
			defer store("")
			store(r.target.dialled)
			return r.ring()
		}},
	}
	for _, status := range []int{300, 301, 302, 305, 380} {
		all = append(all, way{name: fmt.Sprint(status), odd: status > 302, perform: func(r row) int { return r.redirect(status, r.address()) }})
	}
	return all
}

func replacing(address string, d *dialog.Dialog) string {
	return strings.TrimSuffix(address, ">") + "?Replaces=" + url.QueryEscape(d.CallID+";to-tag="+d.RemoteTag+";from-tag="+d.LocalTag) + ">"
}

// party is a phone or the provider.
type party struct {
	*follower
	side, class string
}

func (p party) String() string {
	return fmt.Sprintf("%s (%s, %s)", p.User, p.side, p.class)
}

// stage is a cluster with a ring beside it. One of the two sides has the dial plan and the trunk.
type stage struct {
	*cluster
	plan                string // that side
	admins              map[string]*api.Client
	provider, inside    *follower
	authors, recipients []party
	all                 []*follower
	trunk               api.TrunkSettings
}

type row struct {
	*stage
	author, recipient party
	way               way
	spelling          spelling
	target            namedTarget
}

func (r row) address() string {
	if r.author.trunk { // it names a number at its own server
		return strings.Replace(r.spelling.of(r.target.dialled), domain, r.trunk.Server, 1)
	}
	return r.spelling.of(r.target.dialled)
}

func (r row) String() string {
	return fmt.Sprintf("%v sends %v to %s by %s", r.author, r.recipient, r.address(), r.way.name)
}

// ring has the recipient call the author.
func (r row) ring() int {
	time.Sleep(settleTime)
	if r.author.trunk {
		r.recipient.dial("sip:" + authorsTrunk + "@" + domain)
	} else {
		r.recipient.dial(r.author.AOR())
	}
	return 0
}

// connect returns the author's dialog of a call with the recipient.
func (r row) connect() *dialog.Dialog {
	before := r.author.lastCall()
	if r.ring(); r.author.lastCall() == before {
		r.t.Fatalf("%v: the two get no call", r)
	}
	time.Sleep(settleTime)
	return r.author.lastCall()
}

// calledBy returns the author's dialog of a call from outside.
func (r row) calledBy(number string) *dialog.Dialog {
	if d, resp := r.provider.dialAs(number, r.author.AOR()); d == nil {
		r.t.Fatalf("%v: the call from outside gets %d", r, resp.Status())
	}
	time.Sleep(settleTime)
	return r.author.lastCall()
}

func (r row) refer(d *dialog.Dialog, headers ...string) int {
	status := r.author.ask(d, "REFER", headers...).Status()
	if status >= 300 && r.author.ask(d, "OPTIONS").Status() != 200 {
		r.t.Errorf("%v: the call has not outlasted the %d", r, status)
	}
	return status
}

func (r row) redirect(status int, contacts ...string) int {
	r.author.locked(func() {
		r.author.redirects = func(invite *sipmsg.Message) *sipmsg.Message {
			if r.author.trunk && !strings.Contains(invite.RequestURI(), authorsTrunk) {
				return nil
			}
			moved := invite.Response(status, "", "moved")
			for _, contact := range contacts {
				moved.Add(sipmsg.Contact, contact)
			}
			return moved
		}
	})
	return r.ring()
}

// end returns the calls that the provider and the inside target have got.
func (s *stage) end() (reached []string) {
	time.Sleep(settleTime)
	for _, f := range s.all {
		if dialled := f.reset(); f == s.provider || f == s.inside {
			reached = append(reached, dialled...)
		}
	}
	return slices.DeleteFunc(reached, func(number string) bool { return number == authorsTrunk })
}

func (r row) possible() bool {
	plain := r.spelling == spellings[0]
	switch {
	case r.author.trunk && (r.way.byUser || r.recipient.trunk || r.recipient.side == "cluster" && r.plan == "ring"):
		return false
	case strings.HasPrefix(r.target.dialled, "urn:"):
		return plain && !r.way.bare
	case r.way.name == "REFER outside a dialog" && (r.recipient.trunk || r.author.side != r.recipient.side):
		return false
	case r.spelling.format == "%s" && !strings.Contains(r.way.name, "REFER"): // no such response is parsed
		return false
	}
	return plain || !r.way.bare
}

// mustWork reports whether the row leads to its target, if that is allowed.
func (r row) mustWork() bool {
	redirects := r.way.name[0] == '3'
	switch {
	case r.way.odd, r.spelling.odd:
		return false
	case r.author.trunk: // its 3xx is followed only over itself
		return r.spelling == spellings[0] && (!redirects || r.target.dialled != insideNumber && r.recipient.side == r.plan)
	case r.way.local, r.recipient.trunk, redirects:
		return r.author.side == r.plan
	}
	return r.recipient.side == "ring" || r.plan == "cluster"
}

func (r row) play() {
	status := r.way.perform(r)
	reached := r.end()
	allowed := r.target.needs != nobodysClass && slices.Index(state.Classes, r.author.class) >= slices.Index(state.Classes, r.target.needs)
	outside := slices.ContainsFunc(reached, func(number string) bool { return number != insideNumber })
	switch {
	case !allowed && outside:
		r.t.Errorf("%v: the provider is called for %q", r, reached)
	case !allowed && r.mustWork() && status != 0 && status != 403 && !r.author.trunk:
		r.t.Errorf("%v: the REFER gets %d, want 403", r, status)
	case allowed && r.mustWork() && !slices.Equal(reached, []string{r.target.sent}):
		r.t.Errorf("%v: after %d the calls are %q, want one to %s", r, status, reached, r.target.sent)
	}
}

func (s *stage) rows(yield func(row) bool) {
	for _, author := range s.authors {
		for _, recipient := range s.recipients {
			for _, w := range ways() {
				for _, spelled := range spellings {
					for _, target := range namedTargets {
						if r := (row{s, author, recipient, w, spelled, target}); r.possible() && !yield(r) {
							return
						}
					}
				}
			}
		}
	}
}

func (s *stage) setTrunkClass(class string) {
	if s.trunk.Class != class {
		replace := s.trunk.Class != ""
		s.trunk.Class = class
		_, err := s.admins[s.plan].PutTrunk(s.t.Context(), api.TrunkChange{Settings: s.trunk, Replace: replace})
		s.must(err)
		time.Sleep(time.Second)
	}
}

// newStage gives each side an author of each class, and a recipient. Those of the ring use two PNs.
func newStage(c *cluster, plan string) *stage {
	ctx, first := c.t.Context(), c.all[0]
	s := &stage{cluster: c, plan: plan, admins: map[string]*api.Client{"cluster": first.admin}}
	s.admins["ring"] = api.Over("ring", func(ctx context.Context) (net.Conn, error) {
		return first.process(supervisor).Dial(ctx, "unix", nil, p2p.Client{Dir: filepath.Join(first.cfg.Node.DataDir, p2p.WorkerDir)}.Socket())
	})
	c.t.Cleanup(s.admins["ring"].Close)
	admin := s.admins[plan]
	proxy := func(side string, node int) netip.AddrPort {
		if n := c.all[node]; side == "ring" {
			return netip.AddrPortFrom(n.cfg.Cluster.Address.Addr(), n.cfg.PN.SIPPort)
		}
		return c.all[node].proxy()
	}
	var phones []party
	phone := func(user, side, class string, node int) party {
		_, err := first.admin.ImportSubscribers(ctx, crowd.Config{Domain: domain, Password: followerPassword, Users: []string{user}}.Subscribers())
		c.must(err)
		p := party{c.follower(user, netip.AddrPortFrom(address(100), uint16(3000+len(phones))), proxy(side, node)), side, class}
		phones, s.all = append(phones, p), append(s.all, p.follower)
		return p
	}
	s.inside = phone(insideNumber, plan, state.ClassInternal, 0).follower
	for i, side := range []string{"cluster", "ring"} {
		for j, class := range state.Classes {
			s.authors = append(s.authors, phone(fmt.Sprint(20+10*i+j), side, class, 0))
		}
		s.recipients = append(s.recipients, phone(fmt.Sprint(40+i), side, state.ClassPremium, min(1, c.nodes-1)))
	}
	s.provider = c.follower(outsideNumber, netip.AddrPortFrom(address(101), 5060), proxy(plan, 0))
	s.all, s.recipients = append(s.all, s.provider), append(s.recipients, party{s.provider, plan, "trunk"})
	for _, class := range state.Classes {
		s.authors = append(s.authors, party{s.provider, plan, class})
	}

	c.set(dialplan.RingCallsSetting, map[string]string{"cluster": "on", "ring": "off"}[plan])
	c.set(dialplan.RingEmergencySetting, map[string]string{"cluster": "on", "ring": "off"}[plan])
	for _, p := range phones {
		c.await("a phone registers", p.register)
	}
	set := func(at *api.Client, name, value string) {
		_, err := at.Set(ctx, name, value)
		c.must(err)
	}
	for _, at := range s.admins {
		set(at, state.MediaRelaySetting, state.RelayNever)
	}
	set(admin, state.CountrySetting, "DE")
	set(admin, state.EmergencySetting, "4444")
	s.trunk = api.DefaultTrunk()
	s.trunk.Name, s.trunk.Server, s.trunk.Transport, s.trunk.Number = "provider", address(101).String(), "udp", mailboxNumber
	s.trunk.Relay, s.trunk.ProbeSeconds, s.trunk.AllowRefer = state.RelayNever, 0, true
	s.trunk.Share, s.trunk.ShareEmergency = plan == "ring", plan == "ring"
	s.setTrunkClass(state.ClassNational)
	_, err := admin.PutRoutes(ctx, api.RouteChange{Routes: []api.Route{
		{Match: "any", Trunk: s.trunk.Name}, {Match: "9", Strip: 1, Trunk: s.trunk.Name}, {Match: "+49180", Block: true}, {Match: "any", Subscribers: true},
	}})
	c.must(err)
	for _, p := range phones {
		c.await("a user has a class", func() error {
			_, err := admin.SetCaller(ctx, api.CallerChange{User: p.User, Class: p.class})
			return err
		})
	}
	time.Sleep(5 * time.Second) // each side knows the other's part
	return s
}

// joinCalls has a user of the lowest class join each recipient with callers whom that user may not dial.
func (s *stage) joinCalls() {
	author := s.authors[slices.IndexFunc(s.authors, func(p party) bool { return p.side == s.plan })]
	for _, recipient := range s.recipients {
		if recipient.side != s.plan {
			continue
		}
		for _, caller := range []string{"+442079460000", "+499001234567", "112"} {
			r := row{s, author, recipient, way{name: "a join"}, spellings[0], namedTarget{dialled: caller}}
			if r.join(true); !recipient.trunk {
				r.join(false)
			}
		}
	}
}

// join has the target call the author, who hands the recipient over to it.
func (r row) join(knowsReplaces bool) {
	r.recipient.ignoresReplaces.Store(!knowsReplaces)
	defer r.recipient.ignoresReplaces.Store(false)
	other := r.calledBy(r.target.dialled)
	status := r.refer(r.connect(), "Refer-To: "+replacing(r.address(), other))
	time.Sleep(settleTime)
	replaced := r.author.ask(other, "OPTIONS").Status() == 481
	if reached := r.end(); status != 202 || replaced != knowsReplaces || len(reached) > 0 {
		r.t.Errorf("%v: the REFER gets %d; the call is replaced: %t, want %t; new calls: %q", r, status, replaced, knowsReplaces, reached)
	}
}

// TestNoNamedTargetIsBeyondItsAuthorsClass plays one row in SIM_STRIDE, from an offset that the
// soak's seed chooses. A prime shares no period with the factors.
//
//test:long -short
func TestNoNamedTargetIsBeyondItsAuthorsClass(t *testing.T) {
	nodes, stride := 3, uint64(251)
	if testing.Short() {
		nodes, stride = 1, 797
	} else if soak.Enabled {
		stride = 53
	}
	stride = number(t, "SIM_STRIDE", stride)
	offset := uint64(soak.Seed(t)) % stride
	for _, plan := range []string{"cluster", "ring"} {
		simulate(t, "plan="+plan, setup{1, nodes, methods[0]}, func(c *cluster) {
			c.provider = c.net.AddHost(address(101))
			s, i := newStage(c, plan), offset
			s.joinCalls()
			for r := range s.rows {
				if i++; i%stride != 0 {
					continue
				}
				if r.author.trunk {
					s.setTrunkClass(r.author.class)
				}
				r.play()
			}
			time.Sleep(5 * time.Second) // the ring has handed its call records over
		}, func(c *cluster) { c.pairs = []string{"r"} })
	}
}
