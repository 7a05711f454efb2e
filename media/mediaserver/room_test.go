package mediaserver

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"bellwether/media/codec/tone"
	"bellwether/media/mediaserver/conference"
	"bellwether/media/mediaserver/ivr/prompt"
	"bellwether/media/offer"
)

const untilPromptEnds = 5 * time.Second

func TestMembersHearTheLoudestThreeOthersAlsoAfterAFailover(t *testing.T) {
	withVenue(t, func(v *venue) {
		enter := func(codec string) *guest { return v.dial(lockedRoom, colleague, codec).press(roomPIN + "#") }
		a, nextDoor := enter(offer.PCMU), v.dial(openRoom, colleague, offer.PCMU)
		time.Sleep(untilPromptEnds)
		a.wasTold(false, prompt.ConferenceAlone)
		a.hum(400, 6000)
		b, c, quiet := enter(offer.G722).hum(650, 6000), enter(offer.Opus).hum(1050, 6000), enter(offer.PCMA).hum(1750, 2500)
		first, second := enter(offer.G722), enter(offer.G722)
		outside := v.dial(lockedRoom, colleague, offer.PCMU).hum(1750, 12000)
		three := []float64{400, 650, 1050}
		all := hearing{a: {650, 1050}, b: {400, 1050}, c: {400, 650}, quiet: three, first: three, second: three, nextDoor: nil}
		v.expect("at first", all)
		v.failOver()
		v.expect("after a failover", all)

		b.direct(offer.SendOnly)
		held := hearing{a: {1050, 1750}, b: nil, quiet: {400, 1050}}
		v.expect("while one holds with music", held)
		v.failOver()
		v.expect("after a failover during the hold", held)
		b.direct(offer.SendRecv)
		v.expect("after the hold", all)

		c.hangUp()
		quiet.hangUp()
		outside.press(roomPIN + "#")
		v.expect("after two have left and one has come", hearing{a: {650, 1750}, outside: {400, 650}})
	})
}

func TestChimesTellWhoJoinsAndLeaves(t *testing.T) {
	withVenue(t, func(v *venue) {
		host := v.dial(openRoom, colleague, offer.PCMU)
		expect := func(want ...float64) {
			t.Helper()
			time.Sleep(time.Second)
			var notes []float64
			pcm, _ := host.take()
			for ; len(pcm) >= tone.Block; pcm = pcm[160:] {
				if d, _ := tone.Detect(pcm[:tone.Block], []float64{520, 780}); d.SNR > 10 {
					notes = append(notes, d.Hz)
				}
			}
			if notes = slices.Compact(notes); !slices.Equal(notes, want) {
				t.Errorf("got the notes %v, want %v", notes, want)
			}
		}
		time.Sleep(untilPromptEnds)
		host.take()
		other := v.dial(openRoom, colleague, offer.PCMU)
		expect(520, 780)
		v.failOver()
		expect()
		other.hangUp()
		expect(780, 520)
	})
}

func TestStrangersWhoGuessLockOutNoColleague(t *testing.T) {
	withVenue(t, func(v *venue) {
		for i := range 30 {
			v.dial(lockedRoom, fmt.Sprintf("sip:+49305550%d@%s", i, domain), offer.PCMU).press("0000#").hangUp()
		}
		stranger := v.dial(lockedRoom, "sip:+4940555@"+domain, offer.PCMU).press(roomPIN + "#")
		clumsy := v.dial(lockedRoom, colleague, offer.PCMU).press("471#47111#1#" + roomPIN + "#")
		member := v.dial(lockedRoom, colleague, offer.PCMU).press("1#" + roomPIN + "#")
		time.Sleep(3 * untilPromptEnds)
		stranger.wasTold(true, prompt.Unavailable)
		clumsy.wasTold(true, prompt.ConferenceWrongPIN, prompt.Goodbye)
		member.wasTold(false, prompt.ConferenceWrongPIN, prompt.ConferenceAlone)
	})
}

func TestAnUnknownRoomAndAFullOneRefuse(t *testing.T) {
	withVenue(t, func(v *venue) {
		if g := v.dial("72", colleague, offer.PCMU); g.status != 404 {
			t.Errorf("an unknown room answers %d", g.status)
		}
		var last *guest
		for range conference.MaxMembers {
			last = v.dial(openRoom, colleague, offer.PCMU)
			last.direct(offer.Inactive)
		}
		refused := v.dial(openRoom, colleague, offer.PCMU)
		last.hangUp()
		time.Sleep(time.Second)
		admitted := v.dial(openRoom, colleague, offer.PCMU)
		time.Sleep(untilPromptEnds)
		refused.wasTold(true, prompt.ConferenceFull)
		admitted.wasTold(false)
	})
}
