//go:build integration || soak

package ivr

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/pion/rtp"

	"bellwether/media/codec/amr/amrtest"
	"bellwether/media/codec/g711"
	"bellwether/media/offer"
)

func TestAHandsetReachesTheServerOnceThePackageIsInstalled(t *testing.T) {
	const supported = "Supported: 100rel, precondition"
	h := handset{PT: 102, Name: offer.AMR, Rate: 8000, formats: amrtest.Offer, event: 100}
	path := amrtest.Uninstall(t)
	withPhone(t, func(p *phone) {
		p.has(p.invite(wait, h.sdp(), supported), "488 AMR Needs Package bellwether-amr", `Warning: 305 bellwether "no common codec: AMR needs the package bellwether-amr`)
	})
	amrtest.Build(t, path)
	withPhone(t, func(p *phone) {
		p.has(p.invite(wait, description("97", "a=rtpmap:97 AMR/8000", "a=fmtp:97 octet-align=1;crc=1")), "488 Not Acceptable Here")
	})
	withPhone(t, func(p *phone) {
		recorded := make(chan []byte, 1)
		p.has(p.invite(func(c Call) { recorded <- c.Record(time.Minute) }, h.sdp()), "RTP/AVP 102 100\r\n", "b=AS:37\r\n")
		p.ack("")
		p.stream(h.packets(g711.PCMU.Decode(nil, toneIn(g711.PCMU, time.Second))))
		p.rtp(phoneAddr, rtp.Header{PayloadType: h.event, Marker: true}, []byte{11, 0x80, 3, 0})
		if time.Sleep(time.Second); len(recorded) == 0 {
			t.Error("# has not ended the recording")
		}
		p.wantTone("the message", g711.PCMU.Decode(nil, <-recorded)[4000:4800])
	})
	withPhone(t, func(p *phone) {
		say := func(c Call) { c.Say(Audio(toneIn(g711.PCMU, 5*time.Second))) }
		h := handset{PT: 104, Name: offer.AMRWB, Rate: 16000, formats: "104 96 105\r\na=rtpmap:104 amr-wb/16000\r\na=fmtp:104 mode-set=0,7\r\na=rtpmap:105 telephone-event/16000"}
		p.has(p.invite(say, h.sdp()), "RTP/AVP 104 105\r\n", "a=fmtp:104 mode-set=0,7;")
		p.ack("")
		p.failOver(say)
		reinvite := <-p.requests
		p.has(reinvite.Message, "RTP/AVP 104 0 8 105 ", "a=fmtp:104 mode-set=0,7;")
		reinvite.reply(200, h.sdp())
		p.has((<-p.requests).Message, "ACK ")
		p.hearsTone(h)
		p.rtp(phoneAddr, rtp.Header{PayloadType: h.PT}, []byte{0x07, 0xc0}) // NO_DATA, and a request for mode 0
		if packets, _ := p.listen(5 * frameTime); len(packets[len(packets)-1].Payload) != 18 {
			t.Errorf("%v is not in mode 0", packets[len(packets)-1])
		}
	})
}

func TestASuccessorWithoutThePackageLeavesNoCallSilent(t *testing.T) {
	path := amrtest.Uninstall(t)
	amrtest.Build(t, path+".built")
	for _, status := range []int{488, 200} {
		if err := os.Link(path+".built", path); err != nil {
			t.Fatal(err)
		}
		withPhone(t, func(p *phone) {
			p.invite(wait, description("97 96", "a=rtpmap:97 AMR/8000"))
			p.ack("")
			if err := os.Remove(path); err != nil {
				p.Fatal(err)
			}
			p.failOver(wait)
			reinvite := <-p.requests
			p.has(reinvite.Message, "RTP/AVP 0 8 96\r\n")
			if reinvite.reply(status, description("8")); status == 200 {
				if packets, _ := p.listen(5 * frameTime); len(packets) == 0 || packets[0].PayloadType != 8 {
					p.Errorf("got %v, want PCMA", packets)
				}
				return
			}
			p.has((<-p.requests).Message, "BYE ", `Reason: Q.850;cause=65;text="AMR needs the package bellwether-amr"`)
			if cause := <-p.cause; !strings.Contains(cause, "bellwether-amr") {
				p.Errorf("the log has the cause %q", cause)
			}
		})
	}
}
