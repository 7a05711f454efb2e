package options

import (
	"encoding/json"
	"testing"

	"bellwether/cscf/encoding/cborenc/cbortest"
)

func TestRecordsOfReleasesLoadWhole(t *testing.T) {
	cbortest.Released[Options](t, "options.json", json.Marshal)
}
