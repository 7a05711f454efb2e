package merge_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"bellwether/controller/api"
	"bellwether/controller/backend/merge"
)

func TestADisabledUsersSIMStopsWorkingAndComesBack(t *testing.T) {
	after := func(old subscriber, give func(*update)) subscriber {
		t.Helper()
		changed, err := merge.New("a.test", false).Merge(store{old}, []update{row(old.IMPI, 0, give)})
		if err != nil {
			t.Fatal(err)
		}
		return append(changed, old)[0]
	}
	simOnly := ann()
	simOnly.HA1, simOnly.ShortHA1 = api.Credentials{}, api.Credentials{}
	for name, tt := range map[string]struct {
		user   subscriber
		enable func(u *update, stored subscriber)
	}{
		"by the keys":        {simOnly, func(u *update, _ subscriber) { u.AKA = ann().AKA }},
		"by the column":      {simOnly, func(u *update, _ subscriber) { u.Enabled = true }},
		"by the password":    {ann(), func(u *update, _ subscriber) { u.HA1, u.ShortHA1 = ann().HA1, ann().ShortHA1 }},
		"by a configuration": {ann(), func(u *update, s subscriber) { u.HA1, u.ShortHA1, u.AKA = ann().HA1, ann().ShortHA1, s.AKA }},
	} {
		stored := after(tt.user, func(u *update) { u.Disabled = true })
		stored = after(stored, func(u *update) { u.Disabled = true })
		stored = after(stored, func(u *update) { u.Identities = ann().Identities })
		if !stored.HA1.Locked() || stored.ShortHA1 != (api.Credentials{}) || stored.AKA.K == tt.user.AKA.K {
			t.Errorf("%s: a secret of the disabled user still fits", name)
		}
		if d := cmp.Diff(after(stored, func(u *update) { tt.enable(u, stored) }), tt.user); d != "" {
			t.Errorf("%s: %s", name, d)
		}
	}
}
