package voicemail

import (
	"encoding/json"
	"strings"

	"bellwether/media/mediaserver/kv"
)

// Blob returns the audio of a message or a greeting; zero for any other or a damaged record.
func Blob(r kv.Record) kv.Blob {
	var m Message
	switch {
	case r.Name == greetingName:
		_ = json.Unmarshal(r.Value, &m.Audio)
	case strings.HasPrefix(r.Name, messagePrefix):
		_ = json.Unmarshal(r.Value, &m)
	}
	return m.Audio
}
