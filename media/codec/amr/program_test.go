//go:build integration || soak

package amr_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/media/codec"
	"bellwether/media/codec/amr"
	"bellwether/media/codec/amr/amrtest"
	"bellwether/media/codec/tone"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// toneIn returns 24 frames.
func toneIn(f amr.Format) (frames []amr.Frame) {
	encoder, voice, pcm := must(codec.NewEncoder(f.String(), tone.Rate)), tone.NewGenerator(440, 8000), make([]int16, 160)
	for range 2 * amr.MaxFrames {
		voice.Fill(pcm)
		payload := must(encoder.Encode(nil, pcm))
		frames = must(f.Unpack(frames, payload))
	}
	return frames
}

func wantTone(t *testing.T, f amr.Format, pcm []int16) {
	t.Helper()
	if found, _ := tone.Detect(pcm[max(0, len(pcm)-800):], []float64{440}); found.SNR < 10 {
		t.Errorf("%v: %+v in %d samples", f, found, len(pcm))
	}
}

func pipe(t *testing.T, in []byte, name string, args ...string) []byte {
	t.Helper()
	var complaints bytes.Buffer
	cmd := exec.Command(name, args...)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(in), &complaints
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", name, err, &complaints)
	}
	return out
}

func TestTheProgram(t *testing.T) {
	path := amrtest.Uninstall(t)
	if amrtest.Build(t, path); !amr.Installed() {
		t.Fatal("the installation is not noticed")
	}
	t.Run("ffmpeg decodes its frames", ffmpegDecodes)
	t.Run("tshark decodes both payload formats", tsharkDecodes)
	t.Run("each mode keeps a tone, with many frames a packet", eachModeKeepsATone)
	t.Run("a lost frame is concealed, and a pause is silent", lossAndPause)
	t.Run("the mode follows requests within the mode-set", modeFollowsRequests)
	t.Run("noise in more streams than it keeps does no harm", noiseDoesNoHarm)
	t.Run("it is replaced after a crash", isReplacedAfterACrash)
}

// ffmpegDecodes uses ffmpeg's own decoders, which share no code with the libraries.
func ffmpegDecodes(t *testing.T) {
	for f, decoder := range map[amr.Format]string{formats[0]: "amrnb", formats[2]: "amrwb"} {
		file := []byte("#!" + f.String() + "\n")
		frames := toneIn(f)
		for _, frame := range frames {
			file = append(append(file, frame.Type<<3|4), frame.Speech[:f.Size(frame.Type)]...)
		}
		raw := pipe(t, file, "ffmpeg", "-xerror", "-f", "amr", "-c:a", decoder, "-i", "-", "-ar", "8000", "-f", "s16le", "-")
		pcm := make([]int16, len(raw)/2)
		must(binary.Decode(raw, binary.LittleEndian, pcm))
		wantTone(t, f, pcm)
	}
}

// tsharkDecodes checks the table and the length of a packet in each mode.
func tsharkDecodes(t *testing.T) {
	for aligned, version := range map[bool]string{false: "RFC 3267 BW-efficient", true: "RFC 3267 octet aligned"} {
		var dump, want []byte
		for i, modes := range []int{8, 9} {
			for mode := range modes {
				f := amr.Format{Wideband: i == 1, OctetAligned: aligned, Modes: 1 << mode}
				payload := must(amr.NewStream(f).Encode(nil, make([]int16, f.Rate()/50)))
				dump = fmt.Appendf(dump, "0000 80 %x 00 00 00 00 00 00 00 00 00 01 % x\n", 96+i, payload)
				want = fmt.Appendf(want, []string{"15,%d,,,1,\n", ",,15,%d,1,\n"}[i], mode)
			}
		}
		args := strings.Fields("-n -r - -d udp.port==4000,rtp -d rtp.pt==96,amr -d rtp.pt==97,amr_wb -T fields -E separator=, " +
			"-e amr.nb.cmr -e amr.nb.toc.ft -e amr.wb.cmr -e amr.wb.toc.ft -e amr.toc.q -e _ws.expert.message")
		capture := pipe(t, dump, "text2pcap", "-q", "-u", "4000,4000", "-", "-")
		if got := pipe(t, capture, "tshark", append(args, "-o", "amr.encoding.version:"+version)...); !bytes.Equal(got, want) {
			t.Errorf("%s: got\n%swant\n%s", version, got, want)
		}
	}
}

