// Command generate writes the audio of every prompt into a folder, with espeak-ng, and
// removes the files of prompts that no longer exist.
package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"bellwether/media/codec/g711"
	"bellwether/media/codec/tone"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/ivr/prompt"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: generate FOLDER")
		os.Exit(2)
	}
	if err := generate(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "generate:", err)
		os.Exit(1)
	}
}

func generate(dir string) error {
	stale, _ := filepath.Glob(filepath.Join(dir, "*.ul"))
	for _, p := range prompt.All() {
		pcm, err := speak(p)
		if err != nil {
			return fmt.Errorf("speak %q: %w", p, err)
		}
		name := filepath.Join(dir, p.File())
		if err := os.WriteFile(name, g711.PCMU.Encode(nil, pcm), 0o644); err != nil {
			return err
		}
		stale = slices.DeleteFunc(stale, func(s string) bool { return s == name })
	}
	for _, name := range stale {
		if err := os.Remove(name); err != nil {
			return err
		}
	}
	return nil
}

func speak(p prompt.Prompt) ([]int16, error) {
	if p == prompt.Beep {
		pcm := make([]int16, g711.Rate/4)
		tone.NewGenerator(1000, 8000).Fill(pcm)
		return pcm, nil
	}
	file, err := exec.Command("espeak-ng", "-v", "en-us", "-s", "165", "-a", "70", "-z", "--stdout", string(p)).Output()
	if err != nil {
		return nil, err
	}
	pcm, err := wav.Decode(file, time.Minute)
	pause := g711.Rate / 20
	if strings.HasSuffix(string(p), ".") {
		pause = g711.Rate / 4
	}
	return append(pcm, make([]int16, pause)...), err
}
