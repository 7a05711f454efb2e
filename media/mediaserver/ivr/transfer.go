package ivr

import (
	"strings"
	"time"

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

// asDialled writes the domain in a URI as the caller has written it in To. A phone that
// knows only a server's address may be unable to resolve the domain.
func asDialled(uri, domain, to string) string {
	target, err := sipmsg.ParseURI(uri)
	called, _ := sipmsg.ParseNameAddr(to)
	dialled, _ := sipmsg.ParseURI(called.URI)
	if err != nil || !strings.EqualFold(target.Host, domain) || dialled.Host == "" {
		return uri
	}
	target.Scheme, target.Host, target.Port = dialled.Scheme, dialled.Host, dialled.Port
	if transport, ok := dialled.Params.Value("transport"); ok {
		target.Params = target.Params.With("transport", transport)
	}
	return target.String()
}

// Transfer implements Line, by a blind transfer (RFC 3515, RFC 5589 §6). A phone that
// hangs up has taken the transfer over, so that is no error.
func (s *Session) Transfer(r Referral) error {
	if s.call.Err() != nil {
		return nil
	}
	inherited := s.referring
	if s.referring = false; !inherited {
		s.post(func() { s.sip.Refer(asDialled(r.Target, s.endpoint.Domain, s.sip.State().Dialog.From), r.referredBy()) })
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
