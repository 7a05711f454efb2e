package api

import "fmt"

// Reconnects counts the phones on TCP, TLS and WebSocket whose connections a plan has reset.
type Reconnects struct {
	Phones  int   `json:"phones"`
	Back    int   `json:"reconnected"`
	AfterMS int64 `json:"after_ms"` // from the last step to the count
}

// String is "48 of 50 reconnected within 4.2 s", with what becomes of the others.
func (r Reconnects) String() string {
	text := fmt.Sprintf("%d of %d reconnected within %.1f s", r.Back, r.Phones, float64(r.AfterMS)/1000)
	if r.Back < r.Phones {
		text += "; others may wait for their next refresh"
	}
	return text
}
