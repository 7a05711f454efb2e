package voicemailworker

import (
	"context"
	"slices"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/options"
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

func TestCallsKnowWhomTheOperatorWasNamedForAndNoMailServer(t *testing.T) {
	holder := newDirectory(t, upgrade)
	stored := options.Options{Operator: "10", Marks: state.Names{"10 #1"}, SMTP: email.Server{Address: "smtp.test:587"}}
	holder.check(stored.Save(t.Context(), holder.store))
	if o := holder.options(); !slices.Equal(o.Marks, stored.Marks) || o.SMTP != (email.Server{}) {
		t.Errorf("calls have %+v", o)
	}
}
