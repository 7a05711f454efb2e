package cli

import (
	"fmt"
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
	loss, jitter, mos := audioQuality(a)
	return []any{loss, jitter, mos, a.NoSoundFrom}
}

// audioQuality formats a call's audio statistics; those that it lacks are empty.
func audioQuality(a api.Audio) (loss, jitter, mos string) {
	if a.Measured() {
		loss, jitter = fmt.Sprintf("%.1f%%", a.LossPercent), fmt.Sprintf("%.0fms", a.JitterMS)
	}
	if a.MOS != 0 {
		mos = fmt.Sprintf("%.1f", a.MOS)
	}
	return loss, jitter, mos
}
