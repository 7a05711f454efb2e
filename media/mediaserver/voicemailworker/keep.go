package voicemailworker

import (
	"maps"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service"
	"bellwether/ha"
	"bellwether/media/mediaserver/attendant"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
)

// IsStored reports whether a record is one of the mailboxes, attendants or their audio.
func IsStored(r ha.Record) bool { return strings.HasPrefix(r.Key, recordPrefix) }

// Kept is the voicemail of a disk that outlasts a restore.
type Kept struct {
	Records  []ha.Record
	Messages int      // that the backup lacks
	SetAside []string // identities whose mailbox is of another holder than the restored one
	Dropped  []string // identities whose attendant would take the calls of the restored holder
}

// Keep returns what a restore of st keeps of the records of a disk, for which IsStored holds.
// saved are the records of the backup by key. Where both have a record, the disk's is kept only
// if it is later. The load of the backup adds the rest.
func Keep(st *state.State, disk []ha.Record, saved map[string][]kv.Record, later bool) (k Kept) {
	s, now := &store{keys: map[string][]record{}}, time.Now()
	for _, r := range disk {
		s.set(r)
	}
	domain, _ := st.Setting(state.DomainSetting)
	for _, key := range slices.Sorted(maps.Keys(s.keys)) {
		stored := s.records(key)
		identity, _ := api.CutSetAside(key)
		holder := st.OwnerOf(identity)
		to, mailbox := voicemail.ToKeep(key, stored, saved[identity], holder)
		if to != key && voicemail.IsSetAside(to) {
			k.SetAside = append(k.SetAside, key)
		}
		k.add(to, mailbox, saved[to], later, now)

		rest := slices.DeleteFunc(stored, ofMailbox)
		held := holder != state.Owner{} || service.IsGroup(st, domain, key)
		sameHolder := to == key && len(mailbox) > 0 || st.UserServices(key).Attendant || attendant.Exists(saved[key])
		if attendant.Exists(rest) && held && !sameHolder {
			k.Dropped = append(k.Dropped, key)
		} else {
			k.add(key, rest, saved[key], later, now)
		}
	}
	return k
}

func (k *Kept) add(key string, records, saved []kv.Record, later bool, now time.Time) {
	for _, r := range records {
		was, inBackup := kv.Find(saved, r.Name)
		if inBackup && !later {
			r = was
		}
		if _, messages, _ := voicemail.Tally([]kv.Record{r}); !inBackup {
			k.Messages += messages
		}
		kept := ha.Record{Key: recordPrefix + key + nameSeparator + r.Name, Value: r.Value}
		if r.TTL != 0 {
			kept.Expires = now.Add(r.TTL).Round(0)
		}
		k.Records = append(k.Records, kept)
	}
}
