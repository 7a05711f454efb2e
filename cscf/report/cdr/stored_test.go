package cdr

import (
	"encoding/json"
	"testing"

	"bellwether/cscf/encoding/cborenc/cbortest"
)

func TestRecordsOfReleasesLoadWhole(t *testing.T) {
	cbortest.Released[Record](t, "record.json", json.Marshal)
	cbortest.Released[Missed](t, "missed.json", json.Marshal)
}
