package cdr

import (
	"testing"

	"bellwether/cscf/encoding/cborenc/cbortest"
)

func TestEveryFieldOfARecordIsStored(t *testing.T) {
	cbortest.RoundTrip(t, func(s *stored) []byte {
		s.V = version
		return s.Record.Encode()
	})
}
