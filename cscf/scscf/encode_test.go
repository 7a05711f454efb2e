package scscf

import (
	"testing"

	"bellwether/cscf/cborenc/cbortest"
)

func TestEveryFieldOfADialogIsStored(t *testing.T) {
	cbortest.RoundTrip(t, func(rec *dialogRecord) []byte {
		if rec.V = recordVersion; rec.Set.Halves == nil {
			rec.Set.Halves = map[string]string{}
		}
		return rec.Set.encode(nil)
	})
}
