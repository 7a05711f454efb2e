package relay

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"bellwether/media/relay/session"
	"bellwether/media/stream"
	"bellwether/media/webrtc"
)

// spec is the checked description of a side, with defaults filled in. The zero value
// describes a side of a disabled stream.
type spec struct {
	kind session.Kind
	held bool
	rate uint32
	session.Side
	certificate *tls.Certificate // with WebRTC
}

// prepare returns the access side and the core side of each stream, in that order.
func prepare(s session.Session) ([]spec, error) {
	if s.ID == "" || len(s.Streams) > session.MaxStreams {
		return nil, fmt.Errorf("it needs an ID and at most %d streams", session.MaxStreams)
	}
	specs := make([]spec, 2*len(s.Streams))
	var used []netip.AddrPort
	for i, described := range s.Streams {
		if !described.Access.Local.IsValid() && !described.Core.Local.IsValid() {
			continue
		}
		for j, side := range []session.Side{described.Access, described.Core} {
			sp := newSpec(described, side)
			if err := sp.prepareKeys(s.Created); err != nil {
				return nil, fmt.Errorf("stream %d: %w", i, err)
			}
			if !sp.Local.IsValid() || sp.kind > session.Opaque {
				return nil, fmt.Errorf("stream %d needs two local addresses and a known kind", i)
			}
			for _, addr := range sp.addresses() {
				if !stream.MayReach(addr, addr.Addr()) || slices.Contains(used, addr) {
					return nil, fmt.Errorf("stream %d: %s is not a unicast address with a port of its own", i, addr)
				}
				used = append(used, addr)
			}
			specs[2*i+j] = sp
		}
	}
	return specs, nil
}

func newSpec(stream session.Stream, side session.Side) spec {
	s := spec{Side: side, kind: stream.Kind, held: stream.Held, rate: cmp.Or(side.Codec.Rate, stream.ClockRate, 8000)}
	if s.WebRTC != nil {
		s.Side = session.Side{Local: s.Local, Public: s.Public, Sender: s.Sender, Mux: true, SDES: s.SDES, WebRTC: s.WebRTC, Splice: s.Splice, Play: s.Play}
	}
	s.Local, s.Remote = canonical(s.Local), canonical(s.Remote)
	s.RemoteRTCP = cmp.Or(canonical(s.RemoteRTCP), nextPort(s.Remote))
	s.Public, s.Signalling = cmp.Or(s.Public.Unmap(), s.Local.Addr()), s.Signalling.Unmap().WithZone("")
	s.Mux = s.Mux || s.kind == session.Opaque
	s.Splice = s.Splice && s.kind == session.Audio
	return s
}

// prepareKeys checks SDES and WebRTC, and derives the certificate.
func (s *spec) prepareKeys(created int64) error {
	switch {
	case s.plain():
		return nil
	case s.SDES != nil && s.WebRTC != nil, s.kind == session.Opaque, created == 0:
		return errors.New("encryption needs RTP, the session's creation time, and either SDES or WebRTC")
	case s.SDES != nil:
		n := session.KeyLength(s.SDES.Suite)
		for _, key := range [][]byte{s.SDES.LocalKey, s.SDES.RemoteKey} {
			if n == 0 || len(key) != 0 && len(key) != n {
				return errors.New("the crypto suite is unknown, or a key has the wrong length")
			}
		}
		if len(s.SDES.LocalKey) > 0 && bytes.Equal(s.SDES.LocalKey, s.SDES.RemoteKey) ||
			slices.ContainsFunc(s.SDES.RemoteKeys, func(k session.IdentifiedKey) bool { return bytes.Equal(k.Master, s.SDES.LocalKey) }) {
			return errors.New("both directions have the same key")
		}
		return nil
	case s.WebRTC.Ufrag == "" || s.WebRTC.Pwd == "":
		return errors.New("ICE credentials are missing")
	case s.WebRTC.RemoteFingerprint != "":
		if err := webrtc.CheckFingerprint(s.WebRTC.RemoteFingerprint); err != nil {
			return err
		}
	}
	certificate, err := session.Certificate(s.WebRTC.Seed)
	s.certificate = &certificate
	return err
}

func (s *spec) plain() bool { return s.SDES == nil && s.WebRTC == nil }

// addresses returns the local address of each component.
func (s *spec) addresses() []netip.AddrPort {
	switch {
	case !s.Local.IsValid():
		return nil
	case s.Mux:
		return []netip.AddrPort{s.Local}
	}
	return []netip.AddrPort{s.Local, nextPort(s.Local)}
}

// canonical returns an address in the form that a socket reports.
func canonical(a netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(a.Addr().Unmap().WithZone(""), a.Port())
}

func nextPort(a netip.AddrPort) netip.AddrPort {
	if a.Port() == 0 {
		return a
	}
	return netip.AddrPortFrom(a.Addr(), a.Port()+1)
}
