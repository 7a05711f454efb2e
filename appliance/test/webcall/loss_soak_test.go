//go:build soak

package webcall

import (
	"fmt"
	"testing"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
)

// watchVideo samples the decoded frames for 30 s. A freeze is that of WebRTC's statistics: a gap of
// three frames, and of at least 150 ms more than one. Unlike there, one that lasts to the end counts.
const watchVideo = `(async (fps) => {
	const read = async () => {
		const video = [...(await peers.at(-1).getStats()).values()].filter((s) => s.kind === "video");
		const [i, o] = ["inbound-rtp", "outbound-rtp"].map((type) => video.find((s) => s.type === type));
		return i && o && {frames: i.framesDecoded, nacksSent: i.nackCount, nacksReceived: o.nackCount, plisSent: i.pliCount, plisReceived: o.pliCount};
	};
	// A browser caches its statistics, so they can lag behind the first picture.
	while (!await read()) await new Promise((resolve) => setTimeout(resolve, 20));
	const freeze = Math.max(3000 / fps, 1000 / fps + 150), first = await read(), start = performance.now();
	let last = first, shown = start, frozen = 0;
	for (let over = false; !over;) {
		await new Promise((resolve) => setTimeout(resolve, 20));
		const next = await read(), now = performance.now();
		if ((over = now - start >= 30000) || next.frames !== last.frames) {
			if (now - shown >= freeze) frozen += now - shown;
			shown = now;
		}
		last = next;
	}
	for (const name in last) last[name] -= first[name];
	return {...last, frozenPercent: Math.round(1000 * frozen / (shown - start)) / 10};
})(%d)`

// baresip sends VP8, and 2 % of all UDP on one of the paths is dropped. For loss from the browser,
// baresip sends back the pictures that it decodes.
func TestVideoSurvivesLoss(t *testing.T) {
	const lose = "nft table ip loss { chain in { type filter hook input priority filter; ip saddr %v meta l4proto udp numgen random mod 100 < 2 drop; }; }"
	for _, name := range []string{"Chromium", "Firefox"} {
		t.Run(name, func(t *testing.T) {
			lan := netns.NewLAN(t, [3]byte{203, 0, 113})
			server, laptop, desk := lan.NewHost(t, 1), lan.NewHost(t, 2), lan.NewHost(t, aliceHost)
			laptop.Run(t, "ip route replace default via %v", lan.Addr(1)) // or a browser gathers no candidate
			var p proxy
			server.Do(t, func() { p = startProxy(t, lan.Addr(1), "--url", fmt.Sprintf("http://%v:8080/", lan.Addr(1))) })
			p.addGroup(t, "sales", "", fmt.Sprint("sip:alice@", lan.Addr(aliceHost)))
			var b *browser
			cameraFPS := 30
			laptop.Do(t, func() {
				if name == "Firefox" {
					b = startFirefox(t)
				} else {
					b, cameraFPS = startBrowser(t, laptop.Prefix()...), 5
				}
			})
			for _, path := range []struct {
				name      string
				to        netns.Namespace
				from, fps int
				limit     float64 // percent frozen
				config    []string
			}{
				{"to the browser", laptop, 1, 10, 3, nil},
				// baresip repeats no packet. A loss costs its frame and the next, which shows the gap.
				{"from the phone", server, aliceHost, 10, 20, nil},
				{"from the browser", server, 2, cameraFPS, 3, []string{"module vidbridge.so", "video_source vidbridge,echo", "video_display vidbridge,echo"}},
			} {
				t.Run(path.name, func(t *testing.T) {
					var alice *phone
					desk.Do(t, func() { alice = startPhone(t, "alice", lan.Addr(aliceHost), 1000, "", "", path.config...) })
					visitor := b.open(t, p.URL, "data-group=sales", "data-video=true")
					visitor.press(t, "video-call")
					alice.answer(t)
					visitor.until(t, "there is a picture", `part("[data-role=remote-video]")?.videoWidth > 16`)
					path.to.Run(t, lose, lan.Addr(path.from))
					defer path.to.Run(t, "nft delete table ip loss")
					got := evaluate[struct{ FrozenPercent, Frames, NACKsSent, NACKsReceived, PLIsSent, PLIsReceived float64 }](t, visitor, fmt.Sprintf(watchVideo, path.fps))
					e2e.Progress("%s, 2 %% loss %s, 30 s at %d frames/s: %+v", name, path.name, path.fps, got)
					if got.FrozenPercent > path.limit {
						t.Errorf("the picture was frozen for %v %% of the time, want at most %v %%", got.FrozenPercent, path.limit)
					}
					visitor.press(t, "hangup")
					p.idle(t)
				})
			}
		})
	}
}
