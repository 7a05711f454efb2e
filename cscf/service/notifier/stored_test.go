package notifier

import (
	"testing"

	"bellwether/cscf/encoding/cborenc/cbortest"
	"bellwether/cscf/service/notifier/document"
)

func TestRecordsOfReleasesLoadWhole(t *testing.T) {
	cbortest.Released[subscription](t, "subscription.cbor", encoding.Marshal)
	cbortest.Released[[]publication](t, "publications.cbor", encoding.Marshal)
	cbortest.Released[deregistration](t, "deregistration.cbor", encoding.Marshal)
}

func TestStoredLampsLoadWhole(t *testing.T) {
	var got []lamp
	err := decoding.Unmarshal([]byte("\x81\xa3\x01\x61p\x02\xa2\x01\x04\x02\x05\x03\xf5"), &got)
	if err != nil || len(got) != 1 || got[0] != (lamp{Phone: "p", Shown: document.Summary{New: 4, Old: 5}, Unsure: true}) {
		t.Errorf("got %+v, %v", got, err)
	}
}
