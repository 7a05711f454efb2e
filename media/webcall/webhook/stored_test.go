package webhook

import (
	"reflect"
	"testing"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/encoding/cborenc/cbortest"
)

func TestAStoredEventLoadsWhole(t *testing.T) {
	const stored = "\xa5\x01\x67ended_a\x02\x61a\x03\x65ended\x04\x07\x05\x42{}"
	var got Record
	err := cbor.Unmarshal([]byte(stored), &got)
	if want := (Record{ID: "ended_a", Call: "a", Type: Ended, At: 7, Body: []byte("{}")}); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestRecordsOfReleasesLoadWhole(t *testing.T) {
	cbortest.Released[Record](t, "event.cbor", cbor.Marshal)
}
