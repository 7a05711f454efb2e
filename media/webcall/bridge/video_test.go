package bridge

import (
	"bytes"
	"fmt"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/rtcp"

	"bellwether/media/offer"
	"bellwether/media/stream/secure"
	"bellwether/media/webrtc/webrtctest"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

const vp8WithNACK = vp8 + "|a=rtcp-fb:* nack|a=rtcp-fb:* nack pli"

// videoSide is the page or the phone of a video call.
type videoSide struct {
	rtp, rtcp end
	pt        uint8
}

func (s videoSide) send(numbers ...uint16) {
	for _, seq := range numbers {
		send(s.rtp, 7, s.pt, seq, 3000*uint32(seq), byte(seq))
	}
}

func nackOf(t testing.TB, ssrc uint32, numbers ...uint16) []byte {
	data, err := rtcp.TransportLayerNack{SenderSSRC: 7, MediaSSRC: ssrc, Nacks: rtcp.NackPairsFromSequenceNumbers(numbers)}.Marshal()
	must(t, err)
	return data
}

// encrypted is a socket of a phone that uses SRTP. It forgets what it has received, as if that were lost.
type encrypted struct {
	*socket
	out       *secure.Session
	own, peer offer.Crypto
}

func (e encrypted) Send(b []byte) { e.socket.Send(e.out.Encrypt(b, time.Now())) }

func (e encrypted) Receive() []byte {
	var in secure.Session
	in.SetKeys(e.own, e.peer)
	return in.Decrypt(e.socket.Receive())
}

// videoCall establishes a call in which each side has sent packet 1, and was asked for a key frame.
func videoCall(c *call, formats string, srtp bool) (page, phone videoSide) {
	peer := c.connectPage(true, gcm)
	p := c.dial("0", formats)
	page, phone = videoSide{peer, peer, 120}, videoSide{p.rtp[video], p.rtcp[video], 96}
	if srtp {
		key, out := offer.NewCrypto(), new(secure.Session)
		ours := c.answer(bytes.ReplaceAll(p.sdp("0", formats+"|a=crypto:"+key.String()), []byte("AVP 96"), []byte("SAVP 96"))).Media[video].Crypto
		out.SetKeys(key, ours)
		phone.rtp, phone.rtcp = encrypted{p.rtp[video], out, key, ours}, encrypted{p.rtcp[video], out, key, ours}
	}
	c.Talk()
	c.Establish(false)
	for _, sides := range [][2]videoSide{{page, phone}, {phone, page}} {
		sides[0].send(1)
		receive(c.t, sides[1].rtp)
		receiveRTCP[*rtcp.PictureLossIndication](c.t, sides[0].rtcp)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.streams[video].up.requestedAt, c.streams[video].down.requestedAt = time.Time{}, time.Time{}
	return page, phone
}

func TestLostVideoIsRepairedOnBothLegs(t *testing.T) {
	for _, srtp := range []bool{false, true} {
		c := newCall(t)
		page, phone := videoCall(c, vp8WithNACK, srtp)
		equal(t, "NACK in both descriptions", c.pageAnswer().Media[video].NACK && c.offer().Media[video].NACK, true)
		for _, sides := range [][2]videoSide{{page, phone}, {phone, page}} {
			from, to := sides[0], sides[1]
			from.send(2)
			lost := receive(t, to.rtp)
			to.rtcp.Send(nackOf(t, lost.SSRC, lost.SequenceNumber))
			equal(t, "the repeated packet", receive(t, to.rtp).String(), lost.String())

			from.send(5)
			equal(t, "the proxy's NACK", fmt.Sprint(receiveRTCP[*rtcp.TransportLayerNack](t, from.rtcp).Nacks[0].PacketList()), "[3 4]")
			from.send(4, 4, 3)
			var got [3]byte
			for range got {
				p := receive(t, to.rtp)
				got[p.SequenceNumber-lost.SequenceNumber-1] = p.Payload[0]
			}
			equal(t, "payloads", got, [3]byte{3, 4, 5})

			to.rtcp.Send(nackOf(t, lost.SSRC, lost.SequenceNumber-historySize))
			receiveRTCP[*rtcp.PictureLossIndication](t, from.rtcp)
		}
	}
}

func TestAPhoneWithoutFeedbackIsAskedForAKeyFrameAfterALoss(t *testing.T) {
	c, asked := newCall(t), make(chan bool, 2)
	c.config.OnKeyFrameNeeded = func() { asked <- true }
	page, phone := videoCall(c, vp8, false)
	next(t, asked)
	phone.send(3)
	after := receive(t, page.rtp)
	receiveRTCP[*rtcp.PictureLossIndication](t, phone.rtcp)
	next(t, asked)

	c.mu.Lock()
	c.pageRTCP(nackOf(t, after.SSRC, after.SequenceNumber-1), time.Now().Add(keyFrameInterval)) // no key frame has come
	c.mu.Unlock()
	receiveRTCP[*rtcp.PictureLossIndication](t, phone.rtcp)
	next(t, asked)

	c.RequestKeyFrame()
	receiveRTCP[*rtcp.PictureLossIndication](t, page.rtcp)
}

func TestVideoWaitsForAMissingPacketWithinLimits(t *testing.T) {
	o, now := reorderBuffer{next: 65534}, time.Now()
	step := func(d time.Duration, want string, numbers ...uint16) {
		t.Helper()
		now = now.Add(d)
		var passed []any
		for _, seq := range numbers {
			if o.push(packet{seq: seq}, route{}, now) {
				passed = append(passed, seq)
			}
		}
		for o.due(repairTimeout, now) {
			w, lost := o.pop()
			if lost {
				passed = append(passed, "gap")
			}
			passed = append(passed, w.seq)
		}
		equal(t, "forwarded, and asked for", fmt.Sprint(passed, o.missing(now)), want)
	}
	step(0, "[65534] [65535 0]", 65534, 1)
	step(nackInterval-1, "[] [2]", 0, 3, 3)
	step(1, "[] [65535]")
	step(0, "[65535 0 1] []", 65535)
	step(repairTimeout, "[gap 3] []")
	step(0, "[gap 5 gap 200] []", 5, 200)
	step(0, "[] []", 100, 101)
	step(0, "[gap 60000 60001] []", 60000, 60001)
	equal(t, "repaired", o.repaired, 2)
}

func TestAFloodOfNACKsGetsFewRetransmissions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var resent atomic.Int32
		f := flow{out: sender{ssrc: 1, seq: 9}, sent: newHistory(1, func(*history, packet) { resent.Add(1) })}
		f.sent.add(packet{ssrc: 1, seq: 9})
		for range 100 {
			f.receiveNACK(nackOf(t, 1, 9), time.Now())
			time.Sleep(time.Second)
		}
		equal(t, "retransmissions", resent.Load(), creditPerPacket)
	})
}

