// Package sound has the loops that the relay plays: music on hold, ringback and silence.
//
// A loop is encoded once for each codec, in the background, when it is first asked for. So no
// codec runs for a call. It sends nothing. Music lasts two minutes at most, which is about 1 MB
// for each codec. Without a usable recording, the music is a synthesized tune.
package sound

import (
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/media/codec"
	"bellwether/media/relay/session"
)

// MusicDir is where Debian's packages asterisk-moh-opsound-* put their recordings.
const MusicDir = "/usr/share/asterisk/moh"

// retryInterval follows a loop that could not be encoded, as when the AMR program has failed.
const retryInterval = 30 * time.Second

// Library keeps the loops. It is safe for concurrent use.
type Library struct {
	dir string
	log *slog.Logger

	encoding sync.Mutex // one processor is enough
	loops    sync.Map   // [][]byte by loop; nil while it is encoded
}

type loop struct {
	sound session.Sound
	codec string
}

// New returns a library whose music is the first usable recording in dir. It reads nothing yet.
func New(dir string, log *slog.Logger) *Library { return &Library{dir: dir, log: log} }

// Frames returns the payloads of a sound, of 20 ms each, which must not be changed. It does not
// block, and returns nil until they are ready, and for a codec that package codec lacks.
func (l *Library) Frames(sound session.Sound, codecName string) [][]byte {
	key := loop{sound, codecName}
	value, asked := l.loops.LoadOrStore(key, nil)
	if !asked {
		go l.load(key)
	}
	frames, _ := value.([][]byte)
	return frames
}

func (l *Library) load(key loop) {
	l.encoding.Lock()
	defer l.encoding.Unlock()
	frames, err := encode(l.samples(key.sound), key.codec)
	if err != nil {
		l.log.Warn("prepare a sound of the media relay", "sound", key.sound, "err", err)
		time.AfterFunc(retryInterval, func() { l.loops.Delete(key) })
	}
	l.loops.Store(key, frames)
}

// samples returns at least a frame of wide-band audio.
func (l *Library) samples(sound session.Sound) []int16 {
	if country, ok := strings.CutPrefix(string(sound), string(session.Ringback)); ok {
		return ringback(country)
	}
	if sound == session.Music {
		return l.music()
	}
	return make([]int16, rate)
}

const rate = codec.Wideband

func encode(pcm []int16, name string) (frames [][]byte, err error) {
	encoder, err := codec.NewEncoder(name, rate)
	if err != nil {
		return nil, err
	}
	var payload []byte
	for size := codec.FrameSamples(rate); len(pcm) >= size; pcm = pcm[size:] {
		if payload, err = encoder.Encode(payload[:0], pcm[:size]); err != nil {
			return nil, err
		}
		frames = append(frames, slices.Clone(payload))
	}
	return frames, nil
}

// fade softens so many samples at both ends.
func fade(pcm []int16, samples int) {
	for i := range min(samples, len(pcm)/2) {
		for _, at := range [2]int{i, len(pcm) - 1 - i} {
			pcm[at] = int16(int(pcm[at]) * i / samples)
		}
	}
}
