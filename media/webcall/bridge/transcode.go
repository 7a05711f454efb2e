package bridge

import (
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"

	"bellwether/media/codec"
	"bellwether/media/offer"
	"bellwether/media/relay/transcode"
	"bellwether/media/stream/reception"
)

const (
	commonRate = 48000 // a multiple of every RTP clock
	// maxTranscoded is how many packets of a side are transcoded in a second. Opus can have 400.
	maxTranscoded = 500
)

// Transcoder connects the bridges of a proxy to one codec process.
type Transcoder struct {
	client  *transcode.Client
	budget  *codec.Budget
	bridges sync.Map // by transcode.Frame.Stream
}

// NewTranscoder returns a Transcoder that admits calls by budget. Its process starts with the first frame.
func NewTranscoder(budget *codec.Budget, log *slog.Logger) *Transcoder {
	t := &Transcoder{budget: budget}
	t.client = transcode.New(t.deliver, log)
	return t
}

// Close ends the codec process.
func (t *Transcoder) Close() { t.client.Close() }

func (t *Transcoder) deliver(f transcode.Frame) {
	v, _ := t.bridges.Load(f.Stream)
	if b, ok := v.(*Bridge); ok {
		if d := b.transcoded(f, time.Now()); len(d.frame) > 0 && b.config.OnFrame != nil {
			b.config.OnFrame(d.ts, d.frame)
		}
	}
}

// open numbers a stream at random, which spreads the costly direction over the process's goroutines.
func (t *Transcoder) open(b *Bridge, to offer.Codec) detour {
	for {
		id := 1 + rand.Uint32N(1<<32-1)
		if _, taken := t.bridges.LoadOrStore(id, b); !taken {
			return detour{id: id, to: to}
		}
	}
}

// transcoding is zero unless the call's audio is transcoded.
type transcoding struct {
	codec    offer.Codec // that the SIP peer gets
	up, down detour
}

func (t *transcoding) active() bool { return t.up.id != 0 }

// detour is the way of one flow through the codec process, whose results are the source of flow.out.
type detour struct {
	id      uint32
	to      offer.Codec
	results int64

	// Of the last packet.
	synced   bool // it was of the current source
	index    int64
	ts       uint32
	at       time.Time
	position int64 // at commonRate

	second  time.Time // in which packets counts
	packets int
}

// routeTranscoding begins, changes or ends transcoding as the negotiation says.
func (b *Bridge) routeTranscoding() {
	var wanted offer.Codec
	t, s := b.config.Transcoder, &b.streams[audio]
	if t != nil && !b.closed && b.sip.transcodes() {
		wanted = b.sip.media[audio].peer.codecs[0]
	}
	if wanted == b.transcoding.codec {
		return
	}
	t.bridges.Delete(b.transcoding.up.id)
	t.bridges.Delete(b.transcoding.down.id)
	b.transcoding, s.up.out.synced, s.down.out.synced = transcoding{}, false, false
	if pcmu, _ := offer.Lookup(offer.PCMU); wanted.Name != "" {
		b.transcoding = transcoding{wanted, t.open(b, wanted), t.open(b, pcmu)}
	}
	if b.transcoding.active() || !b.sip.frames { // else a wider offer may be out
		b.charge()
	}
}

// transcode takes the place of flow.pass. An overtaken packet is lost.
func (b *Bridge) transcode(f *flow, d *detour, p packet, r route, open bool, now time.Time) {
	index, first, ok := f.in.Update(p.ssrc, p.seq, now)
	d.synced = d.synced && !first
	from, isAudio := transcode.Lookup(r.name)
	if !ok || !isAudio {
		return
	}
	f.in.Measure(p.ts, r.rate, now)
	if now.Sub(d.second) >= time.Second {
		d.second, d.packets = now, 0
	}
	switch d.packets++; {
	case !open, d.packets > maxTranscoded, d.synced && index <= d.index:
		return
	case d.synced:
		d.position += int64(int32(p.ts-d.ts)) * commonRate / int64(r.rate)
	case !d.at.IsZero():
		d.position += reception.Ticks(max(now.Sub(d.at).Truncate(codec.FrameTime), codec.FrameTime), commonRate)
	}
	d.synced, d.index, d.ts, d.at = true, index, p.ts, now
	to, _ := transcode.Lookup(d.to.Name)
	b.config.Transcoder.client.Convert(transcode.Frame{
		Stream: d.id, From: from, To: to, Timestamp: uint32(d.position / int64(commonRate/d.to.Rate)), Payload: p.payload,
	})
}

// transcoded sends a result to the SIP peer, or returns it for the page.
func (b *Bridge) transcoded(f transcode.Frame, now time.Time) delivery {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch s, t := &b.streams[audio], &b.transcoding; {
	case f.Stream == t.up.id && b.sendsToSIP(audio) && !b.sending.active:
		b.writeRTP(s, t.up.packet(f, &s.up.out, now), now)
	case f.Stream == t.down.id:
		return delivery{ts: t.down.packet(f, &s.down.out, now).ts, frame: f.Payload}
	}
	return delivery{}
}

func (d *detour) packet(f transcode.Frame, out *sender, now time.Time) packet {
	p := packet{pt: d.to.PT, ts: f.Timestamp, payload: f.Payload}
	d.results++
	p.marker, _ = out.rewrite(&p, d.results, d.to.Rate, now) // it refuses only older packets
	return p
}
