package notifier

import (
	"testing"

	"bellwether/cscf/encoding/cborenc/cbortest"
)

func TestRecordsOfReleasesLoadWhole(t *testing.T) {
	cbortest.Released[subscription](t, "subscription.cbor", encoding.Marshal)
	cbortest.Released[[]publication](t, "publications.cbor", encoding.Marshal)
	cbortest.Released[deregistration](t, "deregistration.cbor", encoding.Marshal)
}
