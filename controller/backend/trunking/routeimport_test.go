//go:build !race || soak

package trunking

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

//test:soak
func TestTheLimitOfRoutesAppliesToTheResultOfAReplacement(t *testing.T) {
	in := newInstallation()
	trunk := api.DefaultTrunk()
	trunk.Name, trunk.Server, trunk.Number = "a", "a.test", "+4930555010"
	if _, err := in.admin().PutTrunk(t.Context(), api.TrunkChange{Settings: trunk}); err != nil {
		t.Fatal(err)
	}
	if _, err := in.admin().PutRoutes(t.Context(), api.RouteChange{Routes: []api.Route{{Match: "any", Trunk: "a"}, {Match: "+33", Trunk: "a"}}}); err != nil {
		t.Fatal(err)
	}
	routes := make([]api.Route, state.MaxRoutes+1)
	for i := range routes {
		routes[i] = api.Route{Match: fmt.Sprint("+44", 1_000_000+i), Trunk: "a"}
	}
	_, err := in.admin().PutRoutes(t.Context(), api.RouteChange{Routes: routes, Replace: true})
	if !strings.Contains(fmt.Sprint(err), "would leave 500001 routes") || in.st.RouteCount() != 2 {
		t.Fatalf("one too many: %v, and %d routes", err, in.st.RouteCount())
	}
	result, err := in.admin().PutRoutes(t.Context(), api.RouteChange{Routes: routes[2:], Replace: true})
	if err != nil || !strings.Contains(result.Text, "499999 routes added, 0 replaced, 2 removed") || in.st.RouteCount() != state.MaxRoutes || len(in.working(sosURN)) != 1 {
		t.Errorf("with room for the emergency route: %q, %v, and %d routes", result.Text, err, in.st.RouteCount())
	}
}
