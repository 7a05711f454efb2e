package prompt

import (
	"cmp"
	"io"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"bellwether/media/codec"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/g722"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/ivr"
)

const (
	// SoundsVariable names the folder of the recordings in the environment; empty: none are used.
	SoundsVariable = "BELLWETHER_SOUNDS"

	debianSounds = "/usr/share/asterisk/sounds"
	english      = "en"
	maxSoundFile = 512 << 10
)

// Sounds is a folder of recordings, laid out as Debian's asterisk-core-sounds. The zero value has
// none. It is safe for concurrent use.
type Sounds struct {
	FS    fs.FS
	audio sync.Map // mu-law by path, of the files that were read
}

var installed Sounds

// UseInstalled makes Installed the recordings of this machine. Only main calls it, so no test
// depends on them.
func UseInstalled() {
	if dir, given := os.LookupEnv(SoundsVariable); dir != "" || !given {
		installed.FS = os.DirFS(cmp.Or(dir, debianSounds))
	}
}

// Installed returns the recordings of this process.
func Installed() *Sounds { return &installed }

// folder returns that of a language, such as fr or fr_CA_f_June; "" if none has a usable format.
func (s *Sounds) folder(language string) string {
	if s.FS == nil {
		return ""
	}
	speakers, _ := fs.Glob(s.FS, language+"_*") // a bad pattern matches nothing
	for _, folder := range append([]string{language}, speakers...) {
		if s.read(folder+"/"+recordings[Goodbye]) != nil {
			return folder
		}
	}
	return ""
}

// Has reports whether there are recordings in a language.
func (s *Sounds) Has(language string) bool { return s.folder(language) != "" }

// Voice returns an ivr.Call's voice in a language; nil without recordings. A prompt that lacks a
// file is spoken in English, or else as built in.
func (s *Sounds) Voice(language string) func(ivr.Clip) ivr.Clip {
	folder, fallback := s.folder(cmp.Or(language, english)), s.folder(english)
	if folder == "" && fallback == "" {
		return nil
	}
	return func(clip ivr.Clip) ivr.Clip {
		p, _ := clip.(Prompt)
		if audio := s.join(folder, cmp.Or(exceptions[language][p], p.recording())); audio != nil {
			return audio
		}
		if audio := s.join(fallback, p.recording()); audio != nil {
			return audio
		}
		return clip
	}
}

func (p Prompt) recording() string {
	switch unit, ten := slices.Index(units, p), slices.Index(tens, p); {
	case unit >= 0:
		return "digits/" + strconv.Itoa(unit)
	case ten >= 0:
		return "digits/" + strconv.Itoa(20+10*ten)
	case slices.Contains(symbols, p):
		return "digits/" + string(p)
	}
	return recordings[p]
}

// join is nil unless every file can be read.
func (s *Sounds) join(folder, names string) (audio ivr.Audio) {
	for name := range strings.FieldsSeq(names) {
		part := s.read(folder + "/" + name)
		if part == nil {
			return nil
		}
		audio = append(audio, part...)
	}
	return audio
}

// read does not remember a failure, so a package can be installed in service.
func (s *Sounds) read(path string) []byte {
	if audio, ok := s.audio.Load(path); ok {
		return audio.([]byte)
	}
	pcm, err := wav.Decode(s.file(path+".wav"), time.Minute)
	if err != nil {
		wide := new(g722.Decoder).Decode(nil, s.file(path+".g722"))
		pcm = new(codec.Resampler).Convert(nil, wide, codec.Wideband, codec.Narrowband)
	}
	if len(pcm) == 0 {
		return nil
	}
	audio := g711.PCMU.Encode(nil, pcm)
	s.audio.Store(path, audio)
	return audio
}

// file is nil if the file is missing, unreadable or too large.
func (s *Sounds) file(path string) []byte {
	f, err := s.FS.Open(path)
	if err != nil {
		return nil
	}
	defer func() { _ = f.Close() }()
	data, err := io.ReadAll(io.LimitReader(f, maxSoundFile+1))
	if err != nil || len(data) > maxSoundFile {
		return nil
	}
	return data
}
