package webcall

import (
	"io"
	"net/http"

	"bellwether/controller/state"
)

// maxBeacon exceeds the longest call token, in bytes.
const maxBeacon = 4 << 10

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
			s.do(func() {
				if s.call != nil && s.page.Load() == nil { // else the next page has resumed
					s.call.Left()
				}
			})
		}
		w.WriteHeader(http.StatusNoContent)
	}
}
