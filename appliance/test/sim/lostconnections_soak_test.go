//go:build soak

package sim

import "testing"

// TestAConnectionIsLostByEachFault loses it by the other faults too, and for users whose P-CSCF is at any node.
func TestAConnectionIsLostByEachFault(t *testing.T) {
	for fault := range connectionFaults {
		t.Run(fault+"/by load", func(t *testing.T) { playEachMessage(t, fault, 0) })
		if fault != "node killed" {
			t.Run(fault+"/by arrival", func(t *testing.T) { playEachMessage(t, fault, byArrival) })
		}
	}
}
