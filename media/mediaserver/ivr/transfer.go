package ivr

import (
	"time"

	"bellwether/cscf/service/replace"
	"bellwether/cscf/sipmsg"
)

// Referral is a transfer.
type Referral struct {
	Target     string // URI
	By         string // the identity of the attendant or mailbox
	Configured bool   // an operator has written the target, so it may be an outside number
}

// referredBy returns the value of that header (RFC 3892); "" for none.
func (r Referral) referredBy() string {
	switch {
	case r.By == "":
		return ""
	case r.Configured:
		return "<" + r.By + ">;configured"
	}
	return "<" + r.By + ">"
}

// Transfer implements Line, by a blind transfer (RFC 3515, RFC 5589 §6). A phone that
// hangs up has taken the transfer over, so that is no error.
func (s *Session) Transfer(r Referral) error {
	if s.call.Err() != nil {
		return nil
	}
	inherited := s.referring
	if s.referring = false; !inherited {
		s.post(func() {
			dialled, _ := sipmsg.ParseNameAddr(s.sip.State().Dialog.From)
			s.sip.Refer(replace.AtHostOf(dialled.URI, r.Target, s.endpoint.Domain), r.referredBy())
		})
	}
	select {
	case err := <-s.referred:
		return err
	case <-s.Done():
		return nil
	}
}

func (s *Session) transferred(err error) {
	s.active = time.Now()
	select {
	case s.referred <- err:
	default:
	}
}
