package offer

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"bellwether/cscf/sipmsg/sdp"
)

// Parse reads a session description of at most MaxSize bytes and MaxMedia
// m-lines. Its errors do not quote the input.
func Parse(text []byte) (*Session, error) {
	if len(text) > MaxSize {
		return nil, fmt.Errorf("parse SDP: larger than %d bytes", MaxSize)
	}
	d, err := sdp.Parse(string(text), MaxMedia)
	if err != nil {
		return nil, err
	}
	s, inherited := &Session{}, Media{Direction: SendRecv}
	s.parseLines(&inherited, d.Lines)
	s.Addr = inherited.Addr
	for i, section := range d.Sections {
		s.Media = append(s.Media, inherited)
		m := &s.Media[i]
		if !m.parseMediaLine(section) {
			return nil, fmt.Errorf("parse SDP: m-line %d is malformed", i+1)
		}
		s.parseLines(m, section.Lines)
		m.Codecs = slices.DeleteFunc(m.Codecs, func(c Codec) bool { return !c.Valid() })
		if m.Addr.IsUnspecified() && m.Ufrag == "" {
			m.Direction &^= RecvOnly
		}
	}
	return s, nil
}

func (s *Session) parseLines(m *Media, lines []string) {
	for _, line := range lines {
		// The clone keeps a stored field from retaining the whole description.
		switch name, value := sdp.SplitLine(strings.Clone(line)); name {
		case "o=":
			if f := strings.Fields(value); len(f) >= 3 {
				s.ID, s.Version = number(f[1], 64), number(f[2], 64)
			}
		case "c=":
			m.Addr = sdp.Address(value)
		case "b=":
			if kbps, ok := strings.CutPrefix(strings.TrimSpace(value), "AS:"); ok {
				m.Bandwidth = uint32(number(kbps, 32))
			}
		default:
			s.parseAttribute(name, value)
			m.parseAttribute(name, value)
		}
	}
}

func (s *Session) parseAttribute(name, value string) {
	switch name {
	case "ice-lite":
		s.ICELite = true
	case "group":
		f := strings.Fields(value)
		if len(f) > 1 && f[0] == "BUNDLE" && s.Bundle == nil {
			s.Bundle = slices.DeleteFunc(f[1:min(len(f), 1+MaxMedia)], func(mid string) bool { return !isToken(mid) })
		}
	}
}

func (m *Media) parseMediaLine(section sdp.Section) bool {
	f := section.Fields
	if !isToken(f[0]) || !consistsOf(f[2], "/-", maxToken) {
		return false
	}
	m.Kind, m.Port, m.Proto, m.Format = strings.Clone(f[0]), section.Port, strings.Clone(f[2]), "0"
	if len(f) > 3 && isToken(f[3]) {
		m.Format = strings.Clone(f[3])
	}
	if !strings.Contains(m.Proto, "RTP/") {
		return true
	}
	for _, format := range f[3:] {
		pt, err := strconv.ParseUint(format, 10, 7)
		if err != nil || m.codec(format) != nil || len(m.Codecs) == MaxCodecs {
			continue
		}
		c := Codec{PT: uint8(pt)}
		if i := slices.IndexFunc(known, func(k Codec) bool { return k.PT == c.PT }); i >= 0 && pt < 96 {
			c = known[i]
		}
		m.Codecs = append(m.Codecs, c)
	}
	return true
}

func (m *Media) codec(format string) *Codec {
	pt, err := strconv.ParseUint(format, 10, 7)
	i := slices.IndexFunc(m.Codecs, func(c Codec) bool { return c.PT == uint8(pt) })
	if err != nil || i < 0 {
		return nil
	}
	return &m.Codecs[i]
}

func (m *Media) parseAttribute(name, value string) {
	first, rest, _ := strings.Cut(strings.ReplaceAll(value, "\t", " "), " ")
	rest = strings.TrimSpace(rest)
	switch name {
	case "inactive", "sendonly", "recvonly", "sendrecv":
		m.Direction = Direction(slices.Index(directions[:], name))
	case "rtpmap":
		if c := m.codec(first); c != nil {
			c.parseRTPMap(rest)
		}
	case "fmtp":
		if c := m.codec(first); c != nil {
			c.Fmtp = cleanFmtp(rest)
		}
	case "rtcp":
		m.RTCPPort, m.RTCPAddr = uint16(number(first, 16)), sdp.Address(rest)
	case "crypto":
		if !m.Crypto.Valid() && m.Port != 0 {
			m.Crypto = ParseCrypto(value)
		}
	case "rtcp-mux":
		m.RTCPMux = true
	case "rtcp-fb":
		m.NACK = m.NACK || rest == "nack"
		m.PLI = m.PLI || rest == "nack pli"
		m.FIR = m.FIR || rest == "ccm fir"
	case "bundle-only":
		m.BundleOnly = true
	case "mid":
		if isToken(value) {
			m.Mid = value
		}
	case "setup":
		if isToken(value) {
			m.Setup = value
		}
	case "ice-ufrag":
		if consistsOf(value, iceChars, maxICE) {
			m.Ufrag = value
		}
	case "ice-pwd":
		if consistsOf(value, iceChars, maxICE) {
			m.Pwd = value
		}
	case "fingerprint":
		hash := strings.ToLower(first)
		if (hash == "sha-256" || hash == "sha-384" || hash == "sha-512") && consistsOf(rest, ":", 3*64) {
			m.Fingerprint = hash + " " + strings.ToUpper(rest)
		}
	}
}

func (c *Codec) parseRTPMap(value string) {
	name, rest, _ := strings.Cut(value, "/")
	rate, channels, _ := strings.Cut(rest, "/")
	c.Name, c.Rate = name, uint32(number(rate, 32))
	if k, ok := Lookup(name); ok {
		c.Name = k.Name
	} else if strings.EqualFold(name, TelephoneEvent) {
		c.Name = TelephoneEvent
	} else if strings.EqualFold(name, AMR) {
		c.Name = AMR
	} else if strings.EqualFold(name, AMRWB) {
		c.Name = AMRWB
	}
	switch {
	case c.Name != Opus && channels != "" && channels != "1":
		c.Rate = 0 // not valid: only Opus may have more than one channel
	case c.Name == G722 && c.Rate == 16000:
		c.Rate = 8000 // some phones state the sampling rate (RFC 3551 §4.5.2)
	}
}

// number returns 0 for anything but a decimal number of that many bits.
func number(s string, bits int) uint64 {
	n, err := strconv.ParseUint(s, 10, bits)
	if err != nil {
		return 0
	}
	return n
}

const (
	maxToken = 64
	maxICE   = 256 // RFC 8839 §5.4
	iceChars = "+/-_="
)

// isToken reports whether s is a token of RFC 8866 §9, of at most maxToken bytes.
func isToken(s string) bool { return consistsOf(s, "!#$%&'*+-.^_`{|}~", maxToken) }

// consistsOf reports whether s has 1 to limit bytes, all letters, digits or in extra.
func consistsOf(s, extra string, limit int) bool {
	for _, c := range []byte(s) {
		alphanumeric := 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9'
		if !alphanumeric && strings.IndexByte(extra, c) < 0 {
			return false
		}
	}
	return s != "" && len(s) <= limit
}
