package rx

import (
	"slices"
	"strings"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
)

// Side is the sender of a message.
type Side uint8

// The sides.
const (
	Phone Side = iota
	Far
)

func (s Side) other() Side { return 1 - s }

const (
	maxDialogs  = 8 // of a call
	maxBranches = 8
	maxToken    = 256 // bytes that are kept of a tag or a branch
)

func clip(token string) string { return token[:min(len(token), maxToken)] }

// call is the state of offer and answer (RFC 6337) in one call of one phone. It is pure.
type call struct {
	Caller    Side
	CallerTag string
	Branches  []string // of the pending initial INVITEs; successive ring groups overlap
	Invite    *exchange
	Dialogs   []dialog // the one with the latest answer is the last
	Answered  bool
	Ended     bool
}

// exchange is an offer that waits for its answer, or an INVITE that waits for an offer. It is never changed.
type exchange struct {
	CSeq       uint32
	HasOffer   bool
	InResponse bool // the answer comes in PRACK or ACK
	Streams    []stream
}

type dialog struct {
	Tag       string // the callee's
	Confirmed bool
	Pending   [2]*exchange // by side
	Agreed    []component
}

// service is what the PCRF is to know of a call.
type service struct {
	Components []component
	Forked     bool // the PCRF keeps the filters of other early dialogs too (TS 29.214 §A.3)
}

func (s service) equal(other service) bool {
	return s.Forked == other.Forked && slices.Equal(s.Components, other.Components)
}

func (c *call) service() (s service) {
	for _, d := range c.Dialogs {
		if d.Confirmed {
			return service{Components: d.Agreed}
		}
		if len(d.Agreed) > 0 {
			s = service{Components: d.Agreed, Forked: len(s.Components) > 0}
		}
	}
	return s
}

// tagsOf returns the tag of each side.
func tagsOf(m *sipmsg.Message, from Side) (tags [2]string) {
	if !m.IsRequest() {
		from = from.other()
	}
	tags[from], tags[from.other()] = clip(m.FromTag()), clip(m.ToTag())
	return tags
}

func branchOf(m *sipmsg.Message) string {
	via, _ := m.TopVia()
	return clip(via.Branch())
}

func exchangeOf(m *sipmsg.Message) *exchange {
	x := &exchange{InResponse: !m.IsRequest()}
	x.CSeq, _ = m.CSeq()
	if body := sdp.Body(m); len(body) > 0 {
		x.Streams, x.HasOffer = parseStreams(body)
	}
	return x
}

// invite takes an initial INVITE.
func (c *call) invite(m *sipmsg.Message) {
	if branch := branchOf(m); !c.Answered && len(c.Branches) < maxBranches && !slices.Contains(c.Branches, branch) {
		c.Branches = append(c.Branches, strings.Clone(branch))
		c.offer(m)
	}
}

func (c *call) offer(invite *sipmsg.Message) {
	c.Invite = exchangeOf(invite)
	for i := range c.Dialogs { // a phone may use its tag again
		c.Dialogs[i].Pending[c.Caller] = c.Invite
	}
}

// fail takes the end of the initial INVITE that has the branch of m.
func (c *call) fail(m *sipmsg.Message) {
	if i := slices.Index(c.Branches, branchOf(m)); i >= 0 {
		c.Branches = slices.Delete(c.Branches, i, i+1)
		c.Ended = len(c.Branches) == 0
	}
}

// observe takes any later message, as the phone sends or receives it.
func (c *call) observe(m *sipmsg.Message, from Side) {
	_, method := m.CSeq()
	tag, status := tagsOf(m, from)[c.Caller.other()], m.Status()
	ofCallee := method == "INVITE" && !m.IsRequest() && from != c.Caller
	i := slices.IndexFunc(c.Dialogs, func(d dialog) bool { return d.Tag == tag })
	switch {
	case m.Method() == "INVITE" && m.ToTag() == "": // a second try with more codecs
		c.offer(m)
		return
	case ofCallee && status >= 300 && !c.Answered:
		c.fail(m)
		return
	case method == "BYE" || status == 199:
		if i >= 0 && (method == "BYE" || !c.Dialogs[i].Confirmed) {
			c.Dialogs = slices.Delete(c.Dialogs, i, i+1)
			c.Ended = c.Answered && !slices.ContainsFunc(c.Dialogs, func(d dialog) bool { return d.Confirmed })
		}
		return
	case i < 0 && ofCallee && status > 100 && status < 300:
		i = c.addDialog(tag)
	}
	if i < 0 {
		return
	}
	d := c.Dialogs[i]
	if ofCallee && status/100 == 2 {
		d.Confirmed = true
	}
	// Of several confirmed dialogs the caller keeps the first, so they stay in that order.
	moves := d.negotiate(m, from) && !d.Confirmed || d.Confirmed != c.Dialogs[i].Confirmed
	if c.Dialogs[i] = d; moves {
		c.Dialogs = append(slices.Delete(c.Dialogs, i, i+1), d)
	}
	if d.Confirmed {
		c.Answered, c.Branches = true, nil
	}
}

// addDialog returns the index of a new dialog, or -1. It displaces an early one, at best one without media.
func (c *call) addDialog(tag string) int {
	if len(c.Dialogs) == maxDialogs {
		if c.Answered {
			return -1
		}
		i := max(0, slices.IndexFunc(c.Dialogs, func(d dialog) bool { return len(d.Agreed) == 0 }))
		c.Dialogs = slices.Delete(c.Dialogs, i, i+1)
	}
	d := dialog{Tag: strings.Clone(tag)}
	d.Pending[c.Caller] = c.Invite
	c.Dialogs = append(c.Dialogs, d)
	return len(c.Dialogs) - 1
}

// negotiate reports whether m has changed what is agreed.
func (d *dialog) negotiate(m *sipmsg.Message, from Side) (changed bool) {
	x, theirs, method := exchangeOf(m), d.Pending[from.other()], m.Method()
	agree := func() {
		agreed := components(from.other(), theirs.Streams, x.Streams, d.Agreed)
		changed = !slices.Equal(agreed, d.Agreed)
		d.Agreed, d.Pending[from] = agreed, nil // SDP in a later response to an earlier INVITE is a repeat
	}
	switch {
	case (method == "ACK" || method == "PRACK") && x.HasOffer && theirs != nil && theirs.InResponse:
		agree()
		d.Pending[from.other()] = nil
	case method == "INVITE", (method == "UPDATE" || method == "PRACK") && x.HasOffer:
		d.Pending[from] = x
	case m.IsRequest() || theirs == nil || theirs.InResponse || theirs.CSeq != x.CSeq:
	default:
		if x.HasOffer && m.Status() < 300 {
			if theirs.HasOffer {
				agree()
			} else {
				d.Pending[from] = x
			}
		}
		if m.Status() >= 200 {
			d.Pending[from.other()] = nil
		}
	}
	return changed
}
