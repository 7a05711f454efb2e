package ua

import (
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/ua/dialog"
)

// referTimeout exceeds the three minutes for which a proxy lets the target ring.
const referTimeout = 200 * time.Second

// Referral is what a REFER asks for (RFC 3515, RFC 5589).
type Referral struct {
	Target     string // URI, without method and headers
	Replaces   string // value of that header; "" in a blind transfer
	ReferredBy string
	CSeq       uint32      // of the REFER
	Leg        private.Leg // of the INVITE, in its call
}

// ParseRefer reads a REFER. refusal is the status for one that asks for no INVITE, else 0.
func ParseRefer(m *sipmsg.Message) (r Referral, refusal int) {
	value, _ := m.Value(sipmsg.ReferTo)
	referTo, _ := sipmsg.ParseNameAddr(value)
	uri, headers, _ := strings.Cut(referTo.URI, "?")
	for header := range strings.SplitSeq(headers, "&") {
		name, escaped, _ := strings.Cut(header, "=")
		if value, err := url.PathUnescape(escaped); err == nil && strings.EqualFold(name, "Replaces") && !strings.ContainsAny(value, "\r\n") {
			r.Replaces = value
			break
		}
	}
	target, err := sipmsg.ParseURI(uri)
	if err != nil {
		return r, 400
	}
	if method, _ := target.Params.Value("method"); method != "" && method != "INVITE" {
		return r, 403
	}
	target.Params = target.Params.Without("method")
	r.Target = target.String()
	r.CSeq, _ = m.CSeq()
	r.ReferredBy, _ = m.Value(sipmsg.ReferredBy)
	if leg := private.LegOf(m); leg.Reason == private.Transfer {
		r.Leg = leg
	}
	return r, 0
}

// AddTo completes the INVITE to the target.
func (r Referral) AddTo(invite *sipmsg.Message) {
	private.SetLeg(invite, r.Leg)
	if r.Replaces != "" {
		invite.AddNamed("Replaces", r.Replaces)
	}
	if r.ReferredBy != "" {
		invite.Add(sipmsg.ReferredBy, r.ReferredBy)
	}
}

// Report completes the NOTIFY with the status of that INVITE (RFC 3515 §2.4.4).
func (r Referral) Report(notify *sipmsg.Message, status int) {
	subscription := "terminated;reason=noresource"
	if status < 200 {
		subscription = "active;expires=180"
	}
	notify.Add(sipmsg.Event, fmt.Sprint("refer;id=", r.CSeq))
	notify.AddNamed("Subscription-State", subscription)
	notify.SetBody("message/sipfrag;version=2.0", fmt.Appendf(nil, "SIP/2.0 %d %s\r\n", status, sipmsg.ReasonPhrase(status)))
}

func (s *Session) receiveRefer(r dialog.Request) {
	referral, status := ParseRefer(r.Message)
	switch {
	case status != 0:
	case s.state.Phase != Established || r.FromTag() != s.state.Dialog.RemoteTag:
		status = 491
	default:
		status = s.cfg.Refer(referral)
	}
	if status >= 300 {
		r.Reply(status)
		return
	}
	r.Respond(s.newResponse(r.Message, status))
	s.Notify(referral, 100, nil)
}

// Outcome is what a NOTIFY says of a REFER. Its names are stored.
type Outcome struct {
	CSeq   uint32 // of the REFER
	Status int
}

// Notify tells the transferor the status of the INVITE to the target. done may be nil.
func (s *Session) Notify(r Referral, status int, done func(dialog.Response)) {
	o := Outcome{r.CSeq, status}
	if status >= 200 {
		s.state.NotifyDue = o
	}
	s.Send("NOTIFY", func(m *sipmsg.Message) { r.Report(m, status) }, func(response dialog.Response) {
		if s.state.NotifyDue == o {
			s.state.NotifyDue = Outcome{}
			s.save()
		}
		tell(done, response)
	})
}

func (s *Session) repeatNotify() {
	if o := s.state.NotifyDue; o.Status != 0 && s.state.Phase != Ended {
		s.Notify(Referral{CSeq: o.CSeq}, o.Status, nil)
	}
}

// Refer asks the peer to call a URI; see Config.Referred. referredBy may be "".
func (s *Session) Refer(uri, referredBy string) {
	if s.state.Phase == Ended {
		return
	}
	s.awaitReferral()
	round := s.referral.round
	s.Send("REFER", func(m *sipmsg.Message) {
		m.Add(sipmsg.ReferTo, sipmsg.NameAddr{URI: uri}.String())
		if referredBy != "" {
			m.Add(sipmsg.ReferredBy, referredBy)
		}
	}, func(r dialog.Response) {
		switch {
		case round != s.referral.round: // a NOTIFY was faster
		case r.Status() >= 300:
			s.referred(fmt.Errorf("the REFER got %d", r.Status()))
		default:
			s.state.Referring = true
			s.save()
		}
	})
}

// Referring reports whether Config.Referred is due. After Restore it is so only for a REFER
// that the peer has accepted.
func (s *Session) Referring() bool { return s.referral.Running() }

func (s *Session) awaitReferral() {
	s.referral.Start(s.cfg.Transport, referTimeout, func() { s.referred(errors.New("no NOTIFY with a final status")) })
}

func (s *Session) referred(err error) {
	s.referral.Stop()
	s.state.Referring = false
	tell(s.cfg.Referred, err)
	s.save()
}

// receiveNotify takes the progress of our REFER. A phone that ends the subscription before the
// target has answered goes on by itself.
func (s *Session) receiveNotify(r dialog.Request) {
	if s.cfg.Referred == nil {
		r.Reply(481)
		return
	}
	if event, _ := r.Value(sipmsg.Event); !strings.HasPrefix(strings.ToLower(event), "refer") {
		r.Reply(489)
		return
	}
	status := 0
	if line := strings.Fields(string(r.Body())); len(line) >= 2 {
		status, _ = strconv.Atoi(line[1])
	}
	switch r.Reply(200); {
	case !s.Referring():
	case status >= 300:
		s.referred(fmt.Errorf("the target answered %d", status))
	case status >= 200 || strings.HasPrefix(strings.ToLower(named(r.Message, "Subscription-State")), "terminated"):
		s.referred(nil)
	}
}
