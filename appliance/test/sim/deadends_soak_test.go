//go:build soak

package sim

import "testing"

// TestEachWayInWhichANumberLeadsNowhere plays the whole table, which takes most of a minute.
func TestEachWayInWhichANumberLeadsNowhere(t *testing.T) { playLosses(t, losses) }
