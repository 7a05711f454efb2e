package bridge

import (
	"bytes"
	"errors"
	"net"
	"net/netip"
	"strings"
	"testing"

	"bellwether/media/stream"
	"bellwether/media/webrtc/webrtctest"
)

const allAudio = "audio sendrecv 111=opus 9=G722 0=PCMU 8=PCMA 101=te/8000 96=te/48000"

func (c *call) browser(withVideo bool) Page {
	return Page{SDP: browserOffer(1, webrtctest.NewPeer(c.t, c.config.Listener.Addr())), Audio: true, Video: withVideo}
}

func TestOfferFollowsThePage(t *testing.T) {
	c := newCall(t)
	for _, tc := range []struct {
		name string
		page Page
		want string
	}{
		{"audio", c.browser(false), allAudio},
		{"video", c.browser(true), allAudio + "; video sendrecv 97=H264 96=VP8"},
		{"frames", Page{Audio: true}, "audio sendrecv 0=PCMU 8=PCMA 101=te/8000"},
		{"text", Page{}, strings.Replace(allAudio, "sendrecv", "inactive", 1)},
	} {
		c.Close()
		c.Bridge = New(c.config)
		c.setPage(tc.page)
		equal(t, "ports before the offer", c.config.Ports.InUse(), 0)
		equal(t, tc.name, outline(c.offer()), tc.want)
		equal(t, "answer to the page", c.PageAnswer() != "", tc.page.SDP != "")
	}
}

func TestPageAnswerNarrowsAndMirrorsHold(t *testing.T) {
	c := newCall(t)
	c.setPage(c.browser(true))
	first := c.pageAnswer()
	const rest = " 102=H264 120=VP8; application rejected"
	equal(t, "ringing", outline(first), "audio sendrecv 109=opus 9=G722 0=PCMU 8=PCMA; video sendrecv"+rest)
	equal(t, "version of the same answer", c.pageAnswer().Version, first.Version)

	p := c.dial("8")
	equal(t, "answered", outline(c.pageAnswer()), "audio sendrecv 8=PCMA; video inactive"+rest)
	for _, step := range []struct {
		offer, answer, page string
		hold                bool
	}{
		{"0 8|a=sendonly", "recvonly 8=PCMA", "sendonly 8=PCMA", true},
		{"8|a=inactive", "inactive 8=PCMA", "inactive 8=PCMA", true},
		{"8|c=IN IP4 0.0.0.0", "recvonly 8=PCMA", "sendonly 8=PCMA", true},
		{"9 111|a=rtpmap:111 telephone-event/8000", "sendrecv 9=G722 111=te/8000", "sendrecv 9=G722", false},
	} {
		equal(t, "answer", outline(c.answer(p.sdp(step.offer))), "audio "+step.answer)
		equal(t, "page", outline(c.pageAnswer()), "audio "+step.page+"; video inactive"+rest)
		equal(t, "hold", c.Quality().Hold, step.hold)
	}
	equal(t, "credentials", c.pageAnswer().Media[0].Pwd, first.Media[0].Pwd)
	equal(t, "re-offer", outline(c.offer()),
		"audio sendrecv 9=G722 97=opus 0=PCMU 8=PCMA 111=te/8000 96=te/48000; video sendrecv 97=H264 96=VP8")
}

func TestReoffersKeepLinesAndCountVersions(t *testing.T) {
	c := newCall(t)
	page := c.browser(true)
	c.setPage(page)
	first := c.offer()
	equal(t, "version of the same offer", c.offer().Version, first.Version)
	p := c.dial("0")
	answer := c.answer(append(p.sdp("0", vp8), "m=image 4000 udptl t38\r\n"...))
	equal(t, "added video", outline(answer), "audio sendrecv 0=PCMU; video sendrecv 96=VP8; image rejected")
	equal(t, "version", answer.Version, first.Version+1)

	equal(t, "reoffer for the same page", c.setPage(page), false)
	equal(t, "reoffer for frames", c.setPage(Page{Audio: true}), true)
	equal(t, "re-offer", outline(c.offer()), "audio sendrecv 0=PCMU 8=PCMA 101=te/8000; video rejected; image rejected")
	must(t, c.SetAnswer(p.sdp("0"), Source{}))
	equal(t, "offer due", c.NeedsOffer(), false)
}

func TestAHoldLeavesTheOfferToAnotherPeerOpen(t *testing.T) {
	hold := func() (*call, uint64) {
		c := newCall(t)
		c.setPage(c.browser(false))
		p := c.dial("8")
		c.offer()
		sdp, err := c.AnswerDuringOffer(p.sdp("8|a=sendonly"), Source{})
		must(t, err)
		answer := parse(t, sdp)
		equal(t, "answer", outline(answer), "audio recvonly 8=PCMA")
		equal(t, "hold", c.Quality().Hold, true)
		return c, answer.Version
	}

	c, _ := hold()
	must(t, c.SetAnswer(newPhone(t).sdp("9"), Source{}))
	equal(t, "page", outline(c.pageAnswer()), "audio sendrecv 9=G722; video inactive 102=H264 120=VP8; application rejected")

	c, version := hold()
	equal(t, "the next description is newer", c.offer().Version > version, true)
}

