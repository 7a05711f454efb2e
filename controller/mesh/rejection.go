package mesh

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"sync"
	"syscall"
	"time"
)

// rejectionFor is how long a failed handshake shows that a node is there. Members are dialled
// again far sooner.
const rejectionFor = 15 * time.Second

// rejections are the nodes that answer, and with which the last handshake failed over a certificate.
type rejections struct {
	mu   sync.Mutex
	last map[string]rejection
}

type rejection struct {
	reason string
	at     time.Time
}

// certificateError is this node's refusal of the certificate of another.
type certificateError struct{ error }

func (e certificateError) Unwrap() error { return e.error }

// Rejection says in a sentence why a node that answers cannot be talked to; "" if it can, or
// does not answer. Such a node is not down.
func (m *Mesh) Rejection(node string) string {
	m.rejections.mu.Lock()
	defer m.rejections.mu.Unlock()
	if r := m.rejections.last[node]; time.Since(r.at) < rejectionFor {
		return r.reason
	}
	return ""
}

// noteDial takes the outcome of an attempt to reach a node.
func (m *Mesh) noteDial(node string, err error) {
	reason := rejectionReason(m.cfg.NodeName, node, err)
	m.rejections.mu.Lock()
	defer m.rejections.mu.Unlock()
	switch {
	case reason != "":
		if m.rejections.last == nil {
			m.rejections.last = map[string]rejection{}
		}
		m.rejections.last[node] = rejection{reason, time.Now()}
	case err == nil, errors.Is(err, syscall.ECONNREFUSED):
		delete(m.rejections.last, node)
	}
}

// rejectionReason returns "" for an error that is not about a certificate.
func rejectionReason(self, node string, err error) string {
	own, refusedHere := errors.AsType[certificateError](err)
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	alert, isAlert := errors.AsType[*net.OpError](err)
	switch {
	case refusedHere && isInvalid && invalid.Reason == x509.Expired:
		return fmt.Sprintf("node %s answers, but its certificate is valid from %s to %s, and the clock of node %s says %s: the certificate has expired, or a clock is wrong",
			node, date(invalid.Cert.NotBefore), date(invalid.Cert.NotAfter), self, date(time.Now()))
	case refusedHere:
		return fmt.Sprintf("node %s answers, but its certificate is refused: %v", node, own.error)
	case isAlert && alert.Op == "remote error" && !errors.Is(err, ErrNotServed):
		return fmt.Sprintf("node %s answers, but refuses the certificate of node %s: that has expired, or a clock is wrong", node, self)
	}
	return ""
}

func date(t time.Time) string { return t.UTC().Format(time.DateOnly) }
