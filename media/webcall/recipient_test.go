package webcall

import (
	"errors"
	"testing"
	"time"

	"bellwether/media/webcall/call"
)

func TestWhenTheRecipientIsInDoubt(t *testing.T) {
	before, answer, after := time.Unix(1, 0), time.Unix(2, 0), time.Unix(3, 0)
	own := recipient{Call: "own", Match: call.SameUser, Since: answer}
	moved, pickedUp := own, own
	moved.NewSource, pickedUp.Match = true, call.Dialled
	for _, tt := range []struct {
		name  string
		calls []recipient
		doubt bool
		err   error
	}{
		{"one visitor after the other", []recipient{{Match: call.SameAOR, Until: before}, own}, false, nil},
		{"the last one asked and left", []recipient{{Match: call.SameAOR, Until: before, Asked: true}, own}, true, nil},
		{"one of two has left", []recipient{{Match: call.SameAOR, Until: after}, own}, true, nil},
		{"two unnamed agents", []recipient{{Since: after}, own}, false, nil},
		{"a hold beside an earlier call", []recipient{{Since: before}, moved}, false, nil},
		{"a transfer, and then a ring group", []recipient{{Since: after}, moved}, true, nil},
		{"a pickup", []recipient{pickedUp}, true, nil},
		{"a pickup beside an own call", []recipient{{Match: call.Dialled}, own}, false, nil},
		{"two calls", []recipient{{Match: call.SameUser}, own}, false, errSeveralCalls},
		{"none", []recipient{{Since: after}, {Match: call.SameAOR, Until: after}}, false, errNoCall},
	} {
		if to, doubt, err := choose(tt.calls); !errors.Is(err, tt.err) || err == nil && to.Call != "own" || doubt.Since.IsZero() == tt.doubt {
			t.Errorf("%s: got %q, %v, %v", tt.name, to.Call, doubt, err)
		}
	}
}

func TestANamesakeInAnotherDomain(t *testing.T) {
	agents := []string{"sip:1@a.test", "sip:2@b.test", "sip:3@192.0.2.1"}
	for host, want := range map[string]bool{"B.test": true, "a.test": false, "alias.test": false, "192.0.2.1": false} {
		if got := inOtherDomain("sip:1@"+host, agents[0], agents); got != want {
			t.Errorf("%s: got %v", host, got)
		}
	}
}
