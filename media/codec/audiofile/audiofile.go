// Package audiofile reads an operator's recording as 16-bit mono PCM at 8 kHz.
//
// It reads WAV and MP3 itself, and has ffmpeg convert other formats if that is installed.
// The content decides, not the name. Only the command line uses it: a node gets WAV.
//
// Size and duration are checked before or while a file is decoded. A damaged file gives
// an error, never a panic.
package audiofile

import (
	"context"
	"errors"
	"slices"
	"time"

	"bellwether/media/codec/wav"
)

// needsFFmpeg is the name of a format that only ffmpeg reads.
type needsFFmpeg string

func (e needsFFmpeg) Error() string { return "the file is " + string(e) }

// Decode returns the audio of a file of up to wav.MaxSize bytes, which may last for limit
// at most. The name is for the command that an error may advise.
func Decode(ctx context.Context, name string, file []byte, limit time.Duration) (pcm []int16, err error) {
	switch format := wav.OtherFormat(file); {
	case format == "" || len(file) > wav.MaxSize:
		return wav.Decode(file, limit)
	case format == "MP3":
		pcm, err = decodeMP3(file, limit)
	default:
		err = needsFFmpeg(format)
	}
	if format, ok := errors.AsType[needsFFmpeg](err); ok {
		return convert(ctx, format, name, file, limit)
	}
	return pcm, err
}

// Silent reports whether no sample is above -50 dBFS.
func Silent(pcm []int16) bool {
	const audible = 104
	return !slices.ContainsFunc(pcm, func(s int16) bool { return s >= audible || s <= -audible })
}
