package cscftest_test

import (
	"testing"
	"time"

	"github.com/pion/rtp"

	"bellwether/controller/state"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/tone"
	mediasession "bellwether/media/relay/session"
)

var soundHz = map[mediasession.Sound]float64{mediasession.Music: 700, mediasession.Ringback + "DE": 1100}

func toneFrames(sound mediasession.Sound, _ string) [][]byte {
	if soundHz[sound] == 0 {
		return nil
	}
	pcm := make([]int16, 160)
	tone.NewGenerator(soundHz[sound], 8000).Fill(pcm)
	return [][]byte{g711.PCMU.Encode(nil, pcm)}
}

// hearsSound reads SRTP of one stream until it has a sound. With failover, that is after the next relay's step.
func (e *rtpEndpoint) hearsSound(sound mediasession.Sound, failover bool) {
	e.t.Helper()
	var pcm []int16
	for range 3000 {
		b := make([]byte, 1500)
		n, err := e.conn.Read(b)
		e.check(err)
		b, err = e.in.DecryptRTP(nil, b[:n], nil)
		e.check(err)
		var p rtp.Packet
		e.check(p.Unmarshal(b))
		step := int16(p.SequenceNumber - e.last.SequenceNumber)
		if p.SSRC != e.last.SSRC || step < 1 || step > 1 && !failover || int32(p.Timestamp-e.last.Timestamp) <= 0 {
			e.t.Fatalf("got %+v after %+v", p.Header, e.last)
		}
		if e.last, failover = p.Header, failover && step == 1; !failover {
			pcm = g711.PCMU.Decode(pcm, p.Payload)
		}
		if found, _ := tone.Detect(pcm[max(0, len(pcm)-tone.Block):], []float64{soundHz[sound]}); found.SNR > 20 {
			return
		}
	}
	e.t.Fatalf("got no %s", sound)
}

func TestAWaitingCallerHearsMusicAndRingbackThroughFailovers(t *testing.T) {
	runTrunkMedia(t, "SRTP", state.Trunk{SRTP: true}, func(t *testing.T, o *mediaOffice) {
		o.sounds = toneFrames
		o.replaceRelay()
		far, near := o.endpoint(o.provider, 1, 5).rekey(0, ""), o.endpoint(o.first, 2, 100)
		k := negotiates(o.first, near, o.first.Request("INVITE", outside), o.provider, far)
		o.first.Send(o.first.InDialog("ACK", k.sent, k.ok))
		o.provider.Expect(0, "ACK")
		near.reaches(far)
		hears := func(sound mediasession.Sound) {
			t.Helper()
			far.hearsSound(sound, false)
			o.Sleep(2 * time.Second)
			o.replaceRelay(func() {
				o.at(1).Die()
				o.lives(successor, true, 1)
			})
			far.hearsSound(sound, true)
		}

		hold := withAudio(o.first.InDialog("INVITE", k.sent, k.ok, "Contact: "+o.first.Contact), o.first, "a=inactive\r\n")
		o.first.Send(hold)
		o.provider.Send(far.describe(o.provider.Response(wantText(t, o.provider.Expect(0, "INVITE"), "a=sendonly"), 200)))
		wantText(t, o.first.Expect(200, "INVITE"), "a=inactive")
		o.first.Send(o.first.InDialog("ACK", hold, k.ok))
		o.provider.Expect(0, "ACK")
		hears(mediasession.Music)

		o.first.Send(o.first.InDialog("REFER", k.sent, k.ok, "Refer-To: <sip:bob@ims.test>"))
		o.first.Expect(202, "REFER")
		o.first.Answer(o.first.Expect(0, "NOTIFY"), 200)
		ringing := o.second.Expect(0, "INVITE")
		o.second.Answer(ringing, 180)
		hears(mediasession.Ringback + "DE")

		o.second.Answer(ringing, 486)
		o.first.Answer(o.first.Expect(0, "NOTIFY"), 200)
		far.hearsSound(mediasession.Music, false)
		o.provider.Send(o.provider.InDialog("BYE", k.got, k.answer))
		o.first.Answer(o.first.Expect(0, "BYE"), 200)
	})
}