// The key frame overtakes the 200, and the page connects after both.
func TestTheStartOfTheVideoWaitsForThePage(t *testing.T) {
	const packets = 3 * backlogBurst
	c, p := newCall(t), newPhone(t)
	c.setPage(Page{SDP: browserOffer(1, webrtctest.NewPeer(t, c.config.Listener.Addr())), Audio: true, Video: true})
	c.offer()
	from, later := netip.MustParseAddrPort(p.rtp[video].LocalAddr().String()), time.Now().Add(time.Hour) // no timeout passes
	arrive := func(from netip.AddrPort, seq int) {
		c.fromSIP(video, false, packet{pt: 96, ssrc: 7, seq: uint16(seq), payload: []byte{byte(seq)}}.append(nil), from, later)
	}
	arrive(netip.MustParseAddrPort("127.0.0.2:4000"), 99)
	for seq := range packets {
		arrive(from, seq)
	}
	must(t, c.SetAnswer(p.sdp("0", vp8), Source{}))
	page := c.connectPage(true, gcm)
	send(page, 1, 0, 1, 0, 1)
	c.Establish(false)
	arrive(from, packets)
	for seq := range packets + 1 {
		equal(t, "payload", receive(t, page).Payload[0], byte(seq))
	}

	c.Detach()
	for seq := range 2 * maxBacklog {
		arrive(from, seq)
	}
	eventually.True(t, soak.HangTimeout, "a backlog that has overflowed is given up", func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return len(c.backlog.datagrams) <= maxBacklog && c.streams[video].strays > maxBacklog
	})
}
