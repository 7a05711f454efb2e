package bridge

import (
	"bytes"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/pion/rtcp"

	"bellwether/media/codec/g711"
	"bellwether/media/stream/reception"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func TestStreamsContinueAcrossSources(t *testing.T) {
	c := newCall(t)
	page := c.connectPage(false, gcm)
	p := c.dial("111|a=rtpmap:111 opus/48000/2")
	c.Talk()
	for _, d := range []struct {
		from, to end
		in, out  uint8
	}{{page, p.rtp[audio], 109, 111}, {p.rtp[audio], page, 111, 109}} {
		send(d.from, 1, d.in, 65534, 0, 1)
		first := receive(t, d.to)
		equal(t, "payload type", first.PayloadType, d.out)
		equal(t, "extension", first.Extension, false)
		for _, step := range []uint16{3, 1, 1, 4} { // a gap, a late packet and its duplicate
			send(d.from, 1, d.in, 65534+step, 960*uint32(step), 1)
		}
		for _, want := range []uint16{3, 1, 4} {
			got := receive(t, d.to)
			equal(t, "sequence number", got.SequenceNumber-first.SequenceNumber, want)
			equal(t, "timestamp", got.Timestamp-first.Timestamp, 960*uint32(want))
		}
		send(d.from, 2, d.in, 7000, 1<<31, 1)
		got := receive(t, d.to)
		equal(t, "SSRC", got.SSRC, first.SSRC)
		equal(t, "sequence number", got.SequenceNumber-first.SequenceNumber, 5)
		equal(t, "timestamp continues", got.Timestamp-first.Timestamp-5*960 < 1<<28 && got.Marker, true)
	}
	q := c.Quality()
	equal(t, "counts", [4]uint64{q.Page.Received, q.Page.Lost, q.SIP.Received, q.SIP.Lost}, [4]uint64{5, 1, 5, 1})
	equal(t, "codec", q.Codec, "opus")

	c.report()
	equal(t, "packets in SR", receiveRTCP[*rtcp.SenderReport](t, p.rtcp[audio]).PacketCount > 0, true)
	equal(t, "SSRC in SDP", receiveRTCP[*rtcp.SenderReport](t, page).SSRC, c.streams[audio].down.out.ssrc)
}

func TestEarlyMediaHuntingAndResume(t *testing.T) {
	c := newCall(t)
	page := c.connectPage(false, gcm)
	first := c.dial("0")
	send(page, 1, 0, 1, 0, 1)
	eventually.True(t, soak.HangTimeout, "the page's packet has arrived", func() bool { return c.Quality().Page.Received == 1 })
	send(first.rtp[audio], 5, 0, 1, 0, 1)
	early := receive(t, page)

	c.Detach()
	send(first.rtp[audio], 5, 0, 2, 160, 2)
	eventually.True(t, soak.HangTimeout, "the packet is dropped", func() bool { return c.Quality().SIP.Strays == 1 })
	second := c.dial("0")
	stranger := newSocket(t, "127.0.0.2")
	stranger.to = second.rtp[audio].to
	send(first.rtp[audio], 5, 0, 3, 320, 3)
	send(stranger, 6, 0, 1, 0, 3)
	eventually.True(t, soak.HangTimeout, "the packets are dropped", func() bool { return c.Quality().SIP.Strays == 3 })
	send(page, 1, 0, 2, 160, 2)
	eventually.True(t, soak.HangTimeout, "the page's packet has arrived", func() bool { return c.Quality().Page.Received == 2 })
	c.Talk()
	send(page, 1, 0, 3, 320, 3)
	before := receive(t, second.rtp[audio])
	equal(t, "first payload at the phone", before.Payload[0], 3)

	page = c.connectPage(false, gcm)
	send(page, 1, 0, 3, 0, 4)
	equal(t, "sequence number at the phone", receive(t, second.rtp[audio]).SequenceNumber, before.SequenceNumber+1)
	send(second.rtp[audio], 5, 0, 900, 0, 4)
	got := receive(t, page)
	equal(t, "at the page", [2]uint32{got.SSRC, uint32(got.SequenceNumber)}, [2]uint32{early.SSRC, uint32(early.SequenceNumber + 1)})
}

func TestICERestartKeepsTheKeys(t *testing.T) {
	c := newCall(t)
	page := c.connectPage(false, gcm)
	p := c.dial("0")
	old := c.pageAnswer().Media[0]
	page.Ufrag = "restarted"
	equal(t, "reoffer", c.setPage(Page{SDP: browserOffer(1, page), Audio: true}), false)
	m := c.pageAnswer().Media[0]
	equal(t, "new credentials, old certificate", m.Ufrag != old.Ufrag && m.Fingerprint == old.Fingerprint, true)
	page.Move(c.config.Listener.Addr())
	page.Check(m.Ufrag, m.Pwd, true)
	send(p.rtp[audio], 1, 0, 1, 0, 7)
	equal(t, "payload", receive(t, page).Payload[0], 7)

	page.Ufrag = "another"
	c.setPage(Page{SDP: browserOffer(2, page), Audio: true})
	equal(t, "new certificate for a new session", c.pageAnswer().Media[0].Fingerprint != old.Fingerprint, true)
}

func TestEventsOfThePeerAreReportedOnceAndLeaveNoGap(t *testing.T) {
	c := newCall(t)
	page := c.connectPage(false, gcm)
	p := c.dial(pcmuWithEvents)
	c.answer(p.sdp("0 96|a=rtpmap:96 telephone-event/8000"))
	s := p.rtp[audio]
	send(s, 1, 0, 1, 0, 1)
	send(s, 1, 96, 2, 160, 5, 10, 0, 160) // its end is lost
	for seq := range uint16(3) {
		send(s, 1, 96, 3+seq, 800, 11, 0x8a, 3, 32)
	}
	send(s, 1, 0, 6, 1600, 2)
	first := receive(t, page)
	equal(t, "sequence number", receive(t, page).SequenceNumber, first.SequenceNumber+1)
	equal(t, "first", next(t, c.digits), event{'5', 20 * time.Millisecond})
	equal(t, "second", next(t, c.digits), event{'#', 100 * time.Millisecond})
	equal(t, "further events", len(c.digits), 0)
}

func TestSendDTMFWhileThePageIsSilent(t *testing.T) {
	c := newCall(t)
	c.setPage(Page{Audio: true})
	c.dial("0")
	equal(t, "sent without telephone-event", c.SendDTMF('1', 0), false)
	s := c.dial("0 99|a=rtpmap:99 telephone-event/8000").rtp[audio]
	c.Talk()
	must(t, c.WriteFrame(0, 0, []byte{1}))
	last := receive(t, s)
	equal(t, "queued", c.SendDTMF('*', 0) && c.SendDTMF('*', minEvent) && !c.SendDTMF('x', 0), true)
	for range 2 {
		for i, want := range [][]byte{{10, 10, 0, 160}, {10, 0x8a, 1, 64}, {10, 0x8a, 1, 64}, {10, 0x8a, 1, 64}} {
			got := receive(t, s)
			if got.PayloadType != 99 || got.SSRC != last.SSRC || got.SequenceNumber != last.SequenceNumber+1 ||
				got.Marker != (i == 0) || (got.Timestamp != last.Timestamp) != (i == 0) || !bytes.Equal(got.Payload, want) {
				t.Fatalf("packet %d: got %v % x after %v, want % x", i, got, got.Payload, last, want)
			}
			last = got
		}
	}
	must(t, c.WriteFrame(0, 4000, []byte{1}))
	equal(t, "sequence number", receive(t, s).SequenceNumber, last.SequenceNumber+1)
}

func TestFramesChangeTheLaw(t *testing.T) {
	c := newCall(t)
	c.setPage(Page{Audio: true})
	s := c.dial("8").rtp[audio]
	c.Talk()
	var atPhone, atPage []int16
	up, down := toneFrames(g711.PCMU, 440), toneFrames(g711.PCMA, 1000)
	for i := range uint32(5) {
		must(t, c.WriteFrame(0, 320*i, append(up(), up()...)))
		for j := range uint32(2) {
			got := receive(t, s)
			equal(t, "type and size", [2]int{int(got.PayloadType), len(got.Payload)}, [2]int{8, 160})
			atPhone = g711.PCMA.Decode(atPhone, got.Payload)
			send(s, 1, 8, uint16(2*i+j), 160*(2*i+j), down()...)
			atPage = g711.PCMU.Decode(atPage, next(t, c.heard))
		}
	}
	equal(t, "tone at the phone", toneOf(atPhone), 440)
	equal(t, "tone at the page", toneOf(atPage), 1000)
	equal(t, "refused", c.WriteFrame(9, 0, up()) != nil && c.WriteFrame(0, 0, make([]byte, MaxFrame+1)) != nil, true)
}

func TestKeyFrameRequestsAreTranslated(t *testing.T) {
	c := newCall(t)
	page := c.connectPage(true, gcm)
	p := c.dial("0", vp8+"|a=rtcp-fb:96 ccm fir")
	c.Talk()
	c.Establish(false)
	send(page, 11, 120, 1, 0, 1)
	equal(t, "type at the phone", receive(t, p.rtp[video]).PayloadType, 96)
	equal(t, "PLI for a new side", receiveRTCP[*rtcp.PictureLossIndication](t, page).MediaSSRC, 11)
	send(p.rtp[video], 22, 96, 1, 0, 1)
	equal(t, "type at the page", receive(t, page).PayloadType, 120)
	equal(t, "FIR for a new side", receiveRTCP[*rtcp.FullIntraRequest](t, p.rtcp[video]).FIR[0].SSRC, 22)

	c.mu.Lock()
	c.streams[video].up.requestedAt, c.streams[video].down.requestedAt = time.Time{}, time.Time{}
	c.mu.Unlock()
	pli, err := (&rtcp.PictureLossIndication{SenderSSRC: 11}).Marshal()
	must(t, err)
	page.Send(pli)
	equal(t, "FIR", receiveRTCP[*rtcp.FullIntraRequest](t, p.rtcp[video]).FIR[0].SequenceNumber, 2)
	p.rtcp[video].Send(pli)
	equal(t, "PLI", receiveRTCP[*rtcp.PictureLossIndication](t, page).MediaSSRC, 11)
}

func TestKeyFrameRequestWaitsForTheInterval(t *testing.T) {
	now := time.Now()
	f := flow{needsKeyFrame: true, requestedAt: now}
	f.in.Update(1, 1, now)
	equal(t, "early", f.keyFrameRequest(1, false, now.Add(keyFrameInterval-1)) != nil, false)
	equal(t, "due", f.keyFrameRequest(1, false, now.Add(keyFrameInterval)) != nil, true)
	equal(t, "again", f.keyFrameRequest(1, false, now.Add(time.Hour)) != nil, false)
}

// A sequence number used twice would repeat the key stream of SRTP.
func TestSequenceNumbersAreNeverReused(t *testing.T) {
	random := rand.New(rand.NewPCG(uint64(soak.Seed(t)), 0))
	f, now := flow{out: newSender()}, time.Now()
	used, highest := map[int64]bool{}, int64(f.out.seq)
	var seq uint16
	var ssrc uint32
	for range 200_000 {
		seq++
		p := packet{ssrc: ssrc, seq: seq - uint16(random.IntN(4))}
		switch n := random.IntN(1000); {
		case n == 0:
			ssrc++
			continue
		case n == 1:
			seq += uint16(random.Uint32())
			continue
		case n < 30:
			f.out.insert(&p)
		case !f.pass(audio, &p, route{rate: 8000, forward: n > 100}, true, now):
			continue
		}
		index := highest + int64(int16(p.seq-uint16(highest)))
		if used[index] {
			t.Fatalf("packet index %d is used twice", index)
		}
		used[index], highest = true, max(highest, index)
	}
}

func TestJitterAndMOS(t *testing.T) {
	var r reception.Receiver
	start := time.Now()
	for i := range 500 {
		r.Measure(uint32(160*i), 8000, start.Add(time.Duration(20*i+i%2*5)*time.Millisecond))
	}
	equal(t, "jitter", leg(&r, 0).Jitter.Round(100*time.Microsecond), 5*time.Millisecond)
	equal(t, "tenths of MOS without loss", int(10*Leg{Received: 100}.MOS()), 43)
	equal(t, "tenths of MOS with 10 % loss", int(10*Leg{Received: 90, Lost: 10}.MOS()), 33)
}

func FuzzPacket(f *testing.F) {
	f.Add([]byte{0xb1, 101, 0, 1, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 2, 0xbe, 0xde, 0, 0, 1, 0x80, 0, 160, 1})
	f.Add([]byte{0x81, 206, 0, 2, 0, 0, 0, 1, 0, 0, 0, 2})
	f.Add([]byte{0x81, 205, 0, 3, 0, 0, 0, 1, 0, 0, 0, 2, 0, 1, 0, 3})
	f.Fuzz(func(t *testing.T, data []byte) {
		readRTCP(data, time.Time{}, &flow{out: sender{ssrc: 2}}, &reception.Receiver{})
		if p, ok := parsePacket(data); ok {
			equal(t, "packet grew", len(p.append(nil)) > len(data), false)
		}
	})
}
