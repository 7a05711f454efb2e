// Package call is the state machine of one web call: between the page's messages on
// one side, and the SIP dialog with an agent on the other.
//
// It holds no sockets, goroutines or clocks; its effects go through Env. It does not
// choose agents (package agents does), does not read SDP (Media does), and leaves the rules
// of SIP to one ua.Session for each agent.
//
// Invariants:
//   - An INVITE is saved before it is sent, and a dialog before the page gets OK, so
//     that the standby can cancel or continue them.
//   - Every 2xx to an INVITE is acknowledged, and every dialog gets or sends a BYE.
//   - An agent is held until the last transaction with the agent has ended.
//
// Failure modes: if a record cannot be saved the call goes on, and does not survive
// a failover. A 2xx that was on its way to a proxy that died is never acknowledged;
// the agent's phone hangs up after 32 s.
package call

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/ua"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/webcall/agents"
	"bellwether/media/webcall/bridge"
	"bellwether/media/webcall/protocol"
)

// ACKTimeout is how long the page has to confirm an OK.
const ACKTimeout = 10 * time.Second

// State is the progress of a call. Its values are stored.
type State string

// The states.
const (
	Calling     State = "calling" // an agent is sought, or has not rung yet
	Queued      State = "queued"
	Waiting     State = "waiting"  // an agent's phone rings
	Answered    State = "answered" // the page's ACK is awaited
	Established State = "established"
	Ended       State = "ended"
)

// Env carries out a call's effects. No method blocks, and each callback runs later,
// in turn with the call's other events.
type Env interface {
	ua.Transport
	Now() time.Time
	// Page sends a message to the page, if one is attached. Env fills in Seq, Call,
	// Token and Backup.
	Page(m protocol.Message)
	// Save replaces the call's record, and calls saved, if not nil, once the record is
	// replicated or cannot be.
	Save(record []byte, saved func())
	// AgentOf returns the listed agent who is the party of a call to dialled, or "".
	AgentOf(p ua.Party, dialled string) string
	// AnswersFirst reports whether an earlier call has shown agents.Entry.AnswersFirst.
	AnswersFirst(agent string) bool
	// Route has the requests with a peer's Call-ID reach the call, in place of the last such Call-ID.
	Route(callID string)
	// Release has the cluster end a call of a predecessor, since a P-CSCF takes no CANCEL from another host.
	Release(callID string)
	// Failed reports why an agent was not reached.
	Failed(agent string, status int, reason string)
	// NoAudio reports that a side has become silent, once for each side and agent.
	NoAudio(q bridge.Quality)
	// Ended reports the end of the call, once. The record is obsolete.
	Ended(r cdr.Record)
}

// Media is the call's bridge.Bridge.
type Media interface {
	SetPage(p bridge.Page) (reoffer bool, err error)
	PageAnswer() string
	NeedsOffer() bool
	Offer() ([]byte, error)
	OtherProfile(refused []byte) []byte
	Widen(refused []byte) []byte
	SetAnswer(sdp []byte, from bridge.Source) error
	Answer(offer []byte, from bridge.Source) ([]byte, error)
	AnswerDuringOffer(offer []byte, from bridge.Source) ([]byte, error)
	Detach()
	Talk()
	TalkEarly()
	Prompt(on bool)
	PeerSSRC() uint32
	SendDTMF(digit byte, d time.Duration) bool
	DropDTMF()
	State() []byte
	Establish(voicemail bool)
	PageLost()
	Quality() bridge.Quality
	RequestKeyFrame()
}

// Call is not safe for concurrent use.
type Call struct {
	record
	env     Env
	media   Media
	account dialog.Account

	detached  bool
	heard     time.Time // see Heard; zero: not known
	resumable bool      // the page has a token
	confirmed bool      // the page has sent its first ACK
	asked     bool      // see Snapshot
	answer    string    // the last SDP sent to the page
	progress  int       // the code of the last Wait
	queue     agents.Assignment

	legs     []*leg // whose sessions are not closed
	tried    []string
	status   int               // why the agents that were tried failed
	declined bool              // one of them rang first
	fallback func()            // refuses the call if the voicemail fails; nil while agents are sought
	busy     []string          // agents who have answered 486 lately
	assigned agents.Assignment // of the agents who are being called
	sending  bool              // something of the outbox
	typing   *rate.Limiter

	wait, ring, retry, redial, settle, poll, ack, resume, away ua.Timeout

	inactivity inactivity
}

// Start begins a call with the page's WebCall.
func Start(env Env, media Media, account dialog.Account, p Params, m protocol.Message) *Call {
	c := &Call{env: env, media: media, account: account, Params: p, State: Calling, Since: env.Now()}
	if _, err := media.SetPage(pageOf(m)); err != nil {
		c.refuse(488, err.Error())
		return c
	}
	c.sendAnswer()
	c.startWaiting()
	c.turnAwayIfClosed()
	return c
}