func eachModeKeepsATone(t *testing.T) {
	for i := range 8 + 9 {
		f := amr.Format{Wideband: i%2 == 0, OctetAligned: i%4 < 2, Modes: 1 << (i / 2)}
		frames := toneIn(f)
		var pcm []int16
		decoder := must(codec.NewDecoder(f.String(), tone.Rate))
		for packet := range slices.Chunk(frames, amr.MaxFrames) {
			pcm = must(decoder.Decode(pcm, f.Pack(nil, packet...)))
		}
		if wantTone(t, f, pcm); len(pcm) != 160*len(frames) || int(frames[0].Type) != i/2 {
			t.Errorf("%v: %d samples in mode %d", f, len(pcm), frames[0].Type)
		}
	}
}

func lossAndPause(t *testing.T) {
	for f, sid := range map[amr.Format]uint8{formats[0]: 8, formats[2]: 9} {
		speech := toneIn(f)
		s := amr.NewStream(f)
		for _, c := range []struct {
			frames []amr.Frame
			sounds bool
		}{
			{[]amr.Frame{{Type: amr.NoData}}, true}, {[]amr.Frame{{Type: sid}, {Type: amr.NoData}}, false}, {[]amr.Frame{{Damaged: true}}, true},
		} {
			must(s.Decode(nil, f.Pack(nil, speech[:amr.MaxFrames]...)))
			if pcm := must(s.Decode(nil, f.Pack(nil, c.frames...))); len(pcm) != len(c.frames)*f.Rate()/50 || slices.Max(pcm) > 1000 != c.sounds {
				t.Errorf("%v, frame type %d: %d samples up to %d", f, c.frames[0].Type, len(pcm), slices.Max(pcm))
			}
		}
	}
}

func modeFollowsRequests(t *testing.T) {
	f, _ := amr.Parse("AMR;mode-set=0,2,4,7")
	s, got := amr.NewStream(f), ""
	for _, cmr := range []byte{15, 2, 2, 2, 2, 12, 1, 1, 15, 15, 15} { // 12 and 1 are not in the set
		s.Request = f.RequestIn([]byte{cmr << 4}, s.Request)
		got += fmt.Sprint(must(f.Unpack(nil, must(s.Encode(nil, make([]int16, 160)))))[0].Type)
	}
	if want := "77442222447"; got != want {
		t.Errorf("got the modes %s, want %s", got, want)
	}
}

func noiseDoesNoHarm(t *testing.T) {
	noise := rand.NewChaCha8([32]byte{})
	for i := range 1200 {
		f, frame := formats[i%4], amr.Frame{Type: uint8(i % 9)}
		must(noise.Read(frame.Speech[:]))
		if _, err := amr.NewStream(f).Decode(nil, f.Pack(nil, frame)); err != nil {
			t.Fatal(err)
		}
	}
}

// script writes a program that runs a shell command. This process does not open the file, or a
// fork could keep it busy.
func script(t *testing.T, command string) string {
	path := t.TempDir() + "/amr"
	pipe(t, []byte("#!/bin/sh\n"+command), "sh", "-c", `cat >"$0" && chmod +x "$0"`, path)
	return path
}

func isReplacedAfterACrash(t *testing.T) {
	defer amr.Use(script(t, `test -e "$0.ran" && exec `+os.Getenv(amr.PathVariable)+`; : >"$0.ran"; kill -KILL $$`), time.Minute)()
	synctest.Test(t, func(t *testing.T) {
		s, lost := amr.NewStream(formats[0]), 0
		for range 60 {
			if _, err := s.Encode(nil, make([]int16, 160)); err != nil {
				lost++
			}
			time.Sleep(codec.FrameTime)
		}
		if lost != 50 || amr.Failed() != (amr.Failures{Crash: 1}) {
			t.Errorf("%d frames are lost by %+v, want those of a second by one crash", lost, amr.Failed())
		}
	})
}

func TestAProgramThatHangsIsTriedEveryFiveSeconds(t *testing.T) {
	defer amr.Use(script(t, "exec /bin/sleep 600"), time.Millisecond)()
	synctest.Test(t, func(t *testing.T) {
		s := amr.NewStream(formats[0])
		for range 6 {
			if _, err := s.Encode(nil, make([]int16, 160)); err == nil {
				t.Error("a frame was encoded")
			}
			time.Sleep(time.Second)
		}
		if got := amr.Failed(); got != (amr.Failures{Hang: 2}) {
			t.Errorf("got %+v, want two hangs", got)
		}
	})
}
