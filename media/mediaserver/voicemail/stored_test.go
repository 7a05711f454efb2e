package voicemail

import (
	"encoding/json"
	"testing"

	"bellwether/controller/state"
	"bellwether/cscf/encoding/cborenc/cbortest"
	"bellwether/media/mediaserver/kv"
)

func TestRecordsOfReleasesLoadWhole(t *testing.T) {
	cbortest.Released[storedSettings](t, "settings.json", json.Marshal)
	cbortest.Released[Message](t, "message.json", json.Marshal)
	cbortest.Released[pinHash](t, "pin.json", json.Marshal)
	cbortest.Released[kv.Blob](t, "greeting.json", json.Marshal)
	cbortest.Released[Delivery](t, "delivery.json", json.Marshal)
	cbortest.Released[state.Owner](t, "owner.json", json.Marshal)
	cbortest.Released[depositPosition](t, "deposit.json", json.Marshal)
	cbortest.Released[retrievalPosition](t, "retrieval.json", json.Marshal)
}

func TestStoredPositionsLoadWhole(t *testing.T) {
	const deposit = `{"user":"u","mailbox":"m","days":30,"caller":{"from":"f"},"busy":true,"id":"a","received":"2027-01-04T10:00:00Z","stored":true}`
	const retrieval = `{"user":"u","mailbox":"m","menu":"messages","messages":["a","b"],"current":1}`
	for stored, at := range map[string]any{deposit: new(depositPosition), retrieval: new(retrievalPosition)} {
		err := json.Unmarshal([]byte(stored), at)
		if again, _ := json.Marshal(at); err != nil || string(again) != stored {
			t.Errorf("%s became %s, %v", stored, again, err)
		}
	}
}
