package voicemail

import (
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/media/mediaserver/kv"
)

// ToKeep returns which records of a mailbox on a disk outlast the restore of a cluster state, and
// under which key. saved are those that the backup has of the mailbox's identity, and holder has
// that identity in the restored state.
//
// The mailbox of a later holder is set aside. One that was set aside after the backup gives its
// messages back to its owner.
func ToKeep(key string, stored, saved []kv.Record, holder state.Owner) (string, []kv.Record) {
	b, owner := Read(nil, key, stored), OwnerOf(stored)
	was, isMailbox := readSettings(saved)
	identity, asideID := api.CutSetAside(key)
	switch {
	case asideID != "" && isMailbox && was.ID == asideID && owner == OwnerOf(saved):
		messages := slices.DeleteFunc(b.records, func(r kv.Record) bool { return !IsMessage(r.Name) })
		whose := slices.DeleteFunc(slices.Clone(saved), func(r kv.Record) bool { return r.Name != settingsName && r.Name != ownerName })
		return identity, append(messages, whose...)
	case asideID != "", isMailbox && was.ID == b.ID:
		return key, b.records
	case owner.Keeps(holder) && (!owner.External || !isMailbox): // only the ID tells external owners apart
		return key, b.records
	case b.Exists():
		return b.asideKey(), b.asideRecords()
	}
	return key, nil
}
