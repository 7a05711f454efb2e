package guard

import "time"

// Bounds of ReconnectRate.
const (
	minReconnectRate = 20
	maxReconnectRate = 1000
)

// ReconnectRate is how many phones may reconnect in a second. With two requests for each, they
// take four fifths of what one source, and all strangers, may send.
func (g *Guard) ReconnectRate() float64 {
	l := g.limits.Load()
	requests := float64(time.Second) / float64(max(l.messages.every, l.strangers.every, 1))
	return min(max(0.4*requests, minReconnectRate), maxReconnectRate)
}
