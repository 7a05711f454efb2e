package bridge

import "testing"

// A browser has all four codecs, so a call with WebRTC needs no transcoding.
func TestThePageFollowsAPeerFromAnyCodecToAnyOther(t *testing.T) {
	type only struct {
		sdp        string
		peer, page uint8
	}
	all := []only{{"0", 0, 0}, {"8", 8, 8}, {"9", 9, 9}, {"111|a=rtpmap:111 opus/48000/2", 111, 109}}
	for _, first := range all {
		c := newCall(t)
		page := c.connectPage(false, gcm)
		p := c.dial(first.sdp)
		c.Talk()
		c.Establish(false)
		var seq uint16
		talks := func(o only) {
			t.Helper()
			seq++
			equal(t, "the page's codec", c.pageAnswer().Media[0].Codecs[0].PT, o.page)
			send(page, 1, o.page, seq, 960*uint32(seq), 1, 2, 3)
			equal(t, "at the peer", receive(t, p.rtp[audio]).PayloadType, o.peer)
			send(p.rtp[audio], 2, o.peer, seq, 960*uint32(seq), 1, 2, 3)
			equal(t, "at the page", receive(t, page).PayloadType, o.page)
		}
		talks(first)
		for _, next := range all {
			c.answer(p.sdp(next.sdp)) // a PBX's re-INVITE at a transfer
			talks(next)
			c.offer() // and one without SDP
			must(t, c.SetAnswer(p.sdp(first.sdp), Source{}))
			talks(first)
		}
	}
}
