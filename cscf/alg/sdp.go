package alg

import (
	"net/netip"
	"strconv"
	"strings"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	codecs "bellwether/media/offer"
	"bellwether/media/relay/session"
)

// media is what a session keeps of a media description.
type media struct {
	Mode      mode
	Kind      session.Kind   `json:",omitempty"`
	Proto     string         `json:",omitempty"`
	RTP, RTCP netip.AddrPort `json:",omitzero"`
	Mux, Held bool           `json:",omitempty"`
	ClockRate uint32         `json:",omitempty"` // of the first format
	Version   uint64         `json:",omitempty"` // of the o= line
	ZRTP      bool           `json:"-"`

	Stopped     codecs.Direction `json:",omitempty"` // what the side does not do
	Formats     []session.Format `json:",omitempty"` // of audio, as far as the relay can send them
	Encrypted   bool             `json:",omitempty"` // or offered so
	AddedEvents uint8            `json:",omitempty"` // see withEvents

	Widened bool             `json:",omitempty"` // the offer gets the relay's codecs
	Added   []session.Format `json:",omitempty"` // which are these
	Codec   session.Format   `json:",omitzero"`  // that the side gets, if the audio is transcoded

	// The first a=crypto that the gateway supports.
	CryptoTag uint32 `json:",omitempty"`
	Suite     string `json:",omitempty"`
	Key       []byte `json:",omitempty"`

	Keys []session.IdentifiedKey `json:",omitempty"` // all its keys, if they have an MKI

	Mid, Ufrag, Fingerprint, Setup string `json:",omitempty"`

	Source  netip.Addr `json:",omitzero"`  // unless the side is a user agent: see sdp.Source
	Hairpin bool       `json:",omitempty"` // of the access side: RTP is a relay's port in another of its calls

	Forward profile `json:",omitzero"` // in an offer: the profile for the other side
}

// maxValue bounds the attribute values that are kept, in bytes.
const maxValue = 256

// firstAddress returns the first address in a message's SDP; zero if there is none.
func firstAddress(m *sipmsg.Message) netip.Addr {
	for addr := range sdp.Addresses(m) {
		return addr
	}
	return netip.Addr{}
}

func isSecure(proto string) bool { return strings.Contains(strings.ToUpper(proto), "SAVP") }

// keep copies a value out of its message.
func keep(value string) string {
	return strings.Clone(strings.ToValidUTF8(value[:min(len(value), maxValue)], "?"))
}

func describe(d sdp.Description) []media {
	all := make([]media, len(d.Sections))
	for i, s := range d.Sections {
		m := &all[i]
		m.Proto = keep(s.Fields[2])
		proto := strings.ToUpper(m.Proto)
		switch {
		case s.Port == 0:
		case strings.HasPrefix(proto, "RTP/"), strings.HasPrefix(proto, "UDP"):
			m.Mode = forwarded
		default:
			m.Mode = bypassed
		}
		if !strings.Contains(proto, "RTP/") {
			m.Kind = session.Opaque
		} else if !strings.EqualFold(s.Fields[0], "audio") {
			m.Kind = session.Video
		}
		for _, lines := range [][]string{d.Lines, s.Lines} {
			for _, line := range lines {
				m.read(s, line)
			}
		}
		if m.RTP.Addr().IsUnspecified() && m.Ufrag == "" {
			m.Held, m.Stopped = true, m.Stopped|codecs.RecvOnly
		}
		m.Encrypted = m.Encrypted || isSecure(proto) || m.ZRTP || m.Fingerprint != ""
		if m.Kind == session.Audio {
			m.Formats = audioFormats(s)
		}
	}
	return all
}

func (m *media) read(s sdp.Section, line string) {
	switch name, value := sdp.SplitLine(line); name {
	case "o=":
		if fields := strings.Fields(value); len(fields) > 2 {
			m.Version, _ = strconv.ParseUint(fields[2], 10, 64)
		}
	case "c=":
		m.RTP = netip.AddrPortFrom(sdp.Address(value), s.Port)
	case "rtcp":
		number, connection, hasAddress := strings.Cut(value, " ")
		addr := m.RTP.Addr()
		if hasAddress {
			addr = sdp.Address(connection)
		}
		if port, err := strconv.ParseUint(number, 10, 16); err == nil {
			m.RTCP = netip.AddrPortFrom(addr, uint16(port))
		}
	case "rtcp-mux":
		m.Mux = true
	case "sendrecv", "sendonly", "recvonly", "inactive":
		m.Held, m.Stopped = name != "sendrecv", stoppedBy[name]
	case "rtpmap":
		format, encoding, _ := strings.Cut(value, " ")
		if parts := strings.Split(encoding, "/"); len(s.Fields) > 3 && format == s.Fields[3] && len(parts) > 1 {
			rate, _ := strconv.ParseUint(parts[1], 10, 32)
			m.ClockRate = uint32(rate)
		}
	case "crypto":
		m.Encrypted = true
		m.readCrypto(value)
	case "zrtp-hash":
		m.ZRTP = true
	case "mid":
		m.Mid = keep(value)
	case "ice-ufrag":
		m.Ufrag = keep(value)
	case "fingerprint":
		m.Fingerprint = keep(value)
	case "setup":
		m.Setup = keep(value)
	}
}
