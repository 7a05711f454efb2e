package cli

import (
	"slices"

	"bellwether/controller/api"
)

// audioHeads returns the columns for audioCells that some row fills.
func audioHeads[T any](rows []T, audio func(T) api.Audio) []string {
	heads := []string{"LOSS", "JITTER", "MOS", "NO SOUND FROM"}
	switch {
	case slices.ContainsFunc(rows, func(row T) bool { return audio(row).NoSoundFrom != "" }):
		return heads
	case slices.ContainsFunc(rows, func(row T) bool { return audio(row).MOS != 0 }):
		return heads[:3]
	}
	return nil
}

func audioCells(a api.Audio) []any {
	loss, jitter, mos := audioQuality(a.LossPercent, a.JitterMS, a.MOS)
	return []any{loss, jitter, mos, a.NoSoundFrom}
}