func pageOf(m protocol.Message) bridge.Page {
	return bridge.Page{SDP: m.SDP, Audio: m.Audio, Video: m.Video}
}

// startWaiting bounds the time until an agent answers. After a lost transfer that time begins anew.
func (c *Call) startWaiting() {
	left := c.MaxWait
	if c.Answer.IsZero() {
		left -= c.env.Now().Sub(c.Since)
	}
	c.wait.Start(c.env, left, func() { c.unanswered(480, "no agent answered in time") })
}

// sendAnswer gives the page the answer to its offer, if that has changed.
func (c *Call) sendAnswer() {
	if answer := c.media.PageAnswer(); answer != c.answer && answer != "" && !c.detached {
		c.answer = answer
		c.env.Page(protocol.Message{Type: protocol.Media, SDP: answer})
	}
}

func (c *Call) sendWait(code int) {
	if code != c.progress {
		c.progress, c.resumable = code, true
		c.env.Page(protocol.Message{Type: protocol.Wait, Code: code})
	}
}

func (c *Call) sendOK() {
	c.answer, c.resumable, c.progress = c.media.PageAnswer(), true, 0
	m := protocol.Message{Type: protocol.OK, Agent: c.Leg.Name, SDP: c.answer}
	if a := c.answererNow(); a != Person {
		m.Answerer = string(a)
	}
	c.env.Page(m)
}

func (c *Call) sendError(to protocol.Message, code int, format string, args ...any) {
	c.env.Page(protocol.Message{Type: protocol.Error, Code: code, Reason: fmt.Sprintf(format, args...), Ref: to.Seq})
}

// Receive handles a message of the page, other than KeepAlive and frames.
func (c *Call) Receive(m protocol.Message) {
	switch {
	case c.State == Ended, m.Type == protocol.Error:
	case m.Type == protocol.EndCall:
		c.end(cdr.Caller, 487, "")
	case m.Type == protocol.ACK && c.State == Answered && c.ack.Running():
		c.confirm()
		c.establish()
	case m.Type == protocol.ACK && c.State == Established: // of the OK after a resume or a transfer
		c.confirm()
	case m.Type == protocol.Media && m.SDP != "":
		if c.setPage(m, bridge.Page{SDP: m.SDP, Audio: true, Video: c.Video}) {
			c.sendAnswer()
		}
	case m.Type == protocol.Media: // ICE-lite needs no candidates
	case m.Type == protocol.Text && c.confirmed:
		c.sendText(m)
	case m.Type == protocol.DTMF && (c.State == Established || c.earlyLeg() != nil):
		c.sendDTMF(m)
	case c.State == Answered && (m.Type == protocol.Text || m.Type == protocol.DTMF):
		c.sendError(m, 400, "%s is not expected before the ACK", m.Type)
	default:
		c.sendError(m, 400, "%s is not expected while the call is %s", m.Type, c.State)
	}
}

// setPage takes a new offer of the page, and reports whether that is acceptable.
func (c *Call) setPage(m protocol.Message, p bridge.Page) bool {
	if _, err := c.media.SetPage(p); err != nil {
		c.sendError(m, 488, "%v", err)
		return false
	}
	c.answer, c.TextOnly = "", c.TextOnly && !p.Audio && !p.Video
	c.reinviteIfStale()
	return true
}

// Resume attaches the page that sent a WebCall with the call's token. It reports
// false, after an Error, if the page's offer is not acceptable.
func (c *Call) Resume(m protocol.Message) bool {
	if !c.setPage(m, pageOf(m)) {
		return false
	}
	c.returned()
	if !c.HungUp.IsZero() {
		c.deliverLast()
		return true
	}
	defer c.redeliver()
	if c.State == Established || c.State == Answered && c.ack.Running() {
		c.sendOK()
		return true
	}
	c.sendAnswer()
	code := c.progress
	if c.progress, c.queue = 0, (agents.Assignment{}); code == 0 {
		code = 182
	}
	c.sendWait(code)
	c.turnAwayIfClosed()
	return true
}

// Terminate ends the call at an operator's request.
func (c *Call) Terminate() {
	code := 200
	if c.Answer.IsZero() {
		code = 503
	}
	c.hangUp(code, "the operator ended the call")
}

// hangUp ends the call for a cause of the proxy's own.
func (c *Call) hangUp(code int, reason string) {
	if c.State != Ended {
		c.env.Page(protocol.Message{Type: protocol.EndCall, Code: code, Reason: reason})
		c.end(cdr.Network, code, reason)
	}
}

