package icscf

import (
	"errors"
	"fmt"
	"time"

	"bellwether/cscf/hss"
	"bellwether/cscf/role"
)

// Refused implements role.Refuser.
func (c *CSCF) Refused(impi string) role.Refusal { return c.refusals.Refused(impi) }

// noteAuthorization records why an outside HSS has not authorized a REGISTER, or forgets that.
func (c *CSCF) noteAuthorization(q hss.UserAuthorization, err error) {
	if c.stored(q.IMPU) {
		return
	}
	var why string
	switch _, refused := errors.AsType[*hss.Refusal](err); {
	case err == nil:
	case refused && errors.Is(err, hss.ErrUserUnknown):
		why = fmt.Sprintf("%v for %.100q; add the subscriber at the HSS", err, q.IMPU)
	case refused:
		why = fmt.Sprintf("%v for %.100q; check the subscriber's identities, barring and roaming at the HSS", err, q.IMPU)
	case errors.Is(err, hss.ErrUserUnknown): // says the embedded HSS
		return
	default:
		why = fmt.Sprintf("the UAR to the HSS failed: %v; see 'bellwether hss peers' (504)", err)
	}
	c.refusals.Put(hss.ClaimedIMPI(q.IMPI, q.IMPU, c.cfg.Domain), role.Refusal{At: time.Now(), Why: why})
}
