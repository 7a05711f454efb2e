package attendant

import (
	"encoding/json"
	"testing"

	"bellwether/cscf/encoding/cborenc/cbortest"
)

func TestRecordsOfReleasesLoadWhole(t *testing.T) {
	cbortest.Released[stored](t, "attendant.json", json.Marshal)
}