// refuse ends a call that has no agent.
func (c *Call) refuse(code int, reason string) {
	m := protocol.Message{Type: protocol.Reject, Code: code, Reason: reason}
	switch {
	case !c.Answer.IsZero(): // a transfer failed after the transferor had left
		m.Type = protocol.EndCall
	case code == 486 || code == 600:
		m.Type = protocol.Busy
	}
	c.env.Page(m)
	c.end("", code, reason)
}

// end ends the SIP side. by is who ended the call, "" for a refusal; status counts
// only if no agent answered.
func (c *Call) end(by string, status int, reason string) {
	if c.State == Ended {
		return
	}
	for _, t := range []*ua.Timeout{&c.wait, &c.ring, &c.retry, &c.redial, &c.settle, &c.poll, &c.ack, &c.resume, &c.away} {
		t.Stop()
	}
	c.inactivity.timer.Stop()
	c.Answerer = c.answererNow()
	for _, l := range c.attempts() {
		if l.session.Hangup(); l.referral != nil {
			l.transferor.Notify(*l.referral, 487, nil)
		}
	}
	r := cdr.Record{
		ID: c.ID, CallID: c.callID(), From: c.account.AOR(), To: c.called(), Callee: c.Callee, Half: "orig",
		Start: c.Since, Answer: c.Answer, End: c.env.Now(), Status: status, Outcome: cdr.Cancelled, Reason: reason,
	}
	leg, _ := cdr.WebLeg(c.ID) // an id of cdr.NewID has that form
	r.ICID = leg.ICID
	if !c.HungUp.IsZero() {
		r.End, r.Reason, by = c.HungUp, "", cdr.Callee
	}
	switch {
	case !c.Answer.IsZero():
		r.Status, r.Outcome, r.EndedBy, r.Duration = 200, cdr.Answered, by, r.End.Sub(r.Answer).Seconds()
		if by == "" {
			r.EndedBy = cdr.Callee
		}
	case by == "":
		r.Outcome = cdr.Refused
	}
	c.asked = c.Leg != nil && c.awaitsReply()
	c.reportUnseen()
	c.State, c.Unconfirmed = Ended, !c.confirmed
	c.env.Ended(r)
}

// called returns the agent, or before an answer a URI that stands for the group.
func (c *Call) called() string {
	return cmp.Or(c.To, c.Callee, c.Agent, "sip:"+c.Group+"@webcall.invalid")
}

// Snapshot is what the shell and the dispatcher need to know of a call.
type Snapshot struct {
	Params
	CallID   string
	State    State
	Since    time.Time
	Served   time.Time // when a person first had the call; zero: none has
	Detached bool
	Position int
	To       string         // the agent, or before an answer a URI that stands for the group
	Callee   string         // the last agent who answered
	Peer     string         // the connected party
	Source   netip.Addr     // the host from which the dialog's messages come
	Caller   *agents.Caller // nil unless the call waits for an agent
	Holds    []string       // agents; an ended call without any may be forgotten
	Entry    agents.Entry   // of the agent who was dialled; zero if there is nothing to note

	PeerSince   time.Time
	PeerUnknown bool   // Peer is only what was dialled, and has not written
	SSRC        uint32 // the first of a Peer whom the PBX has not named, else 0
	Asked       bool   // the visitor has left while awaiting a reply

	// See Match.
	senders []string
	dialled string
}

// Snapshot returns the state after the last event.
func (c *Call) Snapshot() Snapshot {
	s := Snapshot{
		Params: c.Params, CallID: c.callID(), State: c.State, Since: c.Since, Served: c.Served, Detached: c.detached,
		Position: c.queue.Position, To: c.called(), Callee: c.Callee, Asked: c.asked,
	}
	for _, l := range c.legs {
		s.Holds = append(s.Holds, l.holds()...)
	}
	if c.Leg != nil {
		s.Peer, s.Source, s.senders = c.Leg.peer(), c.Leg.Source, c.Leg.senders()
		if s.PeerSince = c.Leg.Since; c.Leg.Party.URI == "" {
			s.PeerUnknown, s.SSRC = !c.Replied && c.Answerer != Mailbox, c.Leg.SSRC
		} else if c.Leg.Unsure {
			s.dialled = c.Leg.Agent
		}
		if c.Leg.CallerID.URI != "" || c.Leg.answeredFirst {
			s.Entry = agents.Entry{Agent: c.Leg.Agent, CallerID: c.Leg.CallerID, AnswersFirst: c.Leg.answeredFirst}
		}
	}
	if c.seeking() {
		s.Caller = &agents.Caller{ID: c.ID, Group: c.Group, Agent: c.Agent, Since: c.Since, Queued: c.resumable || c.State == Queued}
		s.Caller.Tried, s.Caller.Busy = slices.Concat(c.tried, c.busy), c.busy
	}
	return s
}
