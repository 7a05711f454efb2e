//go:build !race || soak

package branches

import (
	"fmt"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
)

// TestAPNServesItsPhonesThroughoutAPartition: each side has several PNs, so a user's new owner may be
// one that has none of its records.
//
//test:long
func TestAPNServesItsPhonesThroughoutAPartition(t *testing.T) {
	simulate(t, 7, 1, 0, func(f *firm) {
		side := f.branches[5:]
		var pairs [][2]*desk
		for _, b := range side {
			for i := range desksOfTen {
				b.desks = append(b.desks, b.newPhone(fmt.Sprint(100*b.number+i), phone.Answer, nil))
			}
			for i, d := range b.desks {
				pairs = append(pairs, [2]*desk{d, b.desks[(i+1)%len(b.desks)]})
			}
		}
		serves := func(event string) {
			began := time.Now()
			f.must(concurrently(pairs, func(pair [2]*desk) error {
				for ; time.Since(began) < partitionTime; time.Sleep(100 * time.Millisecond) {
					err := pair[0].Register(f.Context())
					if err == nil {
						_, err = pair[0].call(pair[1].uri())
					}
					if err != nil {
						return fmt.Errorf("%s, %v after the %s: %w", pair[0].user, time.Since(began), event, err)
					}
				}
				return nil
			}))
		}
		f.setRoundTrip(40 * time.Millisecond)
		time.Sleep(5 * time.Second)
		f.cutOff(side...)
		serves("cut")
		f.net.Restore()
		serves("heal")
	})
}
