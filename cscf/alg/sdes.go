package alg

import (
	"encoding/base64"
	"strconv"
	"strings"

	"bellwether/media/relay/session"
)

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
