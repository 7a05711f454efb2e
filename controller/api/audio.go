package api

import "fmt"

// Audio is the quality of a call's sound, measured where it passes through a node.
type Audio struct {
	LossPercent float64 `json:"loss_percent"` // of the worse direction
	JitterMS    float64 `json:"jitter_ms"`    // of the worse direction
	MOS         float64 `json:"mos"`          // estimated, 1 to 4.5; 0 with NoSoundFrom
	// NoSoundFrom is "caller" or "callee" if the sound is one-way, and "both" if there is none.
	NoSoundFrom string `json:"no_sound_from,omitempty"`
}

// Measured reports whether loss and jitter are known.
func (a Audio) Measured() bool { return a.MOS != 0 || a.NoSoundFrom != "" }

// String describes the quality in one line, or is empty if nothing was measured.
func (a Audio) String() string {
	switch text := fmt.Sprintf("loss %.1f %%, jitter %.0f ms", a.LossPercent, a.JitterMS); {
	case !a.Measured():
		return ""
	case a.NoSoundFrom == "":
		return fmt.Sprintf("%s, MOS %.1f", text, a.MOS)
	case a.NoSoundFrom == "both":
		return "no sound from either party, " + text
	default:
		return "no sound from the " + a.NoSoundFrom + ", " + text
	}
}

// Audio returns the quality that the record holds.
func (r CallRecord) Audio() Audio {
	return Audio{LossPercent: r.LossPercent, JitterMS: r.JitterMS, MOS: r.MOS, NoSoundFrom: r.NoSoundFrom}
}

// Audio returns the quality of the call so far.
func (c WebCall) Audio() Audio {
	return Audio{LossPercent: c.LossPercent, JitterMS: c.JitterMS, MOS: c.MOS, NoSoundFrom: c.NoSoundFrom}
}

// AudioFault says whose audio is missing, or is empty.
func (c WebCall) AudioFault() string {
	text := "no audio from the agent or the visitor"
	switch c.NoSoundFrom {
	case "":
		return ""
	case "caller":
		text = "no audio from the visitor"
	case "callee":
		text = "no audio from the agent"
	}
	if c.DroppedFrom != "" {
		text += "; dropped packets from " + c.DroppedFrom
	}
	return text
}
