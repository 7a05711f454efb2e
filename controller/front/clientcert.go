package front

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"

	"bellwether/controller/front/trunktls"
)

// maxUnconfirmed is how many messages can be sent again after a refused certificate.
const maxUnconfirmed = 64

// proves reports whether the connection was opened for all of these identities, and with no
// other client certificate.
func (s *stream) proves(all []trunktls.Identity) bool {
	return !slices.ContainsFunc(all, func(id trunktls.Identity) bool { return !slices.Contains(s.identities, id) }) &&
		!slices.ContainsFunc(s.identities, func(id trunktls.Identity) bool { return id.ClientCert != "" && !slices.Contains(all, id) })
}

// clientCertificate answers a server that asks for a certificate: with a trunk's own, or else
// with the node's, unless the server has just refused that.
func (s *stream) clientCertificate(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	if own, err := trunktls.ClientCertificate(s.identities); own != nil {
		return own, err
	}
	if s.front.certificate != nil && s.refusal == nil {
		if node := s.front.certificate(); node != nil {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.unconfirmed = append([]queued{}, s.queue...)
			return node, nil
		}
	}
	return new(tls.Certificate), nil
}

// keepUnconfirmed is called with mu held, for each message that is queued.
func (s *stream) keepUnconfirmed(q queued) {
	if len(s.unconfirmed) >= maxUnconfirmed {
		s.unconfirmed = nil
	} else if s.unconfirmed != nil {
		s.unconfirmed = append(s.unconfirmed, q)
	}
}

// confirm notes that the server has sent data, and so has accepted the certificate.
func (s *stream) confirm() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unconfirmed = nil
}

// mayBeRefused reports whether the reader may yet find the refusal of the node's certificate.
func (s *stream) mayBeRefused() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.unconfirmed != nil
}

func isAlert(err error) bool {
	alert, ok := errors.AsType[*net.OpError](err)
	return ok && alert.Op == "remote error"
}

// connectFailed takes the error that ends a new connection. A server that has refused the node's
// certificate may need none, so the messages move to a connection without it.
func (f *Front) connectFailed(s *stream, err error) {
	s.mu.Lock()
	again := s.unconfirmed
	retry := len(again) > 0 && isAlert(err) && !s.ended
	if retry {
		s.queue, s.asker, s.finishing = nil, sender{}, true
	}
	s.mu.Unlock()
	if !retry {
		if s.refusal != nil {
			err = fmt.Errorf("%w, and with the node's certificate: %w; give the trunk a --client-cert", err, s.refusal)
		}
		f.dialFailed(s, err)
		return
	}
	next := &stream{front: f, at: s.at, transport: s.transport, remote: s.remote, identities: s.identities, dialled: true, refusal: err}
	if !f.dial(next, again[0]) {
		f.undelivered(again, false)
		return
	}
	for _, q := range again[1:] {
		if !next.enqueue(q) {
			f.undelivered([]queued{q}, false)
		}
	}
}
