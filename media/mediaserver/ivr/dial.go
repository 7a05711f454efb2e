package ivr

import (
	"crypto/rand"
	"strings"

	"bellwether/cscf/service"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua"
	"bellwether/cscf/ua/dialog"
)

// Transfer is a REFER that a caller has sent, and the call that is to follow it.
type Transfer struct {
	ua.Referral
	Service string // the URI of the session that has got it
	CallID  string // of the new call

	result     chan<- int // capacity 1
	referredIn string     // the key of the session that has got it
	transferor string
	route      []string
}

// Report tells the transferor the final status. Only its first call counts. It is safe from any
// goroutine, and does nothing for nil.
func (t *Transfer) Report(status int) {
	if t == nil {
		return
	}
	select {
	case t.result <- status:
	default:
	}
}

// referral is a caller's REFER without a result. Its names are stored.
type referral struct {
	ua.Referral
	Transferor string // as the proxy states it in P-Served-User
}

// receiveRefer returns the status for a REFER.
func (s *Session) receiveRefer(r ua.Referral) int {
	switch pending := s.record.Referral; {
	case pending == nil:
		s.record.Referral = &referral{r, s.servedUser}
		s.save()
		s.follow()
	case pending.CSeq != r.CSeq: // else a predecessor has accepted it
		return 491
	}
	return 202
}

func (s *Session) follow() {
	r := s.record.Referral
	s.result = make(chan int, 1)
	go s.awaitResult(s.result)
	s.endpoint.Follow(Transfer{
		Referral: r.Referral, Service: s.record.Service.URI, CallID: strings.ToLower(rand.Text()),
		result: s.result, referredIn: s.key, transferor: r.Transferor, route: s.beyondOwn(s.sip.State().Dialog.Routes),
	})
}

func (s *Session) awaitResult(result <-chan int) {
	select {
	case status := <-result:
		s.post(func() { s.report(status) })
	case <-s.Done():
	}
}

// inheritTransfer lets a session that a predecessor has dialled report to the one with the REFER.
func (s *Session) inheritTransfer(referredIn *Session) {
	if referredIn != nil && referredIn.record.Referral != nil {
		referredIn.result = make(chan int, 1)
		s.transfer = &Transfer{result: referredIn.result}
	}
}

// resumeTransfer is the part of Resume for either end of a transfer.
func (s *Session) resumeTransfer() {
	s.transfer.Report(200)
	switch {
	case s.result != nil:
		go s.awaitResult(s.result)
	case s.record.Referral != nil && s.endpoint.Follow != nil: // nobody has been called yet
		s.follow()
	}
}

// beyondOwn returns the entry of a route set that leads to the proxy, if there is one.
func (s *Session) beyondOwn(routes []string) []string {
	for _, route := range routes {
		if route != s.endpoint.RecordRoute {
			return []string{route}
		}
	}
	return nil
}

// report ends the caller's REFER, if it has one.
func (s *Session) report(status int) {
	r := s.record.Referral
	s.record.Referral = nil
	if r != nil && s.sip != nil && s.sip.Phase() != ua.Ended {
		s.sip.Notify(r.Referral, status, nil)
	}
}

// Dial calls the target of a transfer, or ends the call.
func (s *Session) Dial(shard Shard, t Transfer) {
	s.transfer, s.record.ReferredIn = &t, t.referredIn
	u, _ := sipmsg.ParseURI(t.Service)
	d := dialog.Account{User: strings.TrimPrefix(u.User, service.ConferencePrefix), Domain: s.endpoint.Domain}.New(t.CallID, "", t.Target)
	d.Routes, s.first.SIP.Dialog = t.route, d
	s.attach(shard, false)
	offer, err := s.sdp.Offer()
	if err != nil {
		t.Report(503)
		s.Hangup("no RTP port")
		return
	}
	s.sip.Dial(d, offer)
	s.save()
	s.sip.Start()
}

// introduce completes the INVITE of Dial.
func (t *Transfer) introduce(invite *sipmsg.Message) {
	t.AddTo(invite)
	from, _ := invite.From()
	invite.Set(sipmsg.PAssertedIdentity, "<"+from.URI+">")
	if t.transferor != "" {
		invite.Set(sipmsg.PServedUser, t.transferor)
	}
}

// established follows the ACK of the first INVITE.
func (s *Session) established() {
	if s.transfer != nil {
		s.identify()
		s.transfer.Report(200)
	}
}

// identify completes the ID of a session that the server has dialled.
func (s *Session) identify() { s.remoteTag.Store(new(s.sip.State().Dialog.RemoteTag)) }

// rings reports whether a record is that of Dial, without an answer.
func (r *record) rings() bool { return r.SIP.Caller && r.SIP.Phase == ua.Early }

// adopt continues a predecessor's Dial with the 2xx to its INVITE.
func (s *Session) adopt(ok *sipmsg.Message) {
	st := s.first.SIP
	st.Dialog, st.Phase = st.Dialog.Confirm(ok), ua.Answered
	st.Dialog.CSeq, _ = ok.CSeq()
	s.unanswered = false
	s.sip.Restore(st)
	s.identify()
	s.transfer.Report(200)
	s.sip.Reinvite()
}
