package drill

import (
	"testing"

	"bellwether/controller/api"
)

func TestOrdinaryPhonesNeedEveryNodeToKnowThem(t *testing.T) {
	current := api.Version{Version: "2", Schema: api.ShortNameSchema}
	for _, tt := range []struct {
		name      string
		answering api.Version
		other     string
		want      bool
	}{
		{"all nodes are upgraded", current, "2", true},
		{"another node is not upgraded", current, "1", false},
		{"another node's version is unknown", current, "", false},
		{"no node is upgraded", api.Version{Version: "1"}, "1", false},
	} {
		if got := allOfSchema(tt.answering, []api.Node{{Version: tt.answering.Version}, {Version: tt.other}}); got != tt.want {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}
