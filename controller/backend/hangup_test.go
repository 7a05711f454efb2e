package backend

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/controller/state"
	"bellwether/cscf/service/release"
)

func TestAHangUpThatLeavesCallsIsAnError(t *testing.T) {
	call, user, one, down := release.Order{CallID: "c"}, release.Order{IMPI: "alice"}, []string{"c"}, []state.GroupID{3}
	for _, tt := range []struct {
		name   string
		order  release.Order
		result release.Result
		failed []state.GroupID
		want   string
	}{
		{"the call is ended while another worker is down", call, release.Result{Ended: one}, down, "<nil>"},
		{"the call may be at a worker that is down", call, release.Result{}, down, "did not confirm"},
		{"the call is an emergency call", call, release.Result{Emergency: one}, nil, "is an emergency call"},
		{"the user has only an emergency call", user, release.Result{Emergency: one}, nil, "<nil>"},
		{"the user may have more calls", user, release.Result{Ended: one}, down, "others may go on"},
		{"an earlier version has stored the call", user, release.Result{Kept: one}, nil, "before an upgrade"},
	} {
		if err := hangUpError(state.New(), tt.order, tt.result, tt.failed); !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%s: %v, want %q", tt.name, err, tt.want)
		}
	}
}
