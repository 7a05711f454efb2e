package call

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/webcall/protocol"
)

// Params are what is fixed when a call starts. Its CBOR keys are stored.
type Params struct {
	ID      string        `cbor:"1,keyasint"` // random, without "-"; begins every Call-ID of the call
	Group   string        `cbor:"2,keyasint"`
	Agent   string        `cbor:"3,keyasint"` // the only member that will do; "": any
	From    string        `cbor:"4,keyasint"` // as the visitor typed it
	Subject string        `cbor:"5,keyasint"`
	Video   bool          `cbor:"6,keyasint"`
	Ring    time.Duration `cbor:"7,keyasint"` // of one agent
	MaxWait time.Duration `cbor:"8,keyasint"` // until an agent answers
	Visitor string        `cbor:"9,keyasint"` // against whose limits the call counts

	Voicemail string `cbor:"10,keyasint,omitempty"` // URI that is called when no agent takes the call

	Page     string           `cbor:"11,keyasint,omitempty"` // URL, as the page states it
	Fields   []protocol.Field `cbor:"12,keyasint,omitempty"` // of the form before the call
	TextOnly bool             `cbor:"13,keyasint,omitempty"` // a chat without audio or video
	PageCall string           `cbor:"14,keyasint,omitempty"` // the page's name for the call
	Closed   bool             `cbor:"15,keyasint,omitempty"` // outside opening hours: no agent is called
	Headers  []protocol.Field `cbor:"16,keyasint,omitempty"` // see SetHeaders

	Confirm bool       `cbor:"17,keyasint,omitempty"` // an agent accepts the call by a key
	Cluster bool       `cbor:"18,keyasint,omitempty"` // the agents are the cluster's own, whose mailboxes and menus say what they are
	Hunts   bool       `cbor:"19,keyasint,omitempty"` // the agent is its ring group, which may end at a mailbox
	Address netip.Addr `cbor:"20,keyasint,omitzero"`  // of the visitor
	AllKeys bool       `cbor:"21,keyasint,omitempty"` // see mayPress
}

// leg is the SIP side of a call towards one agent.
type leg struct {
	Agent  string        `cbor:"1,keyasint"`
	Dialog dialog.Dialog `cbor:"2,keyasint"`          // set by save
	Source netip.Addr    `cbor:"3,keyasint"`          // of the last response to the INVITE
	Name   string        `cbor:"4,keyasint"`          // for the page, which is not told the URI
	Timer  ua.Timer      `cbor:"5,keyasint,omitzero"` // set by save

	Party     ua.Party `cbor:"6,keyasint,omitzero"`
	CallerID  ua.Party `cbor:"7,keyasint,omitzero"`   // of Agent, if that is another number
	Connected string   `cbor:"8,keyasint,omitempty"`  // Party, if not Agent; as an agent group lists it, if one does
	Unsure    bool     `cbor:"9,keyasint,omitempty"`  // only the 2xx named Party, which may be Agent's caller ID
	Incoming  bool     `cbor:"10,keyasint,omitempty"` // the peer has sent the INVITE
	MayRing   bool     `cbor:"11,keyasint,omitempty"` // see newParty
	Refer     *uint32  `cbor:"12,keyasint,omitempty"` // CSeq of the peer's REFER, until it is told the result

	Since   time.Time `cbor:"13,keyasint,omitzero"`  // when the party was connected
	SSRC    uint32    `cbor:"14,keyasint,omitempty"` // see noteSource
	Doubted time.Time `cbor:"15,keyasint,omitzero"`  // Since of the last Doubt that the party was told
	Bounced string    `cbor:"16,keyasint,omitempty"` // ID of the line that was refused for it

	NotifyDue ua.Outcome `cbor:"17,keyasint,omitzero"`  // set by save
	Inviting  uint32     `cbor:"18,keyasint,omitempty"` // likewise
	ACKs      []uint32   `cbor:"19,keyasint,omitempty"` // likewise

	session       *ua.Session
	referral      *ua.Referral // nil unless an agent asked for this leg
	transferor    *ua.Session  // that has sent referral
	held          bool         // by the peer's last SDP
	left          bool         // it had the call, and has it no more
	restored      bool         // the peer does not know this node yet
	answeredFirst bool         // see agents.Entry

	// What the provisional responses have told.
	progressed, rang, queued, earlyMedia bool

	actor              string // cdr.AnsweredBy of the message that has named the party
	prompted, accepted bool   // see askToAccept

	noFastUpdate bool // one is in progress, or was refused
}

