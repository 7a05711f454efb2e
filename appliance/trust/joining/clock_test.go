package joining

import (
	"testing"
	"time"

	"bellwether/appliance/trust/pki"
)

func TestACertificateIsNotRenewedByAClockThatOthersContradict(t *testing.T) {
	const day = 24 * time.Hour
	issued := time.Date(2030, time.January, 1, 0, 0, 0, 0, time.UTC)
	c := pki.Certificate{NotBefore: issued, NotAfter: issued.Add(year)}
	for _, tt := range []struct {
		name         string
		age, running time.Duration // the age by this node's clock
		w            Witnesses
		renews       bool
	}{
		{"the clocks agree", 250 * day, 0, Witnesses{Heard: true}, true},
		{"they differ by a time zone", 250 * day, 0, Witnesses{Heard: true, Ahead: 9 * time.Hour}, true},
		{"this clock is 400 days ahead", 410 * day, day, Witnesses{Heard: true, Ahead: 400 * day}, false},
		{"so it is, and a third node refuses", 410 * day, day, Witnesses{Heard: true, Ahead: 400 * day, Refused: true}, false},
		{"it is 400 days behind", -390 * day, day, Witnesses{Heard: true, Ahead: -400 * day}, false},
		{"it is wrong, and the certificate is about to end for the others", 750 * day, day, Witnesses{Heard: true, Ahead: 400 * day}, true},
		{"the node was off for a year, and the others refuse it", 410 * day, 0, Witnesses{Refused: true}, true},
		{"it is the first to start after a power cut", 410 * day, time.Minute, Witnesses{}, false},
		{"the others stay down", 250 * day, time.Hour, Witnesses{}, true},
		{"there are no others", 410 * day, 0, Witnesses{None: true}, true},
	} {
		if got := tt.w.allowRenewal(c, issued.Add(tt.age), tt.running); got != tt.renews {
			t.Errorf("%s: renews is %v", tt.name, got)
		}
	}
}
