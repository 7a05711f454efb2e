package bridge

import (
	"time"

	"github.com/pion/rtcp"
)

// videoTick is the period of the timer that runs while video packets wait.
const videoTick = 10 * time.Millisecond

// receiveVideo takes a packet of the source of f, which is a flow of the video stream.
func (b *Bridge) receiveVideo(f *flow, p packet, r route, now time.Time) {
	if !f.in.Active() || p.ssrc != f.in.SSRC() {
		f.order = reorderBuffer{next: p.seq}
	}
	if f.order.push(p, r, now) {
		b.forwardVideo(f, p, r, now)
	}
	b.repairVideo(f, now)
}

// repairVideo forwards the packets that need not wait any longer. It asks the source for those
// that are missing, and for a key frame if they do not come.
func (b *Bridge) repairVideo(f *flow, now time.Time) {
	s := &b.streams[video]
	nack, own, report := b.sip.media[video].peer.nack, s.up.out.ssrc, b.reportToSIP
	if f == &s.up {
		nack, own, report = b.page.videoLine().NACK, s.down.out.ssrc, b.reportToPage
	}
	timeout := reorderTimeout
	if nack {
		timeout = repairTimeout
	}
	for f.order.due(timeout, now) {
		w, lost := f.order.pop()
		f.needsKeyFrame = f.needsKeyFrame || lost
		if b.forwardVideo(f, w.packet, w.route, now); lost {
			f.givenUp = new(f.out.seq - 1)
		}
	}
	if len(f.order.waiting) == 0 {
		return
	}
	if b.startVideoTimer(); !nack {
		return
	}
	if missing := f.order.missing(now); missing != nil {
		report(video, now, &rtcp.TransportLayerNack{SenderSSRC: own, MediaSSRC: f.in.SSRC(), Nacks: rtcp.NackPairsFromSequenceNumbers(missing)})
	}
}

func (b *Bridge) forwardVideo(f *flow, p packet, r route, now time.Time) {
	f.in.Repaired(f.order.repaired)
	f.order.repaired = 0
	switch s := &b.streams[video]; {
	case f == &s.up && f.pass(video, &p, r, b.sendsToSIP(video), now):
		if b.writeRTP(s, p, now); b.sip.media[video].peer.nack {
			b.remember(f, p)
		}
		b.requestPageKeyFrame(now)
	case f == &s.down && f.pass(video, &p, r, b.sendsToPage(video), now):
		_ = b.page.transport.Write(p.append(b.buf[:0])) // an error is a lost packet
		b.remember(f, p)
		b.requestSIPKeyFrame(now)
	}
}

// remember keeps a packet that was sent, for the receiver's NACKs.
func (b *Bridge) remember(f *flow, p packet) {
	if f.sent == nil {
		f.sent = newHistory(p.ssrc, func(h *history, p packet) { b.retransmit(f, h, p) })
	}
	f.sent.add(p)
}

// retransmit runs on a goroutine of h.
func (b *Bridge) retransmit(f *flow, h *history, p packet) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch s := &b.streams[video]; {
	case b.closed || f.sent != h:
	case f == &s.up && b.sendsToSIP(video):
		b.writeRTP(s, p, time.Now())
	case f == &s.down && b.sendsToPage(video):
		_ = b.page.transport.Write(p.append(b.buf[:0])) // an error is a lost packet
	}
}

// restartVideo is for a side that was replaced: from is its flow, and to the one towards it.
func (b *Bridge) restartVideo(from, to *flow) {
	from.order, to.sent, b.backlog.done = reorderBuffer{}, nil, false
}

func (b *Bridge) startVideoTimer() {
	if b.videoTimer != nil {
		return
	}
	b.videoTimer = time.AfterFunc(videoTick, func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.videoTimer = nil; !b.closed {
			now := time.Now()
			b.drainBacklog(now)
			b.repairVideo(&b.streams[video].up, now)
			b.repairVideo(&b.streams[video].down, now)
		}
	})
}
