package kinds

import (
	"slices"
	"testing"

	"bellwether/appliance/config"
	"bellwether/controller/state"
)

func TestEveryKindHasOneConstructor(t *testing.T) {
	var got []state.Kind
	for _, k := range All(func() *config.Config { return new(config.Config) }) {
		if k.Start == nil {
			t.Errorf("%s has no Start", k.Name)
		}
		got = append(got, k.Name)
	}
	slices.Sort(got)
	if want := slices.Sorted(slices.Values(state.Kinds)); !slices.Equal(got, want) {
		t.Errorf("the constructors are of %v, want %v", got, want)
	}
}
