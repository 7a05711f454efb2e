package virtual

import (
	"net/netip"
	"sync"
	"testing"
	"time"

	"bellwether/controller/machine"
)

// processOfTest has a *Process for each test that OnOneHost runs.
var processOfTest sync.Map

// OnOneHost makes a test for synctest.Test whose servers and clients share one process, and
// so its loopback addresses. Their fixtures get it from MachineOf.
func OnOneHost(test func(*testing.T)) func(*testing.T) {
	return func(t *testing.T) {
		p := NewNetwork(1).AddHost(netip.MustParseAddr("192.0.2.1")).Start("test")
		processOfTest.Store(t, p)
		t.Cleanup(func() {
			processOfTest.Delete(t)
			p.Kill()
			time.Sleep(5 * time.Minute) // time stops with the test, so the last timeouts have to pass before
		})
		test(t)
	}
}

// MachineOf returns the machine of a test that OnOneHost runs, and for any other the real one.
func MachineOf(t testing.TB) machine.Machine {
	if p, ok := processOfTest.Load(t); ok {
		return machine.Machine{Virtual: p.(*Process)}
	}
	return machine.Machine{}
}
