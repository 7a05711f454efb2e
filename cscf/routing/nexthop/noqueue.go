package nexthop

import (
	"strings"

	"bellwether/cscf/sipmsg"
)

// noQueue is the directive of RFC 3841 §9.1 as a parameter of the top Route, which no phone sees.
const noQueue = ";no-queue"

// SetNoQueue tells the next hop not to wait for a phone to reconnect: another phone is tried next.
func SetNoQueue(m *sipmsg.Message) { m.ReplaceTop(sipmsg.Route, topRoute(m)+noQueue) }

// NoQueue reports whether the last hop has called SetNoQueue.
func NoQueue(m *sipmsg.Message) bool { return strings.HasSuffix(topRoute(m), noQueue) }

func topRoute(m *sipmsg.Message) string {
	for v := range m.Elements(sipmsg.Route) {
		return v
	}
	return ""
}
