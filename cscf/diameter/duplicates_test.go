package diameter

import (
	"testing"
	"time"

	"bellwether/cscf/diameter/diametertest"
)

// RFC 6733 (§3): A duplicate has the Origin-Host, session and End-to-End Identifier of its
// original. The stored answers are bounded in size and age.
func TestDuplicates(t *testing.T) {
	request := func(host, session string) *Message { return lir(OriginHost.Text(host), SessionID.Text(session)) }
	for _, c := range []struct {
		name      string
		second    *Message
		pause     time.Duration
		megabytes int // of answers in between
		handled   bool
	}{
		{"the same request is not handled again", request("a", "1"), 10 * time.Second, 1, false},
		{"another host has the same identifier", request("b", "1"), 0, 0, true},
		{"another session has the same identifier", request("a", "2"), 0, 0, true},
		{"an old answer is forgotten", request("a", "1"), 2 * time.Minute, 0, true},
		{"an answer is displaced by others", request("a", "1"), 0, 10, true},
	} {
		inBubble(t, c.name, func(t *testing.T, _ *diametertest.Network) {
			var d Duplicates
			handles := func(m *Message) (handled bool) {
				d.Answer(m, func() *Message {
					handled = true
					return Identity{"hss", "test"}.Answer(m, Success, UserData.Bytes(make([]byte, 256<<10)))
				})
				return handled
			}
			handles(request("a", "1"))
			time.Sleep(c.pause)
			for range 4 * c.megabytes {
				handles(lir())
			}
			if got := handles(c.second); got != c.handled {
				t.Errorf("handled: got %t, want %t", got, c.handled)
			}
		})
	}
}
