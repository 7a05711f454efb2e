package voicemail

import (
	"bellwether/media/mediaserver/ivr"
	"bellwether/media/mediaserver/ivr/prompt"
)

// operator returns the URI that 0 reaches from a mailbox; "" if none. The operator's own mailbox
// has none, since the call would come back.
func (s *Service) operator(mailbox string) string {
	if s.Options == nil {
		return ""
	}
	number := s.Options().Operator
	if uri := "sip:" + number + "@" + s.Domain; number != "" && uri != mailbox {
		return uri
	}
	return ""
}

// playGreeting reports whether the caller has left for the operator.
func (d *deposit) playGreeting(b *Mailbox) bool {
	if d.at.Operator == "" {
		keys, operator := "#", d.operator(b.User)
		if operator != "" {
			keys += "0"
		}
		if d.Play(keys, d.greeting(b, d.at.Busy)...) != '0' {
			return false
		}
		d.at.Operator = operator
		d.checkpoint()
		d.Say(prompt.Transferring)
	}
	err := d.Transfer(ivr.Referral{Target: d.at.Operator, By: b.User, Configured: true})
	if err == nil {
		return true
	}
	d.Log.Info("the transfer to the operator has failed", "mailbox", b.User, "target", d.at.Operator, "err", err)
	d.at.Operator = ""
	d.checkpoint()
	d.DiscardKeys()
	d.Play("#", prompt.TransferFailed, prompt.LeaveMessage)
	return false
}
