package ivr

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
)

// transferTimeout exceeds the three minutes for which a proxy lets the target ring.
const transferTimeout = 200 * time.Second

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
	result := make(chan error, 1)
	s.mu.Lock()
	if s.ended == "" {
		m := s.request("REFER")
		m.Add(sipmsg.ReferTo, sipmsg.NameAddr{URI: asDialled(uri, s.endpoint.Account.Domain, s.dialog.From)}.String())
		s.transfer = result
		s.endpoint.Send(m, func(r dialog.Response) {
			if r.Status() >= 300 {
				report(result, fmt.Errorf("the REFER got %d", r.Status()))
			}
		})
	}
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.transfer, s.active = nil, time.Now()
	}()
	select {
	case err := <-result:
		return err
	case <-s.done:
		return nil
	case <-time.After(transferTimeout):
		return errors.New("no NOTIFY with a final status")
	}
}

// report keeps the first result.
func report(result chan error, err error) {
	select {
	case result <- err:
	default:
	}
}

// notified handles a NOTIFY. A phone that ends the subscription before the target has
// answered goes on by itself.
func (s *Session) notified(r dialog.Request) {
	if event, _ := r.Value(sipmsg.Event); !strings.HasPrefix(strings.ToLower(event), "refer") {
		r.Reply(489)
		return
	}
	r.Reply(200)
	status := 0
	if line := strings.Fields(string(r.Body())); len(line) >= 2 {
		status, _ = strconv.Atoi(line[1])
	}
	state := strings.ToLower(strings.Join(slices.Collect(r.Named("Subscription-State")), ""))
	switch {
	case status >= 300:
		report(s.transfer, fmt.Errorf("the target answered %d", status))
	case status >= 200 || strings.HasPrefix(state, "terminated"):
		report(s.transfer, nil)
	}
}
