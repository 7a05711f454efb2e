package calls

import (
	"fmt"
	"slices"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// audioColumns end a list while one of its calls has measured audio.
var audioColumns = []draw.Column{{Title: "LOSS", Right: true, Spare: 3}, {Title: "JITTER", Right: true, Spare: 3}, {Title: "MOS", Right: true, Spare: 1}}

// withAudioColumns returns a list as it is drawn. The node cannot sort by these columns.
func withAudioColumns[T any](list view.Window[T], audio func(T) api.Audio) view.Window[T] {
	if slices.ContainsFunc(list.Rows(), func(row T) bool { return audio(row).Measured() }) {
		list.Columns = slices.Concat(list.Columns, audioColumns)
	}
	return list
}

func audioCells(a api.Audio) []draw.Cell {
	if !a.Measured() {
		return nil
	}
	score := draw.Cell{Text: "one-way", Style: draw.Bad}
	switch a.NoSoundFrom {
	case "":
		score = draw.Cell{Text: fmt.Sprintf("%.1f", a.MOS), Style: view.MOSStyle(a.MOS)}
	case "both":
		score.Text = "silent"
	}
	return []draw.Cell{draw.Text(fmt.Sprintf("%.1f%%", a.LossPercent)), draw.Text(fmt.Sprintf("%.0fms", a.JitterMS)), score}
}
