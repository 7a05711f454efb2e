package state

import (
	"encoding/json"
	"testing"

	"bellwether/cscf/encoding/cborenc/cbortest"
)

func TestRecordsOfReleasesLoadWhole(t *testing.T) {
	cbortest.Released[Membership](t, "members.json", json.Marshal)
	cbortest.Released[AgentGroup](t, "agent-group.json", json.Marshal)
	cbortest.Released[Trial](t, "trial.json", json.Marshal)
	cbortest.Released[UserServices](t, "user-services.cbor", encMode.Marshal)
}
