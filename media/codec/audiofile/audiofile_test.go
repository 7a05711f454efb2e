//go:build integration || soak

package audiofile

import (
	"bytes"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/ivr/ivrtest"
)

// record has ffmpeg encode a second of 440 Hz in each form: its options, then a file's extension.
func record(t testing.TB, forms ...string) (files [][]byte) {
	dir := t.TempDir()
	cmd := exec.Command("ffmpeg", "-v", "error", "-i", "-")
	cmd.Dir, cmd.Stdin = dir, bytes.NewReader(wav.Encode(ivrtest.Tone(440, time.Second)))
	for i, form := range forms {
		cmd.Args = append(cmd.Args, strings.Fields(strings.Replace(form, ".", fmt.Sprint(i, "."), 1))...)
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("ffmpeg: %v: %s", err, out)
	}
	for i, form := range forms {
		file, err := os.ReadFile(filepath.Join(dir, fmt.Sprint(i, filepath.Ext(form))))
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	return files
}

// expectTone wants about a second, with 99 % of the energy of its middle at 440 Hz.
func expectTone(t *testing.T, form string, file []byte) {
	t.Helper()
	pcm, err := Decode(t.Context(), "a.wav", file, time.Minute)
	if err != nil || len(pcm) < 8000 || len(pcm) > 9600 || Silent(pcm) {
		t.Errorf("%s: %d samples, %v", form, len(pcm), err)
		return
	}
	var re, im, energy float64
	for i, s := range pcm[2000:7000] {
		sin, cos := math.Sincos(2 * math.Pi * 440 * float64(i) / 8000)
		re, im, energy = re+float64(s)*cos, im+float64(s)*sin, energy+float64(s)*float64(s)
	}
	if share := 2 * (re*re + im*im) / 5000 / (energy + 1); share < 0.99 {
		t.Errorf("%s: the tone has %.3f of the energy", form, share)
	}
}

func expectError(t *testing.T, file []byte, limit time.Duration, want string) {
	t.Helper()
	if _, err := Decode(t.Context(), "my memo.m4a", file, limit); !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestMP3NeedsNoOtherProgram(t *testing.T) {
	forms := []string{
		"-ar 44100 -ac 2 .mp3", "-ar 48000 -q:a 5 -write_id3v1 1 -metadata title=Hello .mp3", "-ar 32000 -id3v2_version 0 -write_xing 0 .mp3",
		"-ar 24000 -ac 2 .mp3", "-ar 22050 -b:a 32k .mp3", "-ar 16000 -q:a 5 .mp3", "-ar 11025 .mp3",
	}
	files := record(t, forms...)
	t.Setenv("PATH", "")
	for i, file := range files {
		expectTone(t, forms[i], file)
	}
	expectError(t, bytes.Repeat(files[0], 60), time.Minute, "; shorten it to 60 s")
	expectError(t, files[0][:len(files[0])/2], time.Minute, "damaged or truncated")
	expectError(t, []byte("ID3\x04\x00\x00\x7f\x7f\x7f\x7f"), time.Minute, "damaged or truncated")
}

func TestOtherFormatsAreConvertedOrTheErrorGivesTheCommand(t *testing.T) {
	forms := []string{"-ar 44100 .m4a", "-ar 8000 -b:a 32k .mp3", ".flac"}
	files := record(t, forms...)
	for i, file := range files {
		expectTone(t, forms[i], file)
	}
	expectError(t, files[0], time.Second/2, "the audio lasts more than")
	expectError(t, files[0][:1000], time.Minute, "damaged or without audio")
	t.Setenv("PATH", "")
	expectError(t, files[0], time.Minute, "install ffmpeg, or convert it elsewhere with: ffmpeg -i 'my memo.m4a' -ac 1 -ar 8000 'my memo-8k.wav'")
}

func FuzzMP3(f *testing.F) {
	for _, file := range record(f, "-ar 44100 -ac 2 -t 20ms -write_xing 0 .mp3", "-ar 22050 -t 20ms -write_xing 0 .mp3") {
		for i := range 90 { // through the tag, the header and the side information
			damaged := bytes.Clone(file)
			damaged[i] ^= 0xff
			f.Add(damaged)
		}
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		if pcm, err := decodeMP3(file, time.Second); (err == nil) == (len(pcm) == 0) || len(pcm) > 8000 {
			t.Errorf("%d samples, %v", len(pcm), err)
		}
	})
}
