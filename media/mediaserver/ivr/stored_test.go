package ivr

import (
	"reflect"
	"testing"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/encoding/cborenc/cbortest"
	"bellwether/cscf/ua"
)

func TestAStoredCallLoadsWhole(t *testing.T) {
	type m = map[int]any
	value, _ := cbor.Marshal(m{
		1: m{1: "uri", 2: "asserted", 3: "from", 4: "20"}, 2: 1000, 3: m{2: 2}, 4: m{1: []byte("local"), 2: []byte("remote"), 3: "source"},
		5: true, 6: "deposit", 7: []byte("{}"), 8: 9,
	})
	e := Endpoint{Context: t.Context(), Records: &memoryRecords{}}
	for key, value := range map[string]string{"call/a": string(value), "call/a.0": "ab", "call/a.3": "d", "call/b.0": "of no call"} {
		e.Records.Put(key, []byte(value), nil)
	}
	want := record{
		Service{"uri", "asserted", "from", "20", false}, 1000, ua.State{Phase: ua.Established}, descriptions{[]byte("local"), []byte("remote"), "source"},
		true, "deposit", []byte("{}"), 9, nil, "", "",
	}
	if s := e.Inherit()[0]; !reflect.DeepEqual(s.record, want) || string(s.Inherited()) != "ab\xffd" || len(e.Records.Load("")) != 3 {
		t.Errorf("got %+v with %q", s.record, s.Inherited())
	}
}

func TestRecordsOfReleasesLoadWhole(t *testing.T) {
	cbortest.Released[record](t, "call.cbor", cbor.Marshal)
}
