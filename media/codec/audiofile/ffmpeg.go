package audiofile

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"bellwether/media/codec/g711"
	"bellwether/media/codec/wav"
)

// containers are all that ffmpeg may open. A playlist would make it read other files or hosts.
const containers = "mov,mp3,aac,ogg,flac,aiff,matroska,au,amr,wav,asf"

// convert has ffmpeg decode a file, up to a second beyond the limit.
func convert(ctx context.Context, format needsFFmpeg, name string, file []byte, limit time.Duration) ([]int16, error) {
	command := fmt.Sprintf("ffmpeg -i %s -ac 1 -ar 8000 %s", shellWord(name), shellWord(strings.TrimSuffix(name, filepath.Ext(name))+"-8k.wav"))
	program, err := exec.LookPath("ffmpeg")
	if err != nil {
		return nil, fmt.Errorf("%w; install ffmpeg, or convert it elsewhere with: %s", format, command)
	}
	// The index of an M4A file is often at its end, so a pipe will not do.
	input, err := os.CreateTemp("", "bellwether-audio-")
	if err == nil {
		defer func() { _ = os.Remove(input.Name()) }()
		_, err = input.Write(file)
		err = errors.Join(err, input.Close())
	}
	if err != nil {
		return nil, fmt.Errorf("copy the file for ffmpeg: %w", err)
	}
	converted, err := exec.CommandContext(ctx, program, "-nostdin", "-v", "quiet", "-xerror",
		"-protocol_whitelist", "file", "-format_whitelist", containers, "-i", "file:"+input.Name(), "-map_metadata", "-1",
		"-t", fmt.Sprint(limit.Seconds()+1), "-fs", fmt.Sprint(wav.MaxSize), "-ac", "1", "-ar", "8000", "-f", "wav", "-").Output()
	if ctx.Err() != nil {
		return nil, fmt.Errorf("convert the file: %w", ctx.Err())
	} else if err != nil {
		return nil, fmt.Errorf("%w, but damaged or without audio; for the cause, run: %s", format, command)
	}
	pcm, err := wav.Decode(converted, limit+time.Minute)
	if float64(len(pcm)) > limit.Seconds()*g711.Rate {
		return nil, fmt.Errorf("the audio lasts more than %.0f s; shorten it to that", limit.Seconds())
	}
	return pcm, err
}

func shellWord(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }
