package webcall

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/media/webcall/call"
)

const (
	// lateReply is how long after a visitor has left a line may still be meant for that visitor.
	lateReply    = time.Minute
	maxPastCalls = 1024 // of a group in that time
)

var (
	errSeveralCalls = errors.New("the sender has several web calls")
	errNoCall       = errors.New("the sender has no web call, or the PBX has not named the sender in P-Asserted-Identity")
)

// recipient is a call for which a MESSAGE outside a dialog may be meant.
type recipient struct {
	Proxy state.GroupID `json:"proxy"`
	Call  string        `json:"call"`
	Agent string        `json:"agent"`
	Match call.Match    `json:"match"`          // NoMatch: anybody may have answered it
	Since time.Time     `json:"since"`          // when its party was connected
	Until time.Time     `json:"until,omitzero"` // zero while that party has it

	Asked     bool `json:"asked,omitempty"`      // see call.Snapshot
	NewSource bool `json:"new_source,omitempty"` // its party is not named, and its audio suggests a transfer
}

// choose returns the sender's call, and the latest reason to think that another is meant.
func choose(all []recipient) (to recipient, doubt call.Doubt, err error) {
	own := slices.DeleteFunc(slices.Clone(all), func(r recipient) bool { return r.Match == call.NoMatch || !r.Until.IsZero() })
	slices.SortFunc(own, func(a, b recipient) int { return cmp.Compare(b.Match, a.Match) })
	if len(own) == 0 {
		return to, doubt, errNoCall
	} else if len(own) > 1 && own[0].Match == own[1].Match {
		return to, doubt, errSeveralCalls
	}
	if to = own[0]; to.Match == call.Dialled {
		doubt = call.Doubt{Since: to.Since, Reason: "somebody else may have answered your call"}
	}
	for _, other := range all {
		var d call.Doubt
		switch {
		case other.Call == to.Call:
		case other.Asked || other.Until.After(to.Since):
			d = call.Doubt{Since: other.Until, Reason: "another visitor of yours has just left"}
		case other.Match == call.NoMatch && to.NewSource && other.Since.After(to.Since):
			d = call.Doubt{Since: other.Since, Reason: "if you have taken a later call, you cannot write to it, since the PBX has not named you"}
		}
		if d.Since.After(doubt.Since) {
			doubt = d
		}
	}
	return to, doubt, nil
}

// inOtherDomain reports whether a sender's domain has agents of its own, and is not the dialled one.
// Any other host may be a second name of the PBX.
func inOtherDomain(from, dialled string, agents []string) bool {
	domain, called := domainOf(from), domainOf(dialled)
	return domain != "" && called != "" && domain != called && slices.ContainsFunc(agents, func(a string) bool { return domainOf(a) == domain })
}

// domainOf returns "" for an IP address.
func domainOf(uri string) string {
	u, _ := sipmsg.ParseURI(uri)
	if _, err := netip.ParseAddr(strings.Trim(u.Host, "[]")); err == nil {
		return ""
	}
	return strings.ToLower(u.Host)
}

// pastCall is a call as it was before it ended or was transferred.
type pastCall struct {
	call.Snapshot
	until time.Time
}

// notePastCall remembers a call that has left its party.
func (g *group) notePastCall(before, now call.Snapshot) {
	if before.Peer == "" || before.Peer == now.Peer {
		return
	}
	before.Asked, before.Params = now.Asked, call.Params{ID: before.ID}
	g.mu.Lock()
	defer g.mu.Unlock()
	for len(g.past) == maxPastCalls || len(g.past) > 0 && time.Since(g.past[0].until) > lateReply {
		g.past = g.past[1:]
	}
	g.past = append(g.past, pastCall{before, time.Now()})
}

func (g *group) pastRecipients(from sender) (found []recipient) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, p := range g.past {
		if match := p.Match(from.URI, from.Source); match > call.Dialled && time.Since(p.until) <= lateReply {
			found = append(found, recipient{Call: p.ID, Match: match, Until: p.until, Asked: p.Asked})
		}
	}
	return found
}

// recipients answers SenderQuery.
func (g *group) recipients(_ context.Context, from sender) ([]recipient, error) {
	var found []recipient
	var unknown recipient // the latest call that anybody may have answered
	restored := g.restored.Load()
	for _, s := range g.node.allSessions(g) {
		v := s.view()
		r := recipient{Proxy: g.env.Group.ID, Call: s.id, Agent: v.Peer, Match: v.Match(from.URI, from.Source), Since: v.PeerSince}
		if r.Match != call.NoMatch && r.Match != call.SameAOR && inOtherDomain(from.URI, v.To, allAgents(g.env.State())) {
			continue
		}
		if r.Match != call.NoMatch {
			media := s.bridge()
			r.NewSource = v.SSRC != 0 && media != nil && media.PeerSSRC() != v.SSRC
			found = append(found, r)
		} else if v.PeerUnknown && v.Source == from.Source && r.Since.After(unknown.Since) {
			unknown = r
		}
	}
	if !restored || g.ctx.Err() != nil {
		return nil, errMoving
	}
	if unknown.Call != "" {
		found = append(found, unknown)
	}
	return append(found, g.pastRecipients(from)...), nil
}
