package voicemail

import (
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/media/mediaserver/kv"
)

// Tally counts the records of a key by kind.
func Tally(records []kv.Record) (mailboxes, messages, greetings int) {
	for _, r := range records {
		switch {
		case r.Name == settingsName:
			mailboxes++
		case r.Name == greetingName:
			greetings++
		case strings.HasPrefix(r.Name, messagePrefix):
			messages++
		}
	}
	return mailboxes, messages, greetings
}

// ToRestore returns which records of a backup to store, and under which key. saved are all that
// the backup has of the key, and current those of the store. A restore overwrites nothing, and
// gives nothing to the identity's next holder: it sets such messages aside.
func ToRestore(key string, records, saved, current []kv.Record) (string, []kv.Record) {
	was, isMailbox := readSettings(saved)
	now, exists := readSettings(current)
	_, creates := kv.Find(records, settingsName)
	owner := OwnerOf(saved)
	same := exists && (now.ID == was.ID || owner != state.Owner{} && owner == OwnerOf(current))
	gone := isMailbox && !same && (exists || !creates)
	if gone && !creates {
		return Read(nil, key, saved).asideKey(), records
	}
	return key, slices.DeleteFunc(slices.Clone(records), func(r kv.Record) bool {
		_, stored := kv.Find(current, r.Name)
		return stored || gone && strings.HasPrefix(r.Name, Prefix)
	})
}

// Aside returns the key that the mailbox among the records of a key has once it is set aside, and its
// records there. The key is "" without a mailbox, and for one that is set aside.
func Aside(key string, records []kv.Record) (string, []kv.Record) {
	b := Read(nil, key, records)
	if !b.Exists() || IsSetAside(key) {
		return "", nil
	}
	return b.asideKey(), b.asideRecords()
}
