package ibcf

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua"
)

// 100rel and timer work from end to end if the phone has them. Where a trunk requires one that the
// phone lacks, the IBCF does it on the trunk's leg.

// defaultInterval is that of RFC 4028 §4.
const defaultInterval = 30 * time.Minute

// maxRepeats bounds how often a request is sent again, with more options or after a 491.
const maxRepeats = 6

// options are the extensions that a trunk requires, or that we have added to a request for that reason.
type options struct {
	Reliable bool `cbor:",omitempty"`
	Timer    bool `cbor:",omitempty"`
}

func requires(m *sipmsg.Message, option string) bool {
	return slices.ContainsFunc(slices.Collect(m.Elements(sipmsg.Require)), func(v string) bool { return strings.EqualFold(v, option) })
}

// unrequire takes an option out of Require, and reports whether it was there.
func unrequire(m *sipmsg.Message, option string) bool {
	if !requires(m, option) {
		return false
	}
	rest := slices.DeleteFunc(slices.Collect(m.Elements(sipmsg.Require)), func(v string) bool { return strings.EqualFold(v, option) })
	if m.Remove(sipmsg.Require); len(rest) > 0 {
		m.Add(sipmsg.Require, strings.Join(rest, ", "))
	}
	return true
}

// support adds an option to Supported, unless the message has it.
func support(m *sipmsg.Message, option string) {
	if !ua.Supports(m, option) {
		m.Set(sipmsg.Supported, strings.Join(append(slices.Collect(m.Elements(sipmsg.Supported)), option), ", "))
	}
}

// relax turns what a leg's request requires into what it supports, where we can stand in.
func (b *IBCF) relax(c *call, in *leg, m *sipmsg.Message) {
	if in.Trunk == "" {
		unrequire(m, "replaces")
		return
	}
	if unrequire(m, "timer") {
		c.Required.Timer = true
		support(m, "timer")
	}
	if !requires(m, "precondition") && unrequire(m, "100rel") {
		c.Required.Reliable = true
		support(m, "100rel")
	}
}

// learn takes a trunk's refusal of a request, and reports whether another one with more options can succeed.
func (b *IBCF) learn(c *call, out *leg, request, refusal *sipmsg.Message) bool {
	if out.Trunk == "" {
		return false
	}
	added := out.last(request.Method()).Added
	switch least := ua.MinSE(refusal); {
	case refusal.Status() == 421:
		c.Required.Reliable = c.Required.Reliable || requires(refusal, "100rel")
		c.Required.Timer = c.Required.Timer || requires(refusal, "timer")
		return c.lacks(request) != added
	case refusal.Status() == 422 && added.Timer && c.MinSE == 0 && least > 0:
		c.MinSE = least
		return true
	}
	return false
}

// lacks returns what we add to a request. Without an offer, a PRACK would need the phone's answer.
func (c *call) lacks(m *sipmsg.Message) options {
	invite := m.Method() == "INVITE"
	return options{
		Reliable: c.Required.Reliable && invite && len(m.Body()) > 0 && !ua.Supports(m, "100rel"),
		Timer:    c.Required.Timer && (invite || m.Method() == "UPDATE") && !ua.Supports(m, "timer"),
	}
}

// addOptions completes a request for a leg. The trunk is asked to refresh, since its refreshes also
// show whether the phone is still there.
func (c *call) addOptions(out *leg, m *sipmsg.Message) {
	if out.Trunk == "" {
		return
	}
	added := c.lacks(m)
	if out.last(m.Method()).Added = added; added.Reliable {
		out.reliable = ua.Provisionals{}
		support(m, "100rel")
	}
	if !added.Timer {
		return
	}
	support(m, "timer")
	asked, _ := ua.SessionExpires(m)
	m.Set(sipmsg.SessionExpires, wholeSeconds(max(cmp.Or(asked, defaultInterval), c.MinSE))+";refresher=uas")
	if c.MinSE > ua.MinSE(m) {
		m.RemoveNamed("Min-SE")
		m.AddNamed("Min-SE", wholeSeconds(c.MinSE))
	}
}

func wholeSeconds(d time.Duration) string { return fmt.Sprint(int64(d / time.Second)) }

// settleTimer adapts the 2xx to an INVITE or UPDATE that was sent on a leg, before it crosses the border.
func (b *IBCF) settleTimer(c *call, out *leg, s sent, ok *sipmsg.Message) {
	interval, refresher := ua.SessionExpires(ok)
	switch c.Refresh = 0; {
	case s.Added.Timer:
		if unrequire(ok, "timer"); interval > 0 && refresher != "uas" { // the trunk declines to refresh
			c.Timer.Granted(ok)
			ok.Remove(sipmsg.SessionExpires)
			b.refreshAfter(c, c.Timer.Interval/2)
		}
	case out.Trunk == "" && c.Required.Timer && interval == 0 && s.Interval > 0: // RFC 4028 §8.2
		ok.Set(sipmsg.SessionExpires, wholeSeconds(s.Interval)+";refresher=uac")
		ok.Add(sipmsg.Require, "timer")
	}
}
