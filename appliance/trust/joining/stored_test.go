package joining

import (
	"encoding/json"
	"testing"

	"bellwether/cscf/encoding/cborenc/cbortest"
)

func TestRecordsOfReleasesLoadWhole(t *testing.T) {
	cbortest.Released[[]Entry](t, "tokens.json", json.Marshal)
}
