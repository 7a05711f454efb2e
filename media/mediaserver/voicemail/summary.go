package voicemail

import (
	"strings"
	"time"

	"bellwether/cscf/service/notifier/document"
	"bellwether/media/mediaserver/kv"
)

// Summary counts the messages among a user's records without decoding them. ttl is the time until
// the first of them expires; 0: none does.
func Summary(records []kv.Record) (s document.Summary, ttl time.Duration) {
	for _, r := range records {
		id, ok := strings.CutPrefix(r.Name, messagePrefix)
		if !ok {
			continue
		}
		if _, heard := kv.Find(records, heardPrefix+id); heard {
			s.Old++
		} else {
			s.New++
		}
		if r.TTL > 0 && (ttl == 0 || r.TTL < ttl) {
			ttl = r.TTL
		}
	}
	return s, ttl
}
