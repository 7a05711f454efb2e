package attendant

import (
	"encoding/json"
	"testing"

	"bellwether/cscf/encoding/cborenc/cbortest"
)

func TestRecordsOfReleasesLoadWhole(t *testing.T) {
	cbortest.Released[stored](t, "attendant.json", json.Marshal)
	cbortest.Released[position](t, "position.json", json.Marshal)
}

func TestAStoredPositionLoadsWhole(t *testing.T) {
	var at position
	err := json.Unmarshal([]byte(`{"menu":"support","closed":true,"steps":2,"transfer":"1001","dialled":true}`), &at)
	if err != nil || at != (position{"support", true, 2, "1001", true}) {
		t.Errorf("got %+v, %v", at, err)
	}
}
