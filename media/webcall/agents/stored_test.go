package agents

import (
	"encoding/json"
	"testing"

	"bellwether/cscf/encoding/cborenc/cbortest"
)

func TestAStoredDirectoryLoadsWhole(t *testing.T) {
	const stored = `{"sip:a@b":{"agent":"sip:a@b","caller_id":{"URI":"sip:1@b","Name":"A","Private":true},"answers_first":true}}`
	if d := ParseDirectory([]byte(stored)); string(d.Bytes()) != stored {
		t.Errorf("got %s", d.Bytes())
	}
}

func TestRecordsOfReleasesLoadWhole(t *testing.T) {
	cbortest.Released[Entry](t, "directory-entry.json", json.Marshal)
}
