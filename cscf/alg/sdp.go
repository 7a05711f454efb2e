package alg

import (
	"bytes"
	"encoding/base64"
	"net/netip"
	"strconv"
	"strings"

	"bellwether/media/relay/session"
)

// description is SDP (RFC 8866) as lines, so that unknown ones can be passed on.
type description struct {
	lines    []string // of the session
	sections []section
}

// section is a media description.
type section struct {
	fields []string // of the m= line: media, port, proto and formats
	port   uint16
	lines  []string // after the m= line
}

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

	// The first a=crypto that the gateway supports.
	CryptoTag uint32 `json:",omitempty"`
	Suite     string `json:",omitempty"`
	Key       []byte `json:",omitempty"`

	Mid, Ufrag, Fingerprint, Setup string `json:",omitempty"`

	Forward profile `json:",omitzero"` // in an offer: the profile for the other side
}

// maxValue bounds the attribute values that are kept, in bytes.
const maxValue = 256

func parseSDP(text string) (d description, ok bool) {
	lines := &d.lines
	for line := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == '\r' || r == '\n' }) {
		value, isMedia := strings.CutPrefix(line, "m=")
		if !isMedia {
			*lines = append(*lines, line)
			continue
		}
		fields := strings.Fields(value)
		if len(fields) < 3 || len(d.sections) == session.MaxStreams {
			return d, false
		}
		first, _, _ := strings.Cut(fields[1], "/")
		port, err := strconv.ParseUint(first, 10, 16)
		if err != nil {
			return d, false
		}
		d.sections = append(d.sections, section{fields: fields, port: uint16(port)})
		lines = &d.sections[len(d.sections)-1].lines
	}
	return d, len(d.lines) > 0 && strings.HasPrefix(d.lines[0], "v=")
}

// splitLine returns the name and value of an attribute, or else the type with its "=" and the rest.
func splitLine(line string) (name, value string) {
	if rest, ok := strings.CutPrefix(line, "a="); ok {
		name, value, _ = strings.Cut(rest, ":")
		return strings.ToLower(strings.TrimSpace(name)), strings.TrimSpace(value)
	}
	n := min(2, len(line))
	return line[:n], line[n:]
}

// connectionAddress reads "IN IP4 192.0.2.1". A host name gives the zero address.
func connectionAddress(value string) netip.Addr {
	value = strings.TrimSpace(value)
	addr, _ := netip.ParseAddr(strings.Trim(value[strings.LastIndexByte(value, ' ')+1:], "[]"))
	return addr.Unmap().WithZone("")
}

// firstAddress returns the address of the first c= line in a body, without parsing the rest.
func firstAddress(body []byte) netip.Addr {
	_, rest, found := bytes.Cut(body, []byte("\nc="))
	if !found {
		return netip.Addr{}
	}
	line, _, _ := bytes.Cut(rest, []byte("\n"))
	return connectionAddress(string(line))
}

func isSecure(proto string) bool { return strings.Contains(strings.ToUpper(proto), "SAVP") }

// keep copies a value out of its message.
func keep(value string) string {
	return strings.Clone(strings.ToValidUTF8(value[:min(len(value), maxValue)], "?"))
}

func (d description) describe() []media {
	all := make([]media, len(d.sections))
	for i, s := range d.sections {
		m := &all[i]
		m.Proto = keep(s.fields[2])
		proto := strings.ToUpper(m.Proto)
		switch {
		case s.port == 0:
		case strings.HasPrefix(proto, "RTP/"), strings.HasPrefix(proto, "UDP"):
			m.Mode = forwarded
		default:
			m.Mode = bypassed
		}
		if !strings.Contains(proto, "RTP/") {
			m.Kind = session.Opaque
		} else if !strings.EqualFold(s.fields[0], "audio") {
			m.Kind = session.Video
		}
		for _, lines := range [][]string{d.lines, s.lines} {
			for _, line := range lines {
				m.read(s, line)
			}
		}
		m.Held = m.Held || m.RTP.Addr().IsUnspecified() && m.Ufrag == ""
	}
	return all
}

func (m *media) read(s section, line string) {
	switch name, value := splitLine(line); name {
	case "o=":
		if fields := strings.Fields(value); len(fields) > 2 {
			m.Version, _ = strconv.ParseUint(fields[2], 10, 64)
		}
	case "c=":
		m.RTP = netip.AddrPortFrom(connectionAddress(value), s.port)
	case "rtcp":
		number, connection, hasAddress := strings.Cut(value, " ")
		addr := m.RTP.Addr()
		if hasAddress {
			addr = connectionAddress(connection)
		}
		if port, err := strconv.ParseUint(number, 10, 16); err == nil {
			m.RTCP = netip.AddrPortFrom(addr, uint16(port))
		}
	case "rtcp-mux":
		m.Mux = true
	case "sendrecv", "sendonly", "recvonly", "inactive":
		m.Held = name != "sendrecv"
	case "rtpmap":
		format, encoding, _ := strings.Cut(value, " ")
		if parts := strings.Split(encoding, "/"); len(s.fields) > 3 && format == s.fields[3] && len(parts) > 1 {
			rate, _ := strconv.ParseUint(parts[1], 10, 32)
			m.ClockRate = uint32(rate)
		}
	case "crypto":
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

// readCrypto reads a=crypto (RFC 4568 §9.1) with one key, no MKI and no session parameter.
func (m *media) readCrypto(value string) {
	fields := strings.Fields(value)
	if m.Suite != "" || len(fields) != 3 {
		return
	}
	tag, err := strconv.ParseUint(fields[0], 10, 32)
	info, inline := strings.CutPrefix(fields[2], "inline:")
	if err != nil || !inline || strings.ContainsAny(info, ":;") {
		return
	}
	info, _, _ = strings.Cut(info, "|")
	key, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(info, "="))
	if err == nil && len(key) > 0 && len(key) == session.KeyLength(fields[1]) {
		m.CryptoTag, m.Suite, m.Key = uint32(tag), keep(fields[1]), key
	}
}
