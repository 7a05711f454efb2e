package stream

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

const (
	// InfoType is the usual content type of a key in a SIP INFO.
	InfoType = "application/dtmf-relay"
	// EndPackets is how often the end of an event is sent (RFC 4733 §2.5.1.4).
	EndPackets = 3

	eventVolume = 10 // -dBm0
)

// EventCode returns the position of a digit in Digits.
func EventCode(digit byte) (code byte, ok bool) {
	i := strings.IndexByte(Digits, digit)
	return byte(i), i >= 0
}

// EventPayload returns the telephone-event of one of Digits that has lasted d, on a clock of rate Hz.
func EventPayload(digit byte, d time.Duration, rate uint32, end bool) [4]byte {
	code, _ := EventCode(digit)
	flags, ticks := byte(eventVolume), d.Microseconds()*int64(rate)/1e6
	if end {
		flags |= 0x80
	}
	return [4]byte{code, flags, byte(ticks >> 8), byte(ticks)}
}

// ParseInfo reads the body of an INFO. It reports false for a content type, in lower case, that
// carries no keys. A digit or duration that is missing or malformed is 0.
func ParseInfo(contentType string, body []byte) (e Event, ok bool) {
	signal := ""
	switch contentType {
	case "application/dtmf":
		signal = string(body)
	case InfoType:
		for line := range strings.Lines(string(body)) {
			switch name, value, _ := strings.Cut(line, "="); strings.ToLower(strings.TrimSpace(name)) {
			case "signal":
				signal = value
			case "duration":
				ms, _ := strconv.ParseUint(strings.TrimSpace(value), 10, 16) // 0, or the highest
				e.Duration = time.Duration(ms) * time.Millisecond
			}
		}
	default:
		return e, false
	}
	signal = strings.ToUpper(strings.TrimSpace(signal))
	if n, err := strconv.ParseUint(signal, 10, 4); err == nil {
		e.Digit = Digits[n]
	} else if len(signal) == 1 && strings.Contains(Digits, signal) {
		e.Digit = signal[0]
	}
	return e, true
}

// Info returns the key as a body of InfoType.
func (e Event) Info() []byte {
	return fmt.Appendf(nil, "Signal=%c\r\nDuration=%d\r\n", e.Digit, e.Duration.Milliseconds())
}
