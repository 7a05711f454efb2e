//go:build integration || soak

package acceptance

import (
	"fmt"
	"testing"

	"bellwether/appliance/test/e2e"
)

// The demo may kill its two PNs at any step, so no step depends on them.
//
//test:soak
func TestTheScreenOfADemoRing(t *testing.T) {
	dir := e2e.Dir(t)
	c := sit(t, dir, fmt.Sprintf(`LANG=C.UTF-8 TMPDIR=$PWD %s demo --p2p; echo ended with $?; cat`, e2e.Binary(t)))
	c.sees(`PNs: \d of 5 up`, `40 users`, `calls ok`)
	c.press("f", "1007", "Enter")
	c.sees(`Owner +[A-E] pn\d`, `Phone +sip:1007@`)
	c.press("v")
	c.sees(`sip:1007@p2p.test has no mailbox`)
	c.press("e", "1234", "Enter", "15", "Enter", "Enter", "Enter", "Enter", "Enter", "Enter", "Enter")
	c.sees(`answers after 15 s`)
	c.press("r", "End", "Enter")
	c.sees(`Virtual nodes of E ─+ 64`)
	c.press("q")
	c.sees(`Registrations lost: 0\.`, `ended with 0`)
}
