package protocol

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

// The simple types follow XML Schema Part 2: all but strings collapse white space.

const (
	protocolVersion      = "1"
	minCallID, maxCallID = 8, 64
	dtmfDigits           = "0123456789ABCD*#"
	whiteSpace           = " \t\r\n"
)

var version = simpleType{
	// Parse checks the version before anything else.
	parse:  func(*Message, string) error { return nil },
	format: func(*Message, int) (string, bool) { return protocolVersion, true },
}

var callID = simpleType{
	parse: func(m *Message, s string) error {
		if s = trim(s); !isCallID(s) {
			return fmt.Errorf("is not %d to %d letters, digits, _ or -", minCallID, maxCallID)
		}
		m.Call = s
		return nil
	},
	format: func(m *Message, _ int) (string, bool) {
		if isCallID(m.Call) {
			return m.Call, true
		}
		return strings.Repeat("_", minCallID), false
	},
}

func isCallID(s string) bool {
	return minCallID <= len(s) && len(s) <= maxCallID && !strings.ContainsFunc(s, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && r != '_' && r != '-'
	})
}

func text(maxLength int, field func(*Message) *string) simpleType {
	return simpleType{
		parse: func(m *Message, s string) error {
			if utf8.RuneCountInString(s) > maxLength {
				return fmt.Errorf("is longer than %d characters", maxLength)
			}
			*field(m) = s
			return nil
		},
		format: func(m *Message, limit int) (string, bool) {
			return truncate(*field(m), min(maxLength, limit)), *field(m) != ""
		},
	}
}

func unsigned[T uint8 | uint16 | uint32](field func(*Message) *T) simpleType {
	return simpleType{
		parse: func(m *Message, s string) error {
			n, err := parseNumber(s, 0, uint64(^T(0)))
			*field(m) = T(n)
			return err
		},
		format: func(m *Message, _ int) (string, bool) {
			return strconv.FormatUint(uint64(*field(m)), 10), *field(m) != 0
		},
	}
}

// integer is a number from low to high. A value outside the range is written as fallback.
func integer(low, high, fallback int, field func(*Message) *int) simpleType {
	return simpleType{
		parse: func(m *Message, s string) error {
			n, err := parseNumber(s, uint64(low), uint64(high))
			*field(m) = int(n)
			return err
		},
		format: func(m *Message, _ int) (string, bool) {
			if n := *field(m); low <= n && n <= high {
				return strconv.Itoa(n), true
			}
			return strconv.Itoa(fallback), false
		},
	}
}

// positiveInteger, unlike the unsigned types, may have a plus sign.
func positiveInteger(field func(*Message) *int) simpleType {
	digits := integer(1, math.MaxInt32, 1, field)
	return simpleType{
		parse: func(m *Message, s string) error {
			if rest, ok := strings.CutPrefix(trim(s), "+"); ok && rest == trim(rest) {
				s = rest
			}
			return digits.parse(m, s)
		},
		format: digits.format,
	}
}

func parseNumber(s string, low, high uint64) (uint64, error) {
	n, err := strconv.ParseUint(trim(s), 10, 64)
	if err != nil || n < low || n > high {
		return 0, fmt.Errorf("is not a number from %d to %d", low, high)
	}
	return n, nil
}

// uriReference matches the URI references of RFC 2396 and RFC 2732. Like
// xs:anyURI, the pattern allows spaces and characters beyond ASCII unescaped.
var uriReference = func() *regexp.Regexp {
	except := func(delimiters string) string { return `(?:[^%#` + delimiters + `]|%[0-9A-Fa-f]{2})` }
	var (
		scheme    = `[A-Za-z][A-Za-z0-9+.-]*:`
		name      = except(`/?\[\]@:`)
		authority = `//(?:(?:` + name + `|:)*@)?(?:\[[0-9A-Fa-f:.]+\]|` + name + `*)(?::[0-9]{1,5})?`
		path      = `(?:/` + except(`?\[\]`) + `*)?`
		absolute  = `/(?:` + except(`/?\[\]`) + `+` + path + `)?`
		relative  = except(`/?\[\]:`) + `+` + path
		query     = `(?:\?` + except(`\[\]`) + `*)?`
		opaque    = except(`/\[\]`) + except(``) + `*`
	)
	return regexp.MustCompile(`^(?:` + scheme + opaque +
		`|(?:(?:` + scheme + `)?(?:` + authority + path + `|` + absolute + `)|` + relative + `)?` + query +
		`)(?:#` + except(``) + `*)?$`)
}()

