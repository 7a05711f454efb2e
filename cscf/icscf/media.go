package icscf

import (
	"errors"
	"time"

	"bellwether/cscf/hss"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/sipmsg"
)

// locationInfo asks the HSS about the target of a request. A call also finds an S-CSCF if the
// target is an attendant, a group or a room, or, with mailboxes, an unregistered user who has services.
func (c *CSCF) locationInfo(m *sipmsg.Message, identity string, mailboxes bool, reply func(hss.LocationInfoAnswer, error)) {
	st, q := c.core.State(), hss.LocationInfo{IMPU: identity, CallID: m.CallID()}
	method := m.Method()
	switch call := method == "INVITE" || method == "CANCEL" || method == "ACK"; {
	case call && st.UserServices(identity).Attendant, call && reach.WithoutUser(st, identity, time.Now()):
		reply(hss.LocationInfoAnswer{}, nil)
	case call && mailboxes:
		c.cfg.HSS.LocationInfo(q, func(a hss.LocationInfoAnswer, err error) {
			if errors.Is(err, hss.ErrIdentityNotRegistered) && (hss.MailboxOf(st, identity) != "" || reach.Applies(st, identity)) {
				err = nil
			}
			reply(a, err)
		})
	default:
		c.cfg.HSS.LocationInfo(q, reply)
	}
}
