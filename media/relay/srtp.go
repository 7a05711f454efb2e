package relay

import (
	"bytes"
	"slices"
	"time"

	"bellwether/media/relay/session"
	"bellwether/media/stream/secure"
)

// The SRTP indexes that a side reserves. For audio, the step at a failover stays below
// what a receiver takes for a new source (RFC 3550 A.1).
const (
	audioReserve = 2048
	videoReserve = 8192
)

// maxRetired bounds side.retired. Beyond it, every key counts as used.
const maxRetired = 64

// options are those for a key that no other gateway has had.
func (s *side) options() secure.Options {
	o := s.call.options
	if o.Inherited, o.Reserve = false, videoReserve; s.kind == session.Audio {
		o.Reserve = audioReserve
	}
	return o
}

func (s *side) configureSDES(stored storedSide, now time.Time) error {
	s.keyed = false
	if len(s.SDES.LocalKey) == 0 || len(s.SDES.RemoteKey) == 0 {
		return nil
	}
	local := secure.Key{Profile: secure.Suites[s.SDES.Suite], Master: bytes.Clone(s.SDES.LocalKey)}
	remote := secure.Key{Profile: local.Profile, Master: bytes.Clone(s.SDES.RemoteKey)}
	for _, k := range s.SDES.RemoteKeys {
		remote.Identified = append(remote.Identified, secure.IdentifiedKey{MKI: bytes.Clone(k.MKI), Master: bytes.Clone(k.Master)})
	}
	if s.out == nil || !s.out.Key().Equal(local) {
		o := s.options()
		o.Inherited = s.call.options.Inherited || len(s.retired) == maxRetired || slices.ContainsFunc(s.retired, local.Equal)
		if s.out != nil {
			stored.Out = s.out.State()
			s.retired = append(s.retired[:min(len(s.retired), maxRetired-1)], s.out.Key())
		}
		out, err := secure.NewSender(stored.Out.WithKey(local), o, now)
		if err != nil {
			return err
		}
		s.out = out
	}
	if s.in == nil || !s.in.Key().Equal(remote) {
		if s.in != nil {
			stored.In = s.in.State()
		}
		in, err := secure.NewReceiver(stored.In.WithKey(remote), s.options())
		if err != nil {
			return err
		}
		// A new key at a new address is a new endpoint. If it came in an answer, our key has stayed.
		if len(stored.In.Key.Master) > 0 && !stored.In.Key.Equal(remote) && s.Remote.IsValid() && s.Remote != s.keyedFor {
			s.out.ResetRollover()
		}
		s.in = in
	}
	if s.keyed = true; s.Remote.IsValid() {
		s.keyedFor = s.Remote
	}
	return nil
}

// Stored tells the gateway that a Resume from Changes is safe, so that it may use the
// SRTP indexes that are reserved there.
func (g *Gateway) Stored(id string, resume []byte) {
	sides, _ := decodeResume(resume) // nothing is reserved by a malformed one
	g.with(id, func(c *call) { c.stored(sides) })
}

func (c *call) stored(sides []storedSide) {
	for i, s := range c.sides {
		if s.endpoint != nil {
			s.endpoint.Stored(at(sides, i).WebRTC)
		}
		if s.out != nil {
			s.out.Stored(at(sides, i).Out)
		}
	}
}
