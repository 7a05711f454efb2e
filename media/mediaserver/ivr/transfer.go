package ivr

import (
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
)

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
func (s *Session) Transfer(uri string) error {
	if s.call.Err() != nil {
		return nil
	}
	inherited := s.referring
	if s.referring = false; !inherited {
		s.post(func() { s.sip.Refer(asDialled(uri, s.endpoint.Domain, s.sip.State().Dialog.From)) })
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
