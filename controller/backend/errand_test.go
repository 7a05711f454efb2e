package backend

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/hub"
)

func code(err error) api.Code {
	var e *api.Error
	errors.As(err, &e)
	if e == nil {
		return ""
	}
	return e.Code
}

func TestALeaderThatGoesAwayLeavesAPlanUnknown(t *testing.T) {
	for err, want := range map[error]api.Code{
		errors.New("EOF"): "unknown",
		fmt.Errorf("ask the leader: %w", consensus.ErrNoLeader): api.NoLeader, // nothing was asked
	} {
		if got := code(unanswered("n2", err)); got != want {
			t.Errorf("%v: %s, want %s", err, got, want)
		}
	}
}

func TestAPlanOutlivesAChangeOfTheLeader(t *testing.T) {
	elsewhere := api.Errorf(api.NoLeader, "the lead went elsewhere")
	for _, tt := range []struct {
		name    string
		answers []error // the last one again and again
		want    api.Code
		asked   int // 0: more than once
	}{
		{"the lead goes elsewhere, and a new leader is elected", []error{elsewhere, noLeader(), nil}, "", 3},
		{"the plan is refused", []error{api.Errorf(api.Conflict, "stale")}, api.Conflict, 1},
		{"nobody knows what became of it", []error{unanswered("n2", errors.New("EOF"))}, "unknown", 1},
		{"there is no majority", []error{noLeader()}, api.NoLeader, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began, asked := time.Now(), 0
				_, err := untilLed(t.Context(), func() (api.PlanResult, error) {
					asked++
					return api.PlanResult{}, tt.answers[min(asked, len(tt.answers))-1]
				})
				if code(err) != tt.want || tt.asked > 0 && asked != tt.asked || tt.asked == 0 && asked < 2 || time.Since(began) > 2*hub.ProposeTimeout {
					t.Errorf("%v after %d questions and %v", err, asked, time.Since(began))
				}
			})
		})
	}
}