// escapeDelimiters turns any string into a relative URI reference.
var escapeDelimiters = strings.NewReplacer("%", "%25", "#", "%23", ":", "%3A", "@", "%40", "[", "%5B", "]", "%5D")

func anyURI(field func(*Message) *string) simpleType {
	return simpleType{
		parse: func(m *Message, s string) error {
			if s = collapse(s); strings.HasPrefix(s, "sip") { // which has no fragment, and may be a feature code
				s = strings.ReplaceAll(s, "#", "%23")
			}
			if !uriReference.MatchString(s) {
				return errors.New("is not a URI")
			}
			*field(m) = s
			return nil
		},
		format: func(m *Message, limit int) (string, bool) {
			s := collapse(truncate(*field(m), limit))
			if !uriReference.MatchString(s) {
				s = escapeDelimiters.Replace(s)
			}
			return s, s != ""
		},
	}
}

var mediaList = simpleType{
	parse: func(m *Message, s string) error {
		for kind := range strings.SplitSeq(collapse(s), " ") {
			switch kind {
			case "audio":
				m.Audio = true
			case "video":
				m.Video = true
			case "text":
				m.Chat = true
			default:
				return errors.New("is not a list of audio, video or text")
			}
		}
		return nil
	},
	format: func(m *Message, _ int) (string, bool) {
		var kinds []string
		if m.Audio || !m.Video && !m.Chat {
			kinds = append(kinds, "audio")
		}
		if m.Video {
			kinds = append(kinds, "video")
		}
		if m.Chat {
			kinds = append(kinds, "text")
		}
		return strings.Join(kinds, " "), true
	},
}

var frameKind = simpleType{
	parse: func(m *Message, s string) error {
		if s = trim(s); !isMediaKind(s) {
			return errors.New("is not audio, video or text")
		}
		m.frame().Kind = s
		return nil
	},
	format: func(m *Message, _ int) (string, bool) { return m.Frame.Kind, true },
}

func isMediaKind(s string) bool { return s == "audio" || s == "video" || s == "text" }

var payload = simpleType{
	parse: func(m *Message, s string) error {
		b, err := base64.StdEncoding.Strict().DecodeString(strings.Join(strings.FieldsFunc(s, isSpace), ""))
		if err != nil {
			return errors.New("is not base64")
		}
		m.frame().Payload = b
		return nil
	},
	format: func(m *Message, limit int) (string, bool) {
		if m.Frame == nil {
			return "", false
		}
		return base64.StdEncoding.EncodeToString(m.Frame.Payload[:min(len(m.Frame.Payload), limit)]), true
	},
}

var lineID = simpleType{
	parse: func(m *Message, s string) error {
		m.ID = collapse(s)
		return nil
	},
	format: func(m *Message, limit int) (string, bool) { return collapse(truncate(m.ID, limit)), true },
}

var languageTag = regexp.MustCompile(`^[a-zA-Z]{1,8}(-[a-zA-Z0-9]{1,8})*$`)

var language = simpleType{
	parse: func(m *Message, s string) error {
		if s = trim(s); !languageTag.MatchString(s) {
			return errors.New("is not a language tag")
		}
		m.Lang = s
		return nil
	},
	format: func(m *Message, limit int) (string, bool) {
		return m.Lang, len(m.Lang) <= limit && languageTag.MatchString(m.Lang)
	},
}

var digit = simpleType{
	parse: func(m *Message, s string) error {
		if s = trim(s); len(s) != 1 || !isDigit(s[0]) {
			return errors.New("is not one of 0-9, A-D, * and #")
		}
		m.Digit = s[0]
		return nil
	},
	format: func(m *Message, _ int) (string, bool) { return string(rune(m.Digit)), true },
}

func isDigit(c byte) bool { return strings.IndexByte(dtmfDigits, c) >= 0 }

// isChar reports whether XML can carry r (XML 1.0 §2.2).
func isChar(r rune) bool {
	return isSpace(r) || 0x20 <= r && r <= 0xD7FF || 0xE000 <= r && r <= 0xFFFD || 0x10000 <= r && r <= utf8.MaxRune
}

func isSpace(r rune) bool { return r == ' ' || r == '\t' || r == '\r' || r == '\n' }

func trim(s string) string { return strings.Trim(s, whiteSpace) }

func collapse(s string) string { return strings.Join(strings.FieldsFunc(s, isSpace), " ") }

// truncate returns the first n characters of s. An invalid byte counts as one.
func truncate(s string, n int) string {
	if len(s) <= n {
		return s
	}
	for i := range s {
		if n == 0 {
			return s[:i]
		}
		n--
	}
	return s
}
