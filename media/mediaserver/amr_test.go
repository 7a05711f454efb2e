//go:build integration || soak

package mediaserver

import (
	"testing"
	"time"

	"bellwether/media/codec/amr/amrtest"
	"bellwether/media/offer"
)

func TestHandsetsShareARoomWithADeskPhone(t *testing.T) {
	amrtest.Install(t)
	withVenue(t, func(v *venue) {
		phone := v.dial(openRoom, colleague, offer.PCMU)
		time.Sleep(untilPromptEnds)
		wide, narrow := v.dial(openRoom, colleague, offer.AMRWB).hum(650, 6000), v.dial(openRoom, colleague, offer.AMR)
		v.expect("with both", hearing{phone.hum(400, 6000): {650}, wide: {400}, narrow: {400, 650}})
	})
}
