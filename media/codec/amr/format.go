// Package amr has AMR and AMR-WB over RTP: the SDP parameters and both payload formats of RFC 4867.
//
// It has no CRCs, interleaving, robust sorting or second channel, and sends no silence
// descriptors. The speech coding is done by the program of an optional Debian package, whose
// source is in the folder program; this package starts it with the first frame.
//
// A malformed payload is an error, and never reaches the program. While the program is missing,
// has crashed or hangs, each frame is an error. It is started again, and streams go on.
package amr

import (
	"math/bits"
	"strconv"
	"strings"
)

// The encoding names.
const (
	Name         = "AMR"
	WidebandName = "AMR-WB"
)

// Format is what SDP says about a payload type (RFC 4867 §8.1).
type Format struct {
	Wideband     bool
	OctetAligned bool   // else bandwidth-efficient
	Modes        uint16 // a bit for each mode of mode-set; 0: all
}

// Parse reads an encoding name, which a semicolon and the parameters of a=fmtp may follow. It
// reports false for another codec, and for parameters that are malformed or not supported.
func Parse(encoding string) (f Format, ok bool) {
	name, params, _ := strings.Cut(encoding, ";")
	if f.Wideband = strings.EqualFold(name, WidebandName); !f.Wideband && !strings.EqualFold(name, Name) {
		return Format{}, false
	}
	for param := range strings.SplitSeq(strings.ToLower(params), ";") {
		key, value, _ := strings.Cut(param, "=")
		if !f.set(strings.TrimSpace(key), strings.TrimSpace(value)) {
			return Format{}, false
		}
	}
	return f, true
}

func (f *Format) set(key, value string) (ok bool) {
	switch key {
	case "octet-align":
		f.OctetAligned = value != "0"
		return value == "0" || value == "1" || value == ""
	case "crc", "robust-sorting":
		return value == "0"
	case "interleaving":
		return false
	case "mode-set":
		for text := range strings.SplitSeq(value, ",") {
			mode, err := strconv.ParseUint(strings.TrimSpace(text), 10, 4)
			if err != nil || uint8(mode) >= f.sid() {
				return false
			}
			f.Modes |= 1 << mode
		}
	}
	return true
}

// Params returns the parameters that an answer has to repeat (RFC 4867 §8.3.1).
func (f Format) Params() string {
	var params, modes []string
	if f.OctetAligned {
		params = append(params, "octet-align=1")
	}
	for mode := range int(f.sid()) {
		if f.Modes>>mode&1 != 0 {
			modes = append(modes, strconv.Itoa(mode))
		}
	}
	if modes != nil {
		params = append(params, "mode-set="+strings.Join(modes, ","))
	}
	return strings.Join(params, ";")
}

// OwnParams returns a=fmtp for our own SDP: Params, and what a Stream does.
func (f Format) OwnParams() string {
	return strings.TrimPrefix(f.Params()+";mode-change-capability=2;max-red=0", ";")
}

// String returns what Parse reads.
func (f Format) String() string {
	name := Name
	if f.Wideband {
		name = WidebandName
	}
	return strings.TrimSuffix(name+";"+f.Params(), ";")
}

// Rate returns the rate of the samples and of the RTP clock, in Hz.
func (f Format) Rate() int {
	if f.Wideband {
		return 16000
	}
	return 8000
}

const framesPerSecond = 50

// Bandwidth returns b=AS, in kbit/s: that of the highest mode over IPv6, with a frame a packet.
func (f Format) Bandwidth() int {
	const headers = 40 + 8 + 12
	size := headers + len(f.Pack(nil, Frame{Type: f.mode(0)}))
	return (size*8*framesPerSecond + 999) / 1000
}

// Request is a peer's codec mode request (CMR): 1 + the highest mode that it wants, or 0 for any.
type Request uint8

// RequestIn returns the request that holds after a payload (RFC 4867 §4.3.1).
func (f Format) RequestIn(payload []byte, before Request) Request {
	switch {
	case len(payload) == 0:
	case payload[0]>>4 == noRequest:
		return 0
	case f.allows(payload[0] >> 4):
		return Request(payload[0]>>4 + 1)
	}
	return before
}

// SingleMode returns an encoding with only the mode that a request selects, so that peers who get
// the same payloads have the same name for them. That of another codec stays as it is.
func SingleMode(encoding string, r Request) string {
	f, ok := Parse(encoding)
	if !ok {
		return encoding
	}
	f.Modes = 1 << f.mode(r)
	return f.String()
}

func (f Format) modeSet() uint16 {
	all := uint16(1)<<f.sid() - 1
	if f.Modes&all == 0 {
		return all
	}
	return f.Modes & all
}

func (f Format) allows(mode uint8) bool { return f.modeSet()>>mode&1 != 0 }

// mode returns the requested mode, or else the highest.
func (f Format) mode(r Request) uint8 {
	if r != 0 && f.allows(uint8(r-1)) {
		return uint8(r - 1)
	}
	return uint8(bits.Len16(f.modeSet()) - 1)
}

// towards returns the neighbour of a mode in the direction of another.
func (f Format) towards(mode, goal uint8) uint8 {
	for mode != goal {
		if mode < goal {
			mode++
		} else {
			mode--
		}
		if f.allows(mode) {
			break
		}
	}
	return mode
}
