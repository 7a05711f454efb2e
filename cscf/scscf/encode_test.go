package scscf

import (
	"testing"

	"bellwether/cscf/encoding/cborenc/cbortest"
)

func TestEveryFieldOfADialogIsStored(t *testing.T) {
	cbortest.RoundTrip(t, func(rec *dialogRecord) []byte {
		rec.V = recordVersion
		return rec.Set.encode(nil)
	})
}
