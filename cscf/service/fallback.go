package service

import (
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
)

// Only the hop next to a phone sees its 100, and knows whether it is about to reconnect. So whoever
// has another target for a call says so in the INVITE, and that hop gives a silent phone up.

const (
	// noQueue is the directive of RFC 3841 §9.1 against waiting for a callee who is unreachable.
	noQueue = "no-queue"
	// responseTimeout allows for three retransmissions and for paging, and is below every ring time.
	responseTimeout = 4500 * time.Millisecond
)

// MarkFallback says in an INVITE that another target takes the call if its phones are unreachable.
func MarkFallback(m *sipmsg.Message) {
	if m.Method() == "INVITE" && !hasFallback(m) {
		m.Add(sipmsg.RequestDisposition, noQueue)
	}
}

// TakeResponseTimeout removes that mark from a request to a phone, and returns the
// transaction.Target.ResponseTimeout of the request.
func TakeResponseTimeout(m *sipmsg.Message) time.Duration {
	if !hasFallback(m) || m.ToTag() != "" {
		return 0
	}
	m.Remove(sipmsg.RequestDisposition)
	return responseTimeout
}

func hasFallback(m *sipmsg.Message) bool {
	for directive := range m.Elements(sipmsg.RequestDisposition) {
		if strings.EqualFold(directive, noQueue) {
			return true
		}
	}
	return false
}
