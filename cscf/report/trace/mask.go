package trace

import (
	"bytes"
	"strings"
)

// Mask overwrites with x what is secret in a message: the answers to challenges
// (RFC 7616 §3.4, RFC 3310 §3.4), the keys that an S-CSCF sends to a P-CSCF
// (TS 24.229 §5.4.1.2.1), and those of media in SDP (RFC 4568, RFC 8866 §5.12,
// RFC 8839 §5.4, RFC 4567), DTMF digits, which may be a PIN, and what people write.
// It reads no more than lines, so that nothing is shown
// because a message, or one in its body, is not well-formed. The length stays.
func Mask(raw []byte) {
	for rest := raw; len(rest) > 0; {
		n := lineLen(rest, true)
		maskHeader(rest[:n])
		rest = rest[n:]
	}
	for rest := raw; len(rest) > 0; {
		n := lineLen(rest, false)
		maskKey(rest[:n])
		maskSignal(rest[:n])
		rest = rest[n:]
	}
	maskContent(raw)
}

// lineLen gives the length of the first line with its end, and with the lines that
// continue it (RFC 3261 §7.3.1) if it is folded.
func lineLen(b []byte, folded bool) int {
	for n := 0; ; {
		i := bytes.IndexAny(b[n:], "\r\n")
		if i < 0 {
			return len(b)
		}
		if n += i + 1; b[n-1] == '\r' && n < len(b) && b[n] == '\n' {
			n++
		}
		if !folded || n == len(b) || !blank(b[n]) {
			return n
		}
	}
}

func blank(c byte) bool { return c == ' ' || c == '\t' }

func space(c byte) bool { return blank(c) || c == '\r' || c == '\n' }

func hide(b []byte) {
	for i, c := range b {
		if !space(c) {
			b[i] = 'x'
		}
	}
}

// maskHeader masks a header line with credentials or a challenge.
func maskHeader(line []byte) {
	name, value, ok := bytes.Cut(line, []byte(":"))
	if !ok {
		return
	}
	switch strings.ToLower(string(bytes.TrimSpace(name))) {
	case "authorization", "proxy-authorization":
		// Basic and Bearer are nothing but a secret.
		value = bytes.TrimLeft(value, " \t\r\n")
		n := 0
		for n < len(value) && !space(value[n]) {
			n++
		}
		if !strings.EqualFold(string(value[:n]), "digest") {
			hide(value[n:])
			if bytes.ContainsAny(value[:n], "=,") { // no scheme at all
				hide(value[:n])
			}
			return
		}
	case "www-authenticate", "proxy-authenticate", "authentication-info", "proxy-authentication-info":
	default:
		return
	}
	maskParams(value)
}

// maskParams masks the values of secret parameters, also where quotes are not
// where they ought to be.
func maskParams(b []byte) {
	for i := 0; i < len(b); {
		begin := i
		for i < len(b) && letter(b[i]) {
			i++
		}
		if i == begin {
			i++
			continue
		}
		secret := false
		switch strings.ToLower(string(b[begin:i])) {
		case "response", "rspauth", "auts", "ck", "ik":
			secret = true
		}
		at := skip(b, i)
		if !secret || at == len(b) || b[at] != '=' {
			continue
		}
		at = skip(b, at+1)
		if i = at; i < len(b) && b[i] == '"' {
			for i++; i < len(b) && b[i] != '"'; i++ {
				if b[i] == '\\' {
					i++
				}
			}
			i = min(i, len(b))
			hide(b[at+1 : i])
			continue
		}
		for i < len(b) && b[i] != ',' && !space(b[i]) {
			i++
		}
		hide(b[at:i])
	}
}

func letter(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '-' || c == '_'
}

func skip(b []byte, i int) int {
	for i < len(b) && space(b[i]) {
		i++
	}
	return i
}

// maskKey masks a line of SDP with a key.
func maskKey(line []byte) {
	line = bytes.TrimLeft(line, " \t")
	if len(line) < 2 || line[1] != '=' {
		return
	}
	value := line[2:]
	switch line[0] {
	case 'k', 'K':
		hide(value)
	case 'a', 'A':
		name, rest, _ := bytes.Cut(value, []byte(":"))
		switch strings.ToLower(string(bytes.TrimSpace(name))) {
		case "crypto":
			// Its tag and suite say which encryption was agreed on.
			const inline = "inline:"
			for i := range max(len(rest)-len(inline)+1, 0) {
				if strings.EqualFold(string(rest[i:i+len(inline)]), inline) {
					rest = rest[i+len(inline):]
					break
				}
			}
			hide(rest)
		case "ice-pwd", "key-mgmt":
			hide(rest)
		}
	}
}

// maskSignal masks the line with the digit in a body of type application/dtmf-relay.
func maskSignal(line []byte) {
	if name, digit, ok := bytes.Cut(line, []byte("=")); ok && bytes.EqualFold(bytes.TrimSpace(name), []byte("signal")) {
		hide(digit)
	}
}
