package webcall

import (
	"io"
	"net/http"
	"time"

	"bellwether/controller/state"
)

// maxBeacon exceeds the longest call token, in bytes.
const maxBeacon = 4 << 10

// beaconLead is how far a beacon, which has its own connection, may overtake the end of the WebSocket.
const beaconLead = 5 * time.Second

// pageHide answers POST /pagehide, the beacon of a page that is being closed. Firefox closes the
// WebSocket before the page can give a close code, and in the same way when a link is followed.
func (n *node) pageHide(current func() *state.State) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(io.LimitReader(r.Body, maxBeacon)) // a part is no token
		token, err := verify(keyFor(current(), callUse), string(body))
		if err != nil {
			http.Error(w, "the call token "+err.Error(), http.StatusForbidden)
			return
		}
		if s := n.session(token.Subject); s != nil {
			s.do(s.beacon)
		}
		w.WriteHeader(http.StatusNoContent)
	}
}

// beacon is an event of the call. A page that is still attached is either about to close its
// WebSocket, or the next page, which has resumed.
func (s *session) beacon() {
	if c := s.page.Load(); c != nil {
		c.beacon = time.Now()
	} else if s.call != nil {
		s.call.Left()
	}
}
