package chain

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A chain with visitors has no model of who rings. It holds that each page tells the truth about
// what its visitor hears, that each visitor ends with a person or is listed once, and that each line
// of an agent is shown or reported.

// WebStage is a Stage whose site has the subject Web.
type WebStage interface {
	Stage
	// Visits returns all calls of the visitors so far, with what they have heard in the last Listen.
	Visits() []Visit
	// Missed returns the list of missed calls and messages.
	Missed() ([]MissedRow, error)
	// Lines returns those that the phones have written and were not refused, and the texts that they have got.
	Lines() (written, received []string)
	// FaultNames are those of a cluster.
	FaultNames() []string
}

// What a page may say has answered.
const (
	Nobody  = ""
	Person  = "a person"
	Machine = "a mailbox"
)

// Visit is one call or chat, as its page knows it.
type Visit struct {
	Name, Visitor string
	Chat, Offline bool
	Over          bool
	Connected     bool   // the page shows an answered call
	Answerer      string // by the page's last knowledge
	InRoom        bool   // the page names the Room, which stands for its members even while it has none
	Served        bool   // the page has ever said Person
	Blind         bool   // it has ended while the page could not know what happened
	Limited       bool   // refused with 429, since its visitor has too many calls
	Message       bool   // the visitor has left one
	Shown         []string
	Tones         []string
}

// MissedRow is a row of the list.
type MissedRow struct {
	Name    string // of the Visit
	Message bool
}

const (
	visitWait    = 25 * time.Second // of the verb wait: longer than a ring time
	referExpires = 180 * time.Second
	// chatPatience outlasts the time for which a chat waits for its visitor.
	chatPatience = 6*time.Minute + LastTimer
)

type visitPlayer struct {
	site    Site
	stage   WebStage
	pace    Pace
	views   map[string]View
	damaged []string // the visits that a fault may have ended without a trace
}

func playVisits(s Script, stage WebStage, pace Pace) (r Result) {
	p := &visitPlayer{site: s.Site, stage: stage, pace: pace, views: stage.Listen(0)}
	seed, err := strconv.ParseUint(s.Site[Web].Value("draw"), 10, 64)
	g, drawn := generator{Rand: rand.New(rand.NewPCG(seed, 6))}, err == nil && len(s.Actions) == 0
	if drawn {
		s.Actions = make([]Action, 8+g.IntN(13))
	}
	struck := 1 + g.IntN(max(len(s.Actions)-1, 1))
	for i, a := range s.Actions {
		if drawn {
			if a = g.drawVisit(p); seed&1 != 0 && i == struck {
				a.Fault = g.drawVisitFault(stage.FaultNames())
			}
		}
		if !p.possible(a) {
			continue
		}
		r.Done = append(r.Done, a)
		if err := p.step(a); err != nil {
			r.Err, r.At = fmt.Errorf("after %q:\n%w", a, err), Action{Party: a.Party, Verb: a.Verb, Target: a.Target}
			return r
		}
	}
	if err := p.finish(r.Done); err != nil {
		r.Err = fmt.Errorf("at the end:\n%w", err)
	}
	return r
}

func (p *visitPlayer) possible(a Action) bool {
	if slices.Contains(Visitors, a.Party) {
		return p.visitorMay(a)
	}
	v := p.views[a.Party]
	talks := v.State == Talking
	switch phone := a.Party != "" && !IsOutside(a.Party); a.Verb {
	case "wait":
		return a.Party == ""
	case "answer":
		return len(v.Ringing) > 0 && (talks || v.State == Idle)
	case "reject":
		return len(v.Ringing) > 0
	case "redirect":
		return phone && len(v.Ringing) > 0 && a.Target != UserOf(a.Party)
	case "hangup":
		return v.State != Idle || v.Held > 0
	case "key":
		return talks && a.Target == "1" && p.site[Web].Has("confirm")
	case "write", "hold":
		return phone && talks
	case "transfer", "dial":
		return phone && talks && v.Held == 0 && a.Target != UserOf(a.Party)
	case "join":
		return phone && v.Held == 1 && (talks || v.State == Alerting)
	case "resume":
		return v.Held > 0 && v.State == Idle
	}
	return a.IsSetting() && slices.Contains(Users, a.Party) && a.Target != a.Party
}

func (p *visitPlayer) visitorMay(a Action) bool {
	visits := p.stage.Visits()
	i := slices.IndexFunc(visits, func(v Visit) bool { return v.Visitor == a.Party && !v.Over })
	switch {
	case i < 0:
		return a.Verb == "call" || a.Verb == "chat"
	case visits[i].Offline:
		return a.Verb == "online" || a.Verb == "close"
	case a.Verb == "write":
		return visits[i].Connected
	case a.Verb == "key":
		return slices.Contains(visits[i].Tones, Menu)
	case a.Verb == "leave":
		return visits[i].Answerer != Person
	}
	return slices.Contains([]string{"reload", "offline", "hangup", "close"}, a.Verb)
}

