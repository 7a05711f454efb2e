package directory

import (
	"testing"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/state"
	"bellwether/cscf/encoding/cborenc/cbortest"
)

func TestRecordsOfReleasesLoadWhole(t *testing.T) {
	cbortest.Released[storedContact](t, "contact.cbor", cbor.Marshal)
	cbortest.Released[Password](t, "password.cbor", cbor.Marshal)
	cbortest.Released[storedTrunk](t, "trunk.cbor", cbor.Marshal)
	cbortest.Released[state.Route](t, "route.cbor", cbor.Marshal)
	cbortest.Released[state.Caller](t, "caller.cbor", cbor.Marshal)
	cbortest.Released[state.MMTel](t, "services.cbor", cbor.Marshal)
	cbortest.Released[state.Extension](t, "extension.cbor", cbor.Marshal)
	cbortest.Released[state.Owner](t, "owner.cbor", cbor.Marshal)
	cbortest.Released[listing](t, "listing.cbor", cbor.Marshal)
	cbortest.Released[storedFormer](t, "former.cbor", cbor.Marshal)
	cbortest.Released[edits](t, "edits.cbor", deterministic.Marshal)
	cbortest.Released[clusterPlan](t, "cluster-plan.cbor", cbor.Marshal)
}
