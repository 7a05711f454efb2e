package api

import "fmt"

// Audio is the quality of a call's sound, measured where it passes through a node.
type Audio struct {
	LossPercent float64 `json:"loss_percent"` // of the worse direction
	JitterMS    float64 `json:"jitter_ms"`    // of the worse direction
	MOS         float64 `json:"mos"`          // estimated, 1 to 4.5
	// NoSoundFrom is "caller" or "callee" if the sound is one-way.
	NoSoundFrom string `json:"no_sound_from,omitempty"`
}

// String describes the quality in one line, or is empty if nothing was measured.
func (a Audio) String() string {
	if a.MOS == 0 {
		return ""
	}
	text := fmt.Sprintf("loss %.1f %%, jitter %.0f ms, MOS %.1f", a.LossPercent, a.JitterMS, a.MOS)
	if a.NoSoundFrom != "" {
		return "no sound from the " + a.NoSoundFrom + ", " + text
	}
	return text
}

// Audio returns the quality that the record holds.
func (r CallRecord) Audio() Audio {
	return Audio{LossPercent: r.LossPercent, JitterMS: r.JitterMS, MOS: r.MOS, NoSoundFrom: r.NoSoundFrom}
}
