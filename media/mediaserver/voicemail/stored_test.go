package voicemail

import (
	"encoding/json"
	"testing"

	"bellwether/cscf/encoding/cborenc/cbortest"
	"bellwether/media/mediaserver/kv"
)

func TestRecordsOfReleasesLoadWhole(t *testing.T) {
	cbortest.Released[storedSettings](t, "settings.json", json.Marshal)
	cbortest.Released[Message](t, "message.json", json.Marshal)
	cbortest.Released[pinHash](t, "pin.json", json.Marshal)
	cbortest.Released[kv.Blob](t, "greeting.json", json.Marshal)
}
