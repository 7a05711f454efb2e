package backend

import (
	"slices"
	"testing"
	"time"

	"bellwether/controller/consensus"
)

func TestElectionsAreToldOnce(t *testing.T) {
	began := time.Now()
	var got []string
	tellLeaders([]consensus.Change{{At: began, Leader: "n1"}, {At: began.Add(time.Second)}, {At: began.Add(1250 * time.Millisecond), Leader: "n2"}, {At: began.Add(3 * time.Second)}}, func(at time.Time, text string) {
		got = append(got, at.Sub(began).String()+" "+text)
	})
	if want := []string{"0s n1 is the leader", "1s no leader for 250 ms, then n2 is the leader", "3s no leader"}; !slices.Equal(got, want) {
		t.Errorf("told is %q, want %q", got, want)
	}
}
