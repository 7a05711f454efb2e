package directory

import (
	"fmt"
	"hash/crc32"

	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
)

// Of the users that the sides of a partition have added at one number, the earliest stays. Each other is a Conflict.

// rivalRecord describes a holder who has lost, by the records that are deleted with it.
func rivalRecord(since uint64, records []kv.Record) kv.Record {
	name, _ := kv.Find(records, displayNameName)
	return kv.Record{Name: heldName(rivalName, since), Value: []byte(withName("the one added later", name.Value)), TTL: formerLifetime}
}

func withName(text string, name []byte) string {
	if len(name) == 0 {
		return text
	}
	return fmt.Sprintf("%s (%s)", text, name)
}

// rivalsOf returns the conflicts among the stored records of a user, by the name of the record that keeps each.
func rivalsOf(key string, stored []chord.Record) map[string]Conflict {
	all := map[string]Conflict{}
	for _, r := range stored {
		if isNamed(r.Name, rivalName) {
			name, _ := kv.Find(plain(stored), heldName(displayNameName, holdersOf(stored).present))
			all[r.Name] = Conflict{
				ID: fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(key+r.Name))), What: "the user " + numberIn(key),
				InForce: withName("the one added first", name.Value), Other: string(r.Value),
			}
		}
	}
	return all
}
