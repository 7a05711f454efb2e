package workerproc

import (
	"maps"
	"testing"

	"bellwether/appliance/config"
	"bellwether/controller/link"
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

// At the end of an isolation, a link can return directly although its dial began as a detour.
func TestAnUnusedDetourDelaysNoLaterOne(t *testing.T) {
	var steered map[string]string
	l := &links{
		p: &Process{cfg: &config.Config{}}, order: []string{"n2", "n3"}, cut: func(string) bool { return false },
		ways: ways{steer: func(all map[string]string) { steered = all }, leave: func(string) {}},
	}
	d := detour{links: l, node: "n3"}
	defer d.end()
	d.after(true, link.ErrSilent)
	l.ways.avoid("n2")
	if d.after(true, link.ErrSilent); steered["n3"] != "n2" {
		t.Errorf("after the direct link has fallen silent, the ways are %v", steered)
	}
}
