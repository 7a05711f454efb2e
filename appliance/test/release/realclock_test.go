//go:build integration && !soak

package release

import (
	"testing"
	"time"

	"bellwether/appliance/test/e2e"
)

// clock returns the time at which the stored data is checked, and a program whose clock shows it.
func (*release) clock(t *testing.T) (now time.Time, binary string) {
	return time.Now(), e2e.Binary(t)
}
