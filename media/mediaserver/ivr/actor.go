package ivr

import (
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/service"
	"bellwether/cscf/sipmsg"
)

// actor returns the parameter of our Contact that tells the call record that no person has answered.
func actor(asked Service) string {
	switch u, _ := sipmsg.ParseURI(asked.URI); {
	case asked.Full:
		return cdr.FullMailboxActor
	case service.IsDeposit(u) && !service.IsOutsideLogin(u):
		return cdr.MailboxActor
	case u.User == service.AttendantUser:
		return cdr.AttendantActor
	}
	return ""
}
