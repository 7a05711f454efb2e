package kv

import (
	"slices"
	"strings"
)

// OptionsName is that of the record with the settings of all mailboxes and attendants.
const OptionsName = "media-options"

// Listed reports whether a record of this name makes Records.Keys list its key.
func Listed(name string) bool {
	return strings.HasPrefix(name, "voicemail/") || strings.HasPrefix(name, "attendant/") || name == OptionsName
}

// Page returns what Records.Keys does, from all listed keys in any order. It modifies keys.
func Page(keys []string, after string, limit int) []string {
	keys = slices.DeleteFunc(keys, func(key string) bool { return key <= after })
	slices.Sort(keys)
	keys = slices.Compact(keys)
	return keys[:min(len(keys), max(limit, 0))]
}
