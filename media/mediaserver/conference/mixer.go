package conference

import (
	"cmp"
	"slices"
	"sync"

	"bellwether/media/codec"
	"bellwether/media/codec/tone"
	"bellwether/media/mediaserver/ivr"
)

const (
	frameSamples = codec.Wideband / 50
	maxSpeakers  = 3
	noiseLevel   = 20 // mean amplitude of a frame that is not worth mixing

	// A phone's decoder follows the state of one encoder, so it clicks at a change to another
	// that has not had the same audio. A new speaker's encoder therefore first gets the
	// listeners' last frames, and a former speaker keeps it for some frames of theirs.
	primingFrames  = 3
	hangoverFrames = 25
)

type frame [frameSamples]int16

// chime is two notes, in Hz.
type chime [2]float64

var joinChime, leaveChime = chime{520, 780}, chime{780, 520}

func (c chime) pcm() []int16 {
	const note, amplitude = 5 * frameSamples, 3000
	pcm := make([]int16, len(c)*note)
	for i, hz := range c {
		tone.NewGenerator(hz*tone.Rate/codec.Wideband, amplitude).Fill(pcm[i*note:][:note])
	}
	return pcm
}

// member is a call in a mixer.
type member struct {
	leg    ivr.Leg
	jitter jitterBuffer

	// Under the mixer's mutex.
	said     frame
	level    int // rises at once, and decays between words
	speaking bool
	own      output
	hangover int // frames for which own stays in use
}

func (m *member) listen() {
	m.jitter.read(&m.said)
	sum := 0
	for _, sample := range &m.said {
		sum += max(int(sample), -int(sample))
	}
	m.level = max(sum/frameSamples, m.level*7/8)
}

// loudness favours a speaker, so that members of one level do not take turns with each frame.
func (m *member) loudness() int {
	if m.speaking {
		return m.level * 5 / 4
	}
	return m.level
}

// output is an encoder with its last payload.
type output struct {
	codec   string
	encoder codec.Encoder
	payload []byte
	frame   uint64 // the number of the payload
}

// mixer is the audio of one room. It has no clock, and is safe for concurrent use.
type mixer struct {
	mu      sync.Mutex
	members []*member
	chime   []int16 // what is left to play

	frame   uint64               // the number of the current one
	sum     [frameSamples]int    // of the speakers and the chime
	common  frame                // what the listeners hear
	private frame                // what one speaker hears
	past    [primingFrames]frame // of common, the oldest first
	shared  map[string]*output   // by codec
}

func newMixer() *mixer { return &mixer{shared: map[string]*output{}} }

func (x *mixer) add(leg ivr.Leg) *member {
	m := &member{leg: leg}
	leg.Bridge(m.jitter.write)
	x.mu.Lock()
	defer x.mu.Unlock()
	x.members = append(x.members, m)
	return m
}

func (x *mixer) remove(m *member) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.members = slices.DeleteFunc(x.members, func(other *member) bool { return other == m })
}

// play plays a chime to all, unless one is playing.
func (x *mixer) play(c chime) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if len(x.chime) == 0 {
		x.chime = c.pcm()
	}
}

// step sends each member a frame, or only lets the time of a late one pass.
func (x *mixer) step(late bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.frame++
	x.chooseSpeakers()
	x.mix()
	for _, m := range x.members {
		if name := m.leg.Codec(); late || name == "" {
			m.leg.Send(name, nil)
		} else {
			m.leg.Send(name, x.payloadFor(m, name))
		}
	}
	copy(x.past[:], x.past[1:])
	x.past[primingFrames-1] = x.common
}

func (x *mixer) chooseSpeakers() {
	for _, m := range x.members {
		m.listen()
	}
	slices.SortStableFunc(x.members, func(a, b *member) int { return cmp.Compare(b.loudness(), a.loudness()) })
	for i, m := range x.members {
		m.speaking = i < maxSpeakers && m.level > noiseLevel
	}
}

func (x *mixer) mix() {
	add := func(pcm []int16) {
		for i, sample := range pcm {
			x.sum[i] += int(sample)
		}
	}
	clear(x.sum[:])
	if len(x.chime) > 0 {
		add(x.chime[:frameSamples])
		x.chime = x.chime[frameSamples:]
	}
	for _, m := range x.members {
		if m.speaking {
			add(m.said[:])
		}
	}
	for i, sum := range &x.sum {
		x.common[i] = codec.Clip(sum)
	}
}

func (x *mixer) payloadFor(m *member, name string) []byte {
	switch {
	case m.speaking:
		m.hangover = hangoverFrames
		for i, sum := range &x.sum {
			x.private[i] = codec.Clip(sum - int(m.said[i]))
		}
		return x.encode(&m.own, name, &x.private)
	case m.hangover > 0:
		m.hangover--
		return x.encode(&m.own, name, &x.common)
	case x.shared[name] == nil:
		x.shared[name] = new(output)
	}
	return x.encode(x.shared[name], name, &x.common)
}

// encode returns an output's payload for the current frame, which it makes once. An error
// leaves it empty, as a lost packet.
func (x *mixer) encode(o *output, name string, f *frame) []byte {
	if o.codec != name {
		encoder, err := codec.NewEncoder(name, codec.Wideband)
		if err != nil {
			return nil
		}
		*o = output{codec: name, encoder: encoder}
	}
	if o.frame < x.frame {
		for missed := min(x.frame-o.frame-1, primingFrames); missed > 0; missed-- {
			o.payload, _ = o.encoder.Encode(o.payload[:0], x.past[primingFrames-missed][:])
		}
		o.payload, _ = o.encoder.Encode(o.payload[:0], f[:])
		o.frame = x.frame
	}
	return o.payload
}
