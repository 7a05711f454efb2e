package agents

import "testing"

func TestAStoredDirectoryLoadsWhole(t *testing.T) {
	const stored = `{"sip:a@b":{"agent":"sip:a@b","caller_id":{"URI":"sip:1@b","Name":"A","Private":true},"answers_first":true}}`
	if d := ParseDirectory([]byte(stored)); string(d.Bytes()) != stored {
		t.Errorf("got %s", d.Bytes())
	}
}
