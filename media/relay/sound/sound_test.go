package sound

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"bellwether/media/codec"
	"bellwether/media/codec/g722"
	"bellwether/media/codec/tone"
	"bellwether/media/codec/wav"
	"bellwether/media/relay/session"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func must(t *testing.T, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

// listen returns a loop as a telephone hears it.
func listen(t *testing.T, dir string, sound session.Sound, name string) (pcm []int16) {
	l := New(dir, slog.New(slog.DiscardHandler))
	eventually.True(t, soak.HangTimeout, "the sound is ready", func() bool { return l.Frames(sound, name) != nil })
	decoder, err := codec.NewDecoder(name, tone.Rate)
	must(t, err)
	for _, frame := range l.Frames(sound, name) {
		pcm, err = decoder.Decode(pcm, frame)
		must(t, err)
	}
	return pcm
}

func wantTone(t *testing.T, pcm []int16, hz float64, seconds int) {
	t.Helper()
	if found, _ := tone.Detect(pcm, []float64{hz}); found.Hz != hz || found.SNR < -1 || len(pcm) != seconds*tone.Rate {
		t.Errorf("got %+v in %d samples, want %v Hz in %d s", found, len(pcm), hz, seconds)
	}
}

func TestRingbackIsThatOfTheCountryInEachCodec(t *testing.T) {
	wantTone(t, listen(t, "", session.Ringback+"US", "PCMU"), 480, 6)
	wantTone(t, listen(t, "", session.Ringback+"GB", "PCMA"), 400, 3)
	wantTone(t, listen(t, "", session.Ringback, "G722"), 425, 5)
	wantTone(t, listen(t, "", session.Ringback+"FR", "opus"), 440, 5)
}

func TestMusicIsTheFirstUsableRecording(t *testing.T) {
	dir, pcm := t.TempDir(), make([]int16, 121*tone.Rate)
	tone.NewGenerator(500, 8000).Fill(pcm)
	must(t, os.WriteFile(filepath.Join(dir, "a.wav"), []byte("damaged"), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "b.g722"), nil, 0o600))
	must(t, os.Mkdir(filepath.Join(dir, "c.g722"), 0o700))
	tune := listen(t, dir, session.Music, "PCMU")
	for part := range slices.Chunk(tune, tone.Block) {
		if peak := slices.Max(part); peak < 500 || peak > 6000 {
			t.Fatalf("the tune has a peak of %d", peak)
		}
	}
	must(t, os.WriteFile(filepath.Join(dir, "e.wav"), wav.Encode(pcm), 0o600))
	wantTone(t, listen(t, dir, session.Music, "PCMU"), 500, 120)
	must(t, os.WriteFile(filepath.Join(dir, "d.g722"), new(g722.Encoder).Encode(nil, pcm[:3*rate]), 0o600))
	wantTone(t, listen(t, dir, session.Music, "PCMA"), 1000, 3)
}
