package workerproc

import (
	"maps"
	"testing"
)

// An isolation leaves a process with a detour to each node through the other one.
func TestADetourEndsWhenItsRelayIsCutOff(t *testing.T) {
	var steered, atLeave map[string]string
	w := ways{steer: func(all map[string]string) { steered = all }, leave: func(string) { atLeave = steered }}
	w.set("n1", "n2")
	w.set("n2", "n1")
	told := map[string]string{"n1": "n2"}
	if w.tell(told); !maps.Equal(atLeave, told) {
		t.Errorf("the relay is left with the ways %v, want %v", atLeave, told)
	}
}
