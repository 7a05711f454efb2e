package voicemailworker

import (
	"context"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

func TestEveryWorkersCallsHaveTheConfiguredLanguage(t *testing.T) {
	holder, down := newDirectory(t, upgrade), false
	other := &group{env: holder.env, ctx: t.Context()}
	other.env.Group.ID++
	other.env.Query = func(_ context.Context, g state.GroupID, query []byte) ([]byte, error) {
		if down || g != holder.env.Group.ID {
			return nil, context.DeadlineExceeded
		}
		return holder.Queries().Respond(context.Background(), query)
	}
	for _, want := range []string{"fr", "", "it"} {
		_, err := holder.admin.SetVoicemailSettings(t.Context(), api.VoicemailSettingsChange{Language: &want})
		holder.check(err)
		for _, down = range []bool{false, true} {
			if a, b := holder.options().Language, other.options().Language; a != want || b != want {
				t.Errorf("got %q and %q, want %q; the first worker is down: %v", a, b, want, down)
			}
		}
	}
}
