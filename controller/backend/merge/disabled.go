package merge

import (
	"cmp"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/controller/state/locked"
)

// A disabled user has secrets that nobody knows, so everything that ends with a replaced password
// or SIM ends with it. That also holds at a node or PN of 0.3.0, which would ignore a flag.
//
// MD5 is random. SHA256 has the start of a fingerprint of each of the last password's four hashes, and
// then locked.DisabledMark. The keys of a SIM are masked with a hash of MD5, by which Enabled gets them back.

const printSize = locked.PrintsSize / 4

func hashesOf(s api.NewSubscriber) []string {
	return []string{s.HA1.MD5, s.HA1.SHA256, s.ShortHA1.MD5, s.ShortHA1.SHA256}
}

func isDisabled(s api.NewSubscriber) bool { return locked.IsDisabled(s.HA1.MD5, s.HA1.SHA256) }

// masked returns keys under a mask, or masked keys without it.
func masked(keys *api.AKA, random string) *api.AKA {
	if keys == nil {
		return nil
	}
	both, _ := hex.DecodeString(keys.K + keys.OPc) // stored keys are hex
	mask := sha256.Sum256([]byte("SIM " + random))
	subtle.XORBytes(both, both, mask[:])
	text := hex.EncodeToString(both)
	return &api.AKA{K: text[:len(keys.K)], OPc: text[len(keys.K):], AMF: keys.AMF}
}

func disabled(s api.NewSubscriber) api.NewSubscriber {
	random := api.LockedCredentials().MD5
	var prints strings.Builder
	for _, hash := range hashesOf(s) {
		prints.WriteString(cmp.Or(state.Fingerprint(hash), strings.Repeat("0", printSize))[:printSize])
	}
	s.HA1, s.ShortHA1 = api.Credentials{MD5: random, SHA256: prints.String() + locked.DisabledMark(random)}, api.Credentials{}
	s.AKA = masked(s.AKA, random)
	return s
}

// Enabled returns a disabled subscriber with the keys of its SIM, and any other as it is.
// A password that it had stays locked.
func Enabled(s api.NewSubscriber) api.NewSubscriber {
	if !isDisabled(s) {
		return s
	}
	hadPassword := strings.Trim(s.HA1.SHA256[:locked.PrintsSize], "0") != ""
	s.AKA = masked(s.AKA, s.HA1.MD5)
	s.HA1, s.ShortHA1 = api.Credentials{}, api.Credentials{}
	if hadPassword {
		s.HA1 = api.LockedCredentials()
	}
	return s
}

// disabledWith reports whether a password, given by its fingerprints, is the one that a disabled user had.
func disabledWith(s api.NewSubscriber, password []string) bool {
	for noted := range slices.Chunk([]byte(s.HA1.SHA256[:locked.PrintsSize]), printSize) {
		if slices.ContainsFunc(password, func(fingerprint string) bool { return strings.HasPrefix(fingerprint, string(noted)) }) {
			return true
		}
	}
	return false
}

// disable returns an existing user without access, and reports whether that is a change.
func (m *Import) disable(old api.NewSubscriber, line int) (api.NewSubscriber, bool) {
	old.Line = line
	next := old
	switch {
	case isDisabled(old), old.HA1.Pending():
	case !old.HasPassword() && old.AKA == nil:
		m.Result.Warnings.Add("disabled_external", line, "%s has no password or SIM here; if an outside HSS has them, disable it there", old.IMPI)
	default:
		next = disabled(old)
		// Each one is named, so not by Add.
		m.Result.Warnings = append(m.Result.Warnings, api.ImportWarning{
			Cause: "disabled", Line: line, Text: old.IMPI + " loses its access; its messages and settings stay",
		})
	}
	return next, m.record(old, next, true)
}

// applyToDisabled is apply for a disabled user, whom a secret or a row that says so enables.
func (m *Import) applyToDisabled(old api.NewSubscriber, u api.SubscriberUpdate) (api.NewSubscriber, error) {
	// A configuration file repeats the stored keys, and has a locked password for one that it lacks.
	if u.HA1.Locked() {
		u.HA1, u.ShortHA1, u.Realm = api.Credentials{}, api.Credentials{}, ""
	}
	repeatsKeys := u.AKA != nil && old.AKA != nil && u.AKA.K == old.AKA.K
	hasSecret := u.HasPassword() || u.AKA != nil && !repeatsKeys
	if hasSecret || u.Enabled && old.AKA != nil {
		if repeatsKeys {
			u.AKA = masked(u.AKA, old.HA1.MD5)
		}
		return apply(Enabled(old), u)
	}
	if u.Enabled {
		m.Result.Warnings.Add("still_disabled", u.Line, "%s stays disabled, since its row has no password; run 'bellwether user set %s --new-password'",
			old.IMPI, api.ShellQuote(api.ShortName(old.IMPI)))
	}
	return apply(old, u)
}