// record is what another node needs to continue a call.
type record struct {
	Params  `cbor:"1,keyasint"`
	State   State     `cbor:"2,keyasint"`
	Since   time.Time `cbor:"3,keyasint"`
	Answer  time.Time `cbor:"4,keyasint"`            // of the first agent
	Callee  string    `cbor:"5,keyasint"`            // the last agent who answered
	Dialled int       `cbor:"6,keyasint"`            // Call-IDs used
	Leg     *leg      `cbor:"7,keyasint"`            // the confirmed dialog
	CallID  string    `cbor:"10,keyasint"`           // of the dialog with Callee
	To      string    `cbor:"11,keyasint,omitempty"` // what was dialled to reach Callee

	Inbox      []line      `cbor:"12,keyasint,omitempty"`
	Outbox     []*outgoing `cbor:"13,keyasint,omitempty"`
	Unanswered []*outgoing `cbor:"14,keyasint,omitempty"` // the visitor's lines since the agent's last
	HungUp     time.Time   `cbor:"15,keyasint,omitzero"`  // by the agent, while lines wait for the page
	Replied    bool        `cbor:"16,keyasint,omitempty"` // an agent has written
	Unnamed    bool        `cbor:"17,keyasint,omitempty"` // the call was answered without ringing, and no party is named yet
	LastLine   string      `cbor:"18,keyasint,omitempty"` // of the connected party, as a quotation
	LastLoss   time.Time   `cbor:"19,keyasint,omitzero"`  // see ProxyLost

	Target      string `cbor:"21,keyasint,omitempty"` // of a blind transfer, while it rings
	Unconfirmed bool   `cbor:"20,keyasint,omitempty"` // established or ended without the page's first ACK
	ByVoicemail bool   `cbor:"25,keyasint,omitempty"` // see readAnswerer
	Away        bool   `cbor:"26,keyasint,omitempty"` // the agent has been told that the page is

	Answerer Answerer  `cbor:"28,keyasint,omitempty"` // the last one; "" before an answer
	Served   time.Time `cbor:"29,keyasint,omitzero"`  // when a person first had the call

	// Set by save.
	Cancels [][]byte  `cbor:"8,keyasint"` // for the INVITEs in progress, and BYEs for the answers that await a key
	Media   []byte    `cbor:"9,keyasint"`
	Saved   time.Time `cbor:"40,keyasint,omitzero"` // by the clock of Since
}

var encoding, _ = cbor.EncOptions{Time: cbor.TimeRFC3339Nano}.EncMode()

// IDOf returns the ID of the call to which a Call-ID would belong.
func IDOf(callID string) string {
	id, _, _ := strings.Cut(callID, "-")
	return id
}

// callID returns the Call-ID of the last dialog, else that of the last attempt.
func (c *Call) callID() string { return cmp.Or(c.CallID, c.nthCallID(c.Dialled)) }

func (c *Call) nthCallID(n int) string {
	if n <= 1 {
		return c.ID
	}
	return fmt.Sprint(c.ID, "-", n)
}

// save stores the record, and then calls saved unless that is nil.
func (c *Call) save(saved func()) {
	if c.State == Ended {
		return
	}
	r := c.record
	r.Media, r.Saved = c.media.State(), c.Since.Add(time.Since(c.Since))
	for _, l := range c.legs {
		if l == c.Leg {
			st := l.session.State()
			l.Dialog, l.Timer, l.NotifyDue, l.Inviting, l.ACKs = st.Dialog, st.Timer, st.NotifyDue, st.Inviting, st.ACKs
		} else if l.awaitsKey() {
			r.Cancels = append(r.Cancels, c.bye(l))
		} else if invite := l.session.Invite(); invite != nil {
			r.Cancels = append(r.Cancels, dialog.Cancel(invite).Bytes())
		}
	}
	b, _ := encoding.Marshal(r) // its types always encode
	c.env.Save(b, saved)
}

// Restore continues a call from its record, as after a failover. open makes the
// call's Media from its state. The agent is re-INVITEd to the new media address;
// phones that still ring are cancelled, and ring again when the page has resumed.
// If open fails, Restore returns the error and a call that is ending.
func Restore(env Env, open func(state []byte) (Media, error), account dialog.Account, saved []byte) (*Call, error) {
	c := &Call{env: env, account: account, resumable: true}
	if err := cbor.Unmarshal(saved, &c.record); err != nil {
		return nil, fmt.Errorf("read the record of a web call: %w", err)
	}
	c.readAnswerer()
	for _, raw := range c.Cancels {
		if cancel, err := sipmsg.Parse(raw); err == nil {
			if env.Send(cancel, nil); c.Cluster && cancel.Method() == "CANCEL" {
				env.Release(cancel.CallID())
			}
		}
	}
	c.confirmed = !c.Answer.IsZero() && !c.Unconfirmed
	phase := ua.Established
	if c.State == Answered && c.Leg != nil && !c.Leg.Incoming {
		phase = ua.Answered
	}
	if c.State = Calling; c.Leg != nil {
		c.State = Established
		c.addLeg(c.Leg)
		c.Leg.session.Restore(ua.State{
			Dialog: c.Leg.Dialog, Phase: phase, Caller: !c.Leg.Incoming, Timer: c.Leg.Timer, Party: c.Leg.Party,
			NotifyDue: c.Leg.NotifyDue, Inviting: c.Leg.Inviting, ACKs: c.Leg.ACKs,
		})
		c.Leg.Since = cmp.Or(c.Leg.Since, c.Answer) // an old record has none
		if c.Leg.restored = true; c.Leg.Incoming {
			env.Route(c.Leg.Dialog.CallID)
		}
	}
	var err error
	if c.media, err = open(c.Media); err != nil {
		c.end(cdr.Network, 503, "the standby could not continue the call")
		return c, fmt.Errorf("restore web call %s: %w", c.ID, err)
	}
	c.Cancels, c.Media = nil, nil
	c.dropDigits()
	if c.Lost(); !c.HungUp.IsZero() {
		return c, nil
	}
	if c.Leg == nil {
		c.media.Detach()
		c.startWaiting()
	} else {
		c.media.Talk()
		c.watchActivity()
		c.Leg.session.Reinvite()
	}
	return c, nil
}
