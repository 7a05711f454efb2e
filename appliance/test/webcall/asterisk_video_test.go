//go:build interop

package webcall

import (
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/e2e"
)

// timeFirstPicture sets firstPicture to the milliseconds from the answer to the first decoded frame.
const timeFirstPicture = `{
	window.answered = window.firstPicture = undefined;
	setInterval(() => {
		if (widget().dataset.state === "connected") answered ??= performance.now();
		if (answered && part("[data-role=remote-video]")?.videoWidth > 16) window.firstPicture ??= performance.now() - answered;
	}, 10);
	true
}`

// countKeyFrames counts the packets of a host that have VP8's start code (RFC 6386 §9.1).
const countKeyFrames = "nft table ip video { chain in { type filter hook input priority filter; ip saddr %s meta l4proto udp @th,216,24 0x9d012a counter; }; }"

// baresip answers at once, sends a key frame with its 200, and ignores the FIR by which Asterisk
// asks for another. Its next key frame comes after 12 s. Asterisk itself drops the first one if it
// has not bridged the call by then; such a call is reported, and cannot be measured.
func TestAsteriskFirstPicture(t *testing.T) {
	o := startAsterisk(t, asteriskSetup{}).serve(t, "--agent", "1003")
	var carol *phone
	o.net.company.NewHost(t, asteriskHost+3).Do(t, func() {
		carol = startPhone(t, "1003", o.net.company.Private.Addr(asteriskHost+3), 1000, o.server, "answermode=auto")
	})
	browsers := map[string]*browser{"Chromium": o.browser}
	o.net.laptop.Do(t, func() { browsers["Firefox"] = startFirefox(t) })
	browsers["Firefox"].site = o.browser.site // which may call
	pace := time.Tick(7 * time.Second)        // both are one visitor, who may start 10 calls a minute
	for name, b := range browsers {
		measured := 0
		for call := 0; call < 20 && measured < 3; call++ {
			<-pace
			o.machine.Run(t, countKeyFrames, o.server)
			visitor := b.open(t, o.URL, "data-video=true")
			evaluate[bool](t, visitor, timeFirstPicture)
			visitor.press(t, "video-call")
			visitor.until(t, "there is a picture, or it is late", "firstPicture !== undefined || performance.now() - answered > 2000")
			took := time.Duration(evaluate[float64](t, visitor, "firstPicture ?? performance.now() - answered")) * time.Millisecond
			counter, err := o.machine.Command("nft", "list table ip video").Output()
			must(t, err)
			if strings.Contains(string(counter), "packets 0 ") {
				e2e.Progress("%s: Asterisk did not pass the key frame on", name)
			} else if measured++; took < 2*time.Second {
				e2e.Progress("%s: the first picture came %v after the answer", name, took)
			} else {
				t.Errorf("%s: there is no picture 2 s after the answer", name)
			}
			o.machine.Run(t, "nft delete table ip video")
			visitor.hangsUpOn(t, carol)
			o.ended(t)
		}
		if measured == 0 {
			t.Errorf("%s: no call began with a key frame", name)
		}
	}
}
