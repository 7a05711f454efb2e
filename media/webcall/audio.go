package webcall

import (
	"math"
	"strings"

	"bellwether/controller/api"
	"bellwether/cscf/report/cdr"
	relay "bellwether/media/relay/session"
	"bellwether/media/webcall/bridge"
	"bellwether/media/webcall/call"
)

// audioOf returns a call with nothing but the figures of its audio, by the rules of relayed calls.
func audioOf(q bridge.Quality) api.WebCall {
	side := func(l bridge.Leg) relay.Quality {
		return relay.Quality{Packets: l.Received, Lost: l.Lost, Jitter: l.Jitter, MOS: l.MOS(), Silent: l.Silent}
	}
	s := relay.Report{Access: side(q.Page), Core: side(q.SIP)}.Summary(true)
	c := api.WebCall{Codec: q.Codec, Hold: q.Hold, LossPercent: s.LossPercent, JitterMS: s.JitterMS, MOS: s.MOS, NoSoundFrom: s.NoSoundFrom}
	if q.SIP.Silent && q.DroppedFrom.IsValid() {
		c.DroppedFrom = q.DroppedFrom.String()
	}
	return c
}

func round(f float64) float64 { return math.Round(f*100) / 100 }

// withAudio completes the record of an answered call.
func withAudio(r cdr.Record, q bridge.Quality) cdr.Record {
	if r.Reason == call.DialogLost && q.Codec != "" { // also on hold, or after comfort noise
		q.SIP.Silent = true
	}
	c := audioOf(q)
	r.Codec, r.LossPercent, r.JitterMS, r.MOS, r.NoSoundFrom = c.Codec, c.LossPercent, c.JitterMS, c.MOS, c.NoSoundFrom
	if fault := c.AudioFault(); fault != "" {
		r.Reason = strings.TrimPrefix(r.Reason+"; "+fault, "; ")
	}
	return r
}

// NoAudio is call.Env.NoAudio.
func (s *session) NoAudio(q bridge.Quality) {
	v := s.view()
	s.group.env.Log.Warn("a web call lacks audio", "fault", audioOf(q).AudioFault(), "agent", v.Peer, "call_id", v.CallID)
}
