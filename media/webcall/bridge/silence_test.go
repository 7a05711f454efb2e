package bridge

import (
	"testing"
	"time"

	"bellwether/media/stream/reception"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func TestSilenceIsAFaultOnlyWhereAudioIsExpected(t *testing.T) {
	sends := func(pt uint8, payload ...byte) func(*call, *phone) {
		return func(c *call, p *phone) {
			send(p.rtp[audio], 1, pt, 1, 0, payload...)
			eventually.True(c.t, soak.HangTimeout, "the packet has arrived", func() bool { return c.Quality().SIP.Received == 1 })
		}
	}
	hold := func(c *call, p *phone) { c.answer(p.sdp("0|a=sendonly")) }
	for _, tt := range []struct {
		name      string
		then      func(*call, *phone)
		page, sip bool
	}{
		{"nobody ever sends", func(*call, *phone) {}, true, true},
		{"the phone stops", sends(0, 1), true, true},
		{"the phone suppresses silence", sends(reception.ComfortNoise, 60), true, false},
		{"a muted phone sends a keep-alive", sends(20), true, false},
		{"a voicemail records", func(c *call, p *phone) { c.Establish(true); sends(0, 1)(c, p) }, true, false},
		{"the call is held", hold, false, false},
		{"the hold has ended", func(c *call, p *phone) { hold(c, p); c.answer(p.sdp("0")) }, true, true},
		{"the next phone rings", func(c *call, _ *phone) { c.Detach(); c.dial("0") }, false, false},
		{"it is a chat", func(c *call, _ *phone) { c.setPage(Page{}); c.dial("0") }, false, false},
		{"the tab was closed", func(c *call, _ *phone) { c.PageLost() }, false, true},
		{"the page has resumed", func(c *call, _ *phone) { c.PageLost(); c.setPage(Page{Audio: true}) }, true, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := newCall(t)
			c.setPage(Page{Audio: true})
			p := c.dial("0")
			c.Establish(false)
			tt.then(c, p)
			q := c.qualityAt(time.Now().Add(reception.SilenceTimeout))
			equal(t, "silence of page and phone", [2]bool{q.Page.Silent, q.SIP.Silent}, [2]bool{tt.page, tt.sip})
		})
	}
}

func TestADroppedSourceIsNamedUntilAudioArrives(t *testing.T) {
	c := newCall(t)
	c.setPage(Page{Audio: true})
	p, stranger := c.dial("0"), newSocket(t, "127.0.0.2")
	c.Establish(false)
	stranger.to = p.rtp[audio].to
	send(stranger, 1, 0, 1, 0, 1)
	eventually.True(t, soak.HangTimeout, "the source is named", func() bool { return c.Quality().DroppedFrom.String() == stranger.LocalAddr().String() })

	before := time.Now()
	send(p.rtp[audio], 1, 0, 1, 0, 1)
	next(t, c.heard)
	must(t, c.WriteFrame(0, 0, []byte{0xff})) // as from a muted microphone
	q := c.qualityAt(before.Add(reception.SilenceTimeout))
	equal(t, "a fault", q.Page.Silent || q.SIP.Silent || q.DroppedFrom.IsValid(), false)
}
