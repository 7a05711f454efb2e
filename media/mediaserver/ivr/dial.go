package ivr

import (
	"crypto/rand"
	"strings"
	"sync"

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
	// Report tells the transferor the final status. Only its first call counts. It is safe from any goroutine.
	Report func(status int)

	transferor string // as the proxy states it in P-Served-User
	route      []string
}

// receiveRefer returns the status for a REFER.
func (s *Session) receiveRefer(r ua.Referral) int {
	if s.record.Referral != nil {
		return 491
	}
	s.record.Referral = &r.CSeq
	s.save()
	routes := s.sip.State().Dialog.Routes
	var once sync.Once
	s.endpoint.Follow(Transfer{
		Referral: r, Service: s.record.Service.URI, CallID: strings.ToLower(rand.Text()), transferor: s.servedUser, route: s.beyondOwn(routes),
		Report: func(status int) { once.Do(func() { s.post(func() { s.report(status) }) }) },
	})
	return 202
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
	cseq := s.record.Referral
	if s.record.Referral = nil; cseq != nil && s.sip != nil && s.sip.Phase() != ua.Ended {
		s.sip.Notify(ua.Referral{CSeq: *cseq}, status, nil)
	}
}

// Dial calls the target of a transfer, or ends the call.
func (s *Session) Dial(shard Shard, t Transfer) {
	s.transfer = &t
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
	s.sip.Reinvite()
}
