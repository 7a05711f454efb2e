package mediaserver

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/ivr/prompt"
	"bellwether/media/mediaserver/options"
)

// testEmailTimeout is below those of the queries that carry the test.
const testEmailTimeout = 12 * time.Second

// VoicemailSettings implements api.VoicemailSettingsSource.
func (a Admin) VoicemailSettings(ctx context.Context) (api.VoicemailSettings, error) {
	o, err := options.Load(ctx, a.Store)
	return a.viewOf(ctx, o), coded(api.Unavailable, err)
}

func (a Admin) viewOf(ctx context.Context, o options.Options) api.VoicemailSettings {
	view := o.View()
	view.OperatorProblem = a.problem(ctx, o.Marks, o.Operator)
	view.Recordings = prompt.Installed().Has(view.Language)
	return view
}

// SetVoicemailSettings implements api.VoicemailSettingsSource.
func (a Admin) SetVoicemailSettings(ctx context.Context, change api.VoicemailSettingsChange) (api.VoicemailSettings, error) {
	o, err := options.Load(ctx, a.Store)
	if err != nil {
		return api.VoicemailSettings{}, coded(api.Unavailable, err)
	}
	before := o
	if o, err = o.With(change); err != nil {
		return api.VoicemailSettings{}, coded(api.Invalid, err)
	}
	if err := a.checkOperator(o.Operator, before.Operator, change.Restoring); err != nil {
		return api.VoicemailSettings{}, coded(api.Invalid, err)
	}
	if h, _ := a.finder(ctx)(o.Operator); h != 0 && change.Operator != nil { // it is named again
		before.Marks = nil
	}
	o.Marks = before.Marks.Mark([]string{o.Operator}, a.finder(ctx))
	return a.viewOf(ctx, o), coded(api.Unavailable, o.Save(ctx, a.Store))
}

// SendTestEmail implements api.VoicemailSettingsSource.
func (a Admin) SendTestEmail(ctx context.Context, to string) error {
	if err := email.CheckAddress(to); err != nil {
		return coded(api.Invalid, err)
	}
	ctx, cancel := context.WithTimeout(ctx, testEmailTimeout)
	defer cancel()
	o, err := options.Load(ctx, a.Store)
	if err != nil {
		return coded(api.Unavailable, err)
	}
	if o.SMTP.Address == "" {
		return coded(api.Conflict, options.ErrNoServer)
	}
	return coded(api.Conflict, a.Email.Send(ctx, o.SMTP, email.Mail{
		ID: rand.Text(), To: to, Date: time.Now(), Subject: "Test of voicemail by e-mail",
		Text: "Voice messages of " + a.Domain + " can be sent to this address.\n",
	}))
}

// resolveMembers returns the canonical URIs of some subscribers; nil for nil.
func (a Admin) resolveMembers(ctx context.Context, users []string) ([]string, error) {
	members := slices.Clone(users)
	for i, user := range users {
		aor, err := a.Resolve(user)
		if err != nil {
			return nil, err
		}
		if a.Vacant != nil && a.Vacant(ctx, aor) {
			return nil, api.Errorf(api.NotFound, "the member %s is not a subscriber", aor)
		}
		members[i] = aor
	}
	return members, nil
}
