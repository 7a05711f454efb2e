package view

import "bellwether/tui/draw"

// Bands of user satisfaction, as MOS (ITU-T G.107 Annex B).
const (
	goodMOS = 4.0
	poorMOS = 3.1
)

// MOSStyle is the style of a mean opinion score.
func MOSStyle(mos float64) draw.Style {
	switch {
	case mos >= goodMOS:
		return draw.Good
	case mos < poorMOS:
		return draw.Bad
	}
	return draw.Warn
}
