package mediaserver

import (
	"slices"

	"bellwether/media/mediaserver/attendant"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
)

// Blobs returns the audio to which the records of a key refer. It is pure.
func Blobs(records []kv.Record) (refs []kv.Ref) {
	for _, r := range records {
		for _, b := range append(attendant.Blobs(r), voicemail.Blob(r)) {
			refs = append(refs, kv.Ref{Blob: b, TTL: r.TTL})
		}
	}
	return slices.DeleteFunc(refs, func(r kv.Ref) bool { return r.Size == 0 || r.Check() != nil })
}
