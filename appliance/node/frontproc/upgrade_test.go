package frontproc

import (
	"testing"

	"bellwether/controller/api"
)

func TestOneUpgradeAtATime(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := start(t, Options{})
		for _, step := range []struct {
			api.Upgrade
			refused bool
		}{
			{api.Upgrade{ID: "a"}, false}, {api.Upgrade{ID: "b"}, true}, {api.Upgrade{ID: "b", End: true}, true},
			{api.Upgrade{ID: "a", Restart: "nobody"}, false}, {api.Upgrade{ID: "a", End: true}, false}, {api.Upgrade{ID: "b"}, false},
		} {
			if err := n.admin.Upgrade(t.Context(), step.Upgrade); (err != nil) != step.refused || err != nil && code(err) != api.Conflict {
				t.Errorf("%+v: %v", step, err)
			}
		}
	})
}
