package ha

import (
	"testing"
)

func TestStoredMetadataLoadsWhole(t *testing.T) {
	for key, stored := range map[string]string{
		"loss": `{"at":"2027-01-01T00:00:00Z","cause":"cut","served":"2027-01-02T00:00:00Z"}`,
		"1":    `{"head":{"epoch":2,"since":5,"count":7},"durable":{"epoch":2,"since":5,"count":6},"alone":true}`,
	} {
		var m metadata
		m.load(&entry{kind: putEntry, Key: key, Value: []byte(stored)})
		if got := m.freeze().records[key]; got == nil || got.value != stored {
			t.Errorf("%s is stored again as %+v", stored, got)
		}
	}
}
