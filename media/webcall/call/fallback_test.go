package call

import (
	"bytes"
	"testing"
)

// transcodingMedia spells out what an offer has.
type transcodingMedia struct{ *media }

func (transcodingMedia) Widen(refused []byte) []byte { return append([]byte("wide "), refused...) }

func (transcodingMedia) OtherProfile(refused []byte) []byte {
	if plain, ok := bytes.CutSuffix(refused, []byte(" with SRTP")); ok {
		return plain
	}
	return []byte(string(refused) + " with SRTP")
}

func TestTranscodingIsOfferedAfterBothProfiles(t *testing.T) {
	w := start(t)
	w.call.media = transcodingMedia{w.media}
	w.assign(alice)
	for i, want := range []string{"offer", "offer with SRTP", "wide offer", "wide offer with SRTP"} {
		w.want("INVITE alice")
		if got := string(w.requests[len(w.requests)-1].Body()); got != want {
			t.Fatalf("INVITE %d has %q, want %q", i+1, got, want)
		}
		w.respond("INVITE", alice, 488, "")
	}
	w.want()
}
