package phone

import (
	"fmt"
	"testing"

	"github.com/emiago/sipgo/sip"
)

func TestHowManyChallengesInARowAreAnswered(t *testing.T) {
	for stale, want := range map[bool]int{false: 1, true: 3} {
		res := sip.NewResponse(401, "Unauthorized")
		res.AppendHeader(sip.NewHeader("WWW-Authenticate", fmt.Sprintf(`Digest realm="a", nonce="n", qop="auth", stale=%v`, stale)))
		var a authorization
		got := 0
		for got < 10 && a.again(res, credentials{user: "alice", password: "secret"}) {
			got++
		}
		if got != want {
			t.Errorf("stale=%v: %d challenges were answered, want %d", stale, got, want)
		}
	}
}