func (p *visitPlayer) step(a Action) error {
	p.pace.Trace("%v", a)
	before := p.stage.Visits()
	damage, err := p.stage.Do(a)
	if err != nil {
		return err
	}
	if a.Verb == "wait" {
		time.Sleep(visitWait)
	}
	if a.Fault != nil {
		time.Sleep(2 * Retransmission)
	}
	if damage.Calls {
		for i, v := range p.stage.Visits() {
			if i >= len(before) || !before[i].Over {
				p.damaged = append(p.damaged, v.Name)
			}
		}
		p.hangUpAll()
	}
	time.Sleep(p.pace.Slack)
	for range 2 { // a ring time may end while they listen
		p.views = p.stage.Listen(p.pace.Listen)
		if err = p.checkPages(); err == nil {
			break
		}
		time.Sleep(p.pace.Slack)
	}
	return err
}

// checkPages compares what each page says with what its visitor and the agents hear.
func (p *visitPlayer) checkPages() error {
	var errs []error
	held := slices.ContainsFunc(p.site.Parties(), func(party string) bool { return p.views[party].Held > 0 })
	for _, v := range p.stage.Visits() {
		for party, view := range p.views {
			if v.Over && !v.Blind && slices.ContainsFunc(view.Ringing, func(caller string) bool { return strings.HasSuffix(caller, " "+v.Name) }) {
				errs = append(errs, fmt.Errorf("%s rings for %s, who has gone", party, v.Name))
			}
		}
		if v.Over || v.Offline {
			continue
		}
		heard, wrong := Nobody, ""
		for _, tone := range v.Tones {
			if strings.HasPrefix(tone, MailboxPrefix) {
				heard = Machine
			} else if tone != Menu {
				if heard = Person; !slices.Contains(p.views[tone].Tones, v.Visitor) {
					wrong = tone + " does not hear the visitor"
				}
			}
		}
		switch {
		case heard != Nobody && heard != v.Answerer:
			wrong = fmt.Sprint("the visitor hears ", v.Tones)
		case v.Answerer == Person && v.Chat && len(v.Shown) == 0:
			wrong = "nobody has written"
		case v.Answerer == Person && !v.Chat && heard == Nobody && !held && !v.InRoom:
			wrong = "the visitor hears nobody"
		}
		if wrong != "" {
			errs = append(errs, fmt.Errorf("the page of %s says that %q has answered, and %s", v.Name, v.Answerer, wrong))
		}
	}
	return errors.Join(errs...)
}

// hangUpAll has the visitors go first, so that no refusal moves a call on.
func (p *visitPlayer) hangUpAll() {
	for _, visitor := range Visitors {
		p.stage.HangUp(visitor, true)
	}
	time.Sleep(p.pace.Slack)
	for _, party := range p.site.Parties() {
		p.stage.HangUp(party, true)
	}
}

func (p *visitPlayer) finish(done []Action) error {
	p.pace.Trace("all hang up")
	p.hangUpAll()
	if time.Sleep(2 * LastTimer); slices.ContainsFunc(p.stage.Visits(), func(v Visit) bool { return v.Chat && v.Blind }) {
		time.Sleep(chatPatience)
	}
	// A phone that hangs up during a transfer, or a proxy that fails, sends no last NOTIFY.
	if slices.ContainsFunc(done, func(a Action) bool { return a.Verb == "transfer" }) &&
		slices.ContainsFunc(done, func(a Action) bool { return a.Verb == "dial" || a.Fault != nil }) {
		time.Sleep(referExpires)
	}
	errs := []error{p.stage.Leftovers(), p.checkList(), p.checkLines()}
	for party, view := range p.stage.Listen(0) {
		if !(expectation{}).allows(view) {
			errs = append(errs, fmt.Errorf("%s %v; want: is idle", party, view))
		}
	}
	return errors.Join(errs...)
}

func (p *visitPlayer) checkList() error {
	all, err := p.stage.Missed()
	errs := []error{err}
	for _, v := range p.stage.Visits() {
		rows := slices.DeleteFunc(slices.Clone(all), func(r MissedRow) bool { return r.Name != v.Name })
		least, most := 1, 1
		switch {
		case v.Message:
		case slices.Contains(p.damaged, v.Name), v.Blind && v.Served:
			least = 0
		case v.Answerer == Person, v.Limited:
			least, most = 0, 0
		}
		if len(rows) < least || len(rows) > most || v.Message && !rows[0].Message {
			errs = append(errs, fmt.Errorf("%s, whose page has last said %q, is listed as %v", v.Name, v.Answerer, rows))
		}
	}
	return errors.Join(errs...)
}

func (p *visitPlayer) checkLines() error {
	written, seen := p.stage.Lines()
	for _, v := range p.stage.Visits() {
		seen = append(seen, v.Shown...)
	}
	var errs []error
	for _, line := range written {
		if len(p.damaged) == 0 && !slices.ContainsFunc(seen, func(text string) bool { return strings.Contains(text, line) }) {
			errs = append(errs, fmt.Errorf("%q is neither shown nor reported to its author", line))
		}
	}
	return errors.Join(errs...)
}