func TestPageThatChangesDuringTheOfferNeedsAnother(t *testing.T) {
	c := newCall(t)
	c.setPage(c.browser(false))
	c.offer()
	equal(t, "reoffer", c.setPage(Page{Audio: true}), false)
	must(t, c.SetAnswer(newPhone(t).sdp("9"), Source{}))
	equal(t, "offer due", c.NeedsOffer(), true)
}

func TestErrorsChangeNothing(t *testing.T) {
	c := newCall(t)
	page := c.browser(false)
	c.setPage(page)
	p := c.dial("0")
	state, answer := c.State(), c.PageAnswer()
	refused := func(err error, cause string) {
		t.Helper()
		if !errors.Is(err, ErrNotAcceptable) || !strings.Contains(err.Error(), cause) {
			t.Errorf("got %v, want ErrNotAcceptable with %q", err, cause)
		}
		if !bytes.Equal(c.State(), state) || c.PageAnswer() != answer {
			t.Errorf("%q changed the session", cause)
		}
	}
	for cause, sdp := range map[string][]byte{
		"no codec in common": p.sdp("18"), "has no audio": p.sdp(), "v=0": nil,
		"plain RTP":     bytes.ReplaceAll(p.sdp("0"), []byte("AVP"), []byte("SAVP")),
		"version of IP": p.sdp("0|c=IN IP6 ::1"), "no IP address": p.sdp("0|c=IN IP4 phone.invalid"),
	} {
		_, err := c.Answer(sdp, Source{})
		refused(err, cause)
		refused(c.SetAnswer(sdp, Source{}), cause)
	}
	for cause, edit := range map[string][2]string{
		"has no audio": {"m=audio", "m=text"}, "fingerprint": {"sha-256", "md5"}, "ICE": {"ice-pwd", "x"},
		"multiplex": {"rtcp-mux", "x"}, "role": {"actpass", "passive"}, "no codec in common": {"109 9 0 8 ", ""},
	} {
		_, err := c.SetPage(Page{SDP: strings.ReplaceAll(page.SDP, edit[0], edit[1]), Audio: true})
		refused(err, cause)
	}
}

func TestRestoreContinuesTheSession(t *testing.T) {
	c := newCall(t)
	c.setPage(c.browser(true))
	p := c.dial("8", vp8)
	c.Talk()
	last := c.answer(p.sdp("8 100|a=rtpmap:100 telephone-event/8000|a=sendonly", vp8))
	state := c.State()
	c.Close()

	var err error
	c.Bridge, err = Restore(c.config, state)
	must(t, err)
	equal(t, "ports", c.config.Ports.InUse(), 2)
	equal(t, "hold", c.Quality().Hold, true)
	again := c.offer()
	equal(t, "session", again.ID, last.ID)
	equal(t, "version", again.Version, last.Version+1)
	equal(t, "new port", again.Media[0].Port != last.Media[0].Port, true)
	equal(t, "offer", outline(again),
		"audio recvonly 8=PCMA 111=opus 9=G722 0=PCMU 100=te/8000 96=te/48000; video sendrecv 96=VP8 97=H264")
	must(t, c.SetAnswer(p.sdp("8|a=sendonly", vp8), Source{}))
	equal(t, "hold after the answer", c.Quality().Hold, true)

	page := c.connectPage(true, gcm)
	equal(t, "offer due", c.NeedsOffer(), false)
	c.answer(p.sdp("8", vp8))
	send(page, 1, 8, 1, 0, 42)
	equal(t, "payload", receive(t, p.rtp[audio]).Payload[0], 42)
}

func FuzzState(f *testing.F) {
	c := newCall(f)
	f.Add(c.State())
	c.setPage(c.browser(true))
	c.dial(pcmuWithEvents, vp8)
	f.Add(c.State())
	f.Fuzz(func(_ *testing.T, state []byte) {
		if n, _, err := decodeState(state); err == nil {
			n, _ = n.offer()
			n.local.Marshal()
		}
	})
}

func TestPortsSkipRotateAndRunOut(t *testing.T) {
	busy, err := net.ListenUDP("udp4", net.UDPAddrFromAddrPort(netip.AddrPortFrom(local, 61203)))
	must(t, err)
	defer func() { must(t, busy.Close()) }()
	c := newCall(t)
	config := c.config
	config.Ports = stream.NewPorts(newLoops(t), local, 61199, 61206)
	for _, want := range []uint16{61200, 61204, 61200} {
		c.Close()
		c.Bridge = New(config)
		c.setPage(Page{Audio: true})
		equal(t, "port", c.offer().Media[0].Port, want)
	}
	second := New(config)
	defer second.Close()
	_, err = second.SetPage(c.browser(true))
	must(t, err)
	_, err = second.Offer()
	equal(t, "out of ports", errors.Is(err, ErrNoPorts), true)
	equal(t, "ports in use", config.Ports.InUse(), 1)
}
