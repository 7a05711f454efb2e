package alg

import (
	"bytes"
	"encoding/base64"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"bellwether/media/relay/session"
)

const (
	maxKeys = 16  // of one a=crypto
	maxMKI  = 128 // bytes (RFC 4568 §6.1)

	// mkiVersion is the first state.Version whose relays read packets with an MKI.
	mkiVersion = 4
)

// readCrypto reads a=crypto (RFC 4568 §9.1). The first that the gateway supports counts,
// and one without an MKI before any with one.
func (m *media) readCrypto(value string) {
	fields := strings.Fields(value)
	if m.Suite != "" && m.Keys == nil || len(fields) < 3 || slices.ContainsFunc(fields[3:], changesSRTP) {
		return
	}
	tag, err := strconv.ParseUint(fields[0], 10, 32)
	keys := readKeys(fields[2], session.KeyLength(fields[1]))
	if err != nil || keys == nil || m.Suite != "" && keys[0].MKI != nil {
		return
	}
	m.CryptoTag, m.Suite, m.Key, m.Keys = uint32(tag), keep(fields[1]), keys[0].Master, nil
	if keys[0].MKI != nil {
		m.Keys = keys
	}
}

// changesSRTP reports whether a session parameter is more than a hint, a default or an
// optional extension (RFC 4568 §6.3).
func changesSRTP(parameter string) bool {
	p := strings.ToUpper(parameter)
	return p != "KDR=0" && p != "FEC_ORDER=FEC_SRTP" && !strings.HasPrefix(p, "WSH=") && !strings.HasPrefix(p, "-")
}

// readKeys reads key parameters such as "inline:KEY|2^31|1:4;inline:KEY|2:4", whose keys
// have size bytes. It returns nil unless all are valid.
func readKeys(text string, size int) (keys []session.IdentifiedKey) {
	for parameter := range strings.SplitSeq(text, ";") {
		info, inline := strings.CutPrefix(parameter, "inline:")
		encoded, rest, _ := strings.Cut(info, "|")
		master, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(encoded, "="))
		mki, ok := readMKI(rest)
		ambiguous := slices.ContainsFunc(keys, func(k session.IdentifiedKey) bool { return len(k.MKI) != len(mki) || bytes.Equal(k.MKI, mki) })
		if !inline || err != nil || size == 0 || len(master) != size || !ok || ambiguous || len(keys) == maxKeys {
			return nil
		}
		keys = append(keys, session.IdentifiedKey{MKI: mki, Master: master})
	}
	return keys
}

// readMKI reads what follows a key: a lifetime and an MKI, both optional.
func readMKI(text string) (mki []byte, ok bool) {
	text, length, found := strings.Cut(text, ":")
	if !found {
		return nil, true
	}
	size, err := strconv.Atoi(length)
	if err != nil || size < 1 || size > maxMKI || len(text) > 3*maxMKI {
		return nil, false
	}
	value, ok := new(big.Int).SetString(text[strings.LastIndexByte(text, '|')+1:], 10)
	if !ok || value.Sign() < 0 || value.BitLen() > 8*size {
		return nil, false
	}
	return value.FillBytes(make([]byte, size)), true
}

// withoutMKI removes the keys that have an MKI.
func withoutMKI(described []media) {
	for i := range described {
		if m := &described[i]; m.Keys != nil {
			m.CryptoTag, m.Suite, m.Key, m.Keys = 0, "", nil, nil
		}
	}
}

// hasMoved reports whether a stream has another address. A hold by RFC 2543 has none.
func hasMoved(was, now media) bool {
	return was.RTP != now.RTP && !was.RTP.Addr().IsUnspecified() && !now.RTP.Addr().IsUnspecified()
}

// encrypts reports whether the gateway has keys of the session.
func (g *leg) encrypts() bool {
	return g.isWebRTC(access) || slices.ContainsFunc(g.Dialogs, func(d *dialog) bool {
		return slices.ContainsFunc(slices.Concat(d.Agreed[:]...), func(m media) bool { return m.Suite != "" })
	})
}

// LacksSRTP reports whether an answered call with Edge.RequireSDES is left without any
// stream. An answer cannot be refused, so such a call is to be ended after its ACK.
func (a *ALG) LacksSRTP(callID string, e Edge) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.ContainsFunc(a.calls[callID], func(g *leg) bool {
		d := g.confirmed()
		return g.RequireSDES && g.Edge == e.ID && g.Trunk == e.Trunk && !g.ended && d != nil && d.Offers != [2]*offer{} &&
			!slices.ContainsFunc(d.Agreed[access], func(m media) bool { return m.Mode.relayed() })
	})
}
