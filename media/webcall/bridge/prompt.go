package bridge

import (
	"time"

	"bellwether/media/codec"
	"bellwether/media/codec/g711"
	"bellwether/media/offer"
)

// promptPause precedes each repetition of the prompt. The first has no RTP: a PBX may change to direct
// media meanwhile, and some phones then drop the packets of a second source.
const promptPause = time.Second

// prompter plays Config.Prompt to the SIP peer.
type prompter struct {
	timer   *time.Timer
	pcm     []int16 // whole frames
	next    int     // index in pcm
	due     time.Time
	codec   offer.Codec // of encoder
	encoder codec.Encoder
}

// Prompt begins or ends the repetition of Config.Prompt to the SIP peer. Meanwhile neither side hears
// the other. Detach also ends it.
func (b *Bridge) Prompt(on bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.stopPrompt(); !on || b.closed || b.config.Prompt == nil {
		return
	}
	frame := codec.FrameSamples(g711.Rate)
	pause := make([]int16, promptPause*g711.Rate/time.Second)
	pcm := g711.PCMU.Decode(pause, b.config.Prompt())
	p := &prompter{pcm: pcm[:len(pcm)/frame*frame], next: len(pause), due: time.Now().Add(promptPause)}
	b.prompt, p.timer = p, time.AfterFunc(promptPause, func() { b.playPrompt(p) })
}

func (b *Bridge) stopPrompt() {
	if b.prompt != nil {
		b.prompt.timer.Stop()
		b.prompt, b.streams[audio].up.out.synced = nil, false
	}
}

// playPrompt sends one frame, in the codec that is agreed now.
func (b *Bridge) playPrompt(p *prompter) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.prompt != p {
		return
	}
	now, frame := time.Now(), p.pcm[p.next:][:codec.FrameSamples(g711.Rate)]
	p.next, p.due = (p.next+len(frame))%len(p.pcm), p.due.Add(codec.FrameTime)
	p.timer.Reset(p.due.Sub(now))
	voice, peer := &b.streams[audio], &b.sip.media[audio].peer
	if len(peer.codecs) == 0 || !peer.direction.Receives() {
		return
	}
	out := &voice.up.out
	ts := out.ts + uint32(codec.FrameSamples(int(p.codec.Rate)))
	first := p.codec != peer.codecs[0]
	if first {
		p.codec, ts = peer.codecs[0], out.nextTS(now)
		p.encoder, _ = codec.NewEncoder(p.codec.Name, g711.Rate) // it has each audio codec of a bridge
	}
	if payload, err := p.encoder.Encode(nil, frame); err == nil {
		packet := packet{marker: first, pt: p.codec.PT, ts: ts, payload: payload}
		out.ts, out.rate, out.at = ts, p.codec.Rate, now
		out.insert(&packet)
		b.writeRTP(voice, packet, now)
	}
}
