package voicemail

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/export"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

// settingsScreen shows what all mailboxes and attendants share (view.Screen).
type settingsScreen struct {
	settings view.Reader[api.VoicemailSettings]
}

func (settingsScreen) Title() string   { return "voicemail settings" }
func (settingsScreen) Command() string { return "bellwether voicemail settings" }

func (s settingsScreen) Keys(c *view.Context) []view.Key {
	if !s.settings.Read {
		return nil
	}
	key := func(on, help string, open view.Open) view.Key {
		return view.Key{On: []string{on}, Help: help, Hint: true, Role: api.Administrator, Do: func() (view.Screen, []view.Ask) { return s, []view.Ask{open} }}
	}
	return []view.Key{key("e", "edit", editSettings(c, s.settings.Value)), key("t", "test e-mail", testEmail(c, ""))}
}

func (s settingsScreen) Update(c *view.Context, m view.Msg) (_ view.Screen, asks []view.Ask) {
	source := c.Voicemail
	s.settings, asks = s.settings.Poll(c, m, func(ctx context.Context, _ *api.Client) (api.VoicemailSettings, error) {
		if source == nil {
			return api.VoicemailSettings{}, errors.New(noSource)
		}
		return source.VoicemailSettings(ctx)
	})
	return s, asks
}

func (s settingsScreen) View(_ *view.Context, w, h int) []string {
	lines := s.settings.State(w)
	if s.settings.Read {
		for _, line := range DescribeSettings(s.settings.Value) {
			lines = append(lines, draw.Clean(line))
		}
	}
	return draw.Crop(lines, w, h)
}

// DescribeSettings returns a line for each setting.
func DescribeSettings(s api.VoicemailSettings) []string {
	voice, ca := "recorded", "the system's CAs"
	if !s.Recordings {
		voice = "asterisk-core-sounds-" + s.Language + "-g722 is not installed"
	}
	if s.SMTPOwnCA {
		ca = "the given CA"
	}
	lines := []string{"Operator     " + cmp.Or(operatorOf(s).String(), "none"), "Language     " + s.Language + " (" + voice + ")", "Mail server  " + cmp.Or(s.SMTPServer, "none")}
	if s.SMTPServer == "" {
		return lines
	}
	return append(lines, "TLS          "+s.SMTPTLS+", verified by "+ca, "Sender       "+s.SMTPFrom, "Login        "+cmp.Or(s.SMTPUser, "none"))
}

const byPort = "by port"

func editSettings(c *view.Context, s api.VoicemailSettings) view.Open {
	source, mode := c.Voicemail, byPort
	if (s.SMTPTLS == "implicit") != strings.HasSuffix(s.SMTPServer, ":465") {
		mode = s.SMTPTLS
	}
	fields := []form.Field{
		{Name: "operator", Label: "Operator", Value: operatorOf(s).Named(), Hint: "the number for 0 in a greeting"},
		{Name: "language", Label: "Language", Value: s.Language, Choice: api.PromptLanguages()},
		{Name: "server", Label: "Mail server", Value: s.SMTPServer, Hint: "smtp.example.org:587"},
		{Name: "tls", Label: "TLS", Value: mode, Choice: []string{byPort, "starttls", "implicit"}},
		{Name: "from", Label: "Sender", Value: s.SMTPFrom, Hint: "voicemail@example.org"},
		{Name: "user", Label: "Login", Value: s.SMTPUser, Hint: "none"},
		{Name: "password", Label: "Password", Secret: true, Hint: "unchanged"},
	}
	if c.NoFiles == "" {
		fields = append(fields, form.Field{Name: file, Label: "CA file", Hint: "unchanged"})
	}
	return modal(form.Spec{
		Title: "voicemail settings", Verb: "save", Changes: api.Administrator, Within: time.Minute, Fields: fields,
		Send: func(ctx context.Context, _ *api.Client, v form.Values) (any, error) {
			change := api.VoicemailSettingsChange{
				Language: new(v["language"]), SMTPServer: new(v["server"]), SMTPFrom: new(v["from"]),
				SMTPTLS: new(strings.TrimPrefix(v["tls"], byPort)), SMTPUser: new(v["user"]), SMTPPassword: v["password"],
			}
			if v["operator"] != operatorOf(s).Named() { // to store it again would name a new holder
				change.Operator = new(v["operator"])
			}
			if strings.TrimSpace(v[file]) != "" {
				ca, err := ReadCA(export.Path(v[file]))
				if err != nil {
					return nil, form.Fault{Field: file, Text: err.Error()}
				}
				change.SMTPCA = &ca
			}
			_, err := source.SetVoicemailSettings(ctx, change)
			return "the voicemail settings are saved", err
		},
	})
}

// ReadCA reads the file with a mail server's CA, or enough of it to be refused as too large.
func ReadCA(name string) (string, error) {
	f, err := os.Open(name)
	if err != nil {
		return "", fmt.Errorf("read the CA: %w", err)
	}
	defer func() { _ = f.Close() }()
	pem, err := io.ReadAll(io.LimitReader(f, 40<<10))
	if err != nil {
		return "", fmt.Errorf("read the CA: %w", err)
	}
	if !strings.Contains(string(pem), "BEGIN CERTIFICATE") {
		return "", fmt.Errorf("%s has no certificate in PEM", name)
	}
	return string(pem), nil
}

func testEmail(c *view.Context, to string) view.Open {
	source := c.Voicemail
	return modal(form.Spec{
		Title: "send a test mail", Verb: "send", Changes: api.Administrator, Within: time.Minute,
		Fields: []form.Field{{Name: addresses, Label: "To", Value: to, Hint: "alice@example.org"}},
		Send: func(ctx context.Context, _ *api.Client, v form.Values) (any, error) {
			return "the mail server has taken the mail", source.SendTestEmail(ctx, strings.TrimSpace(v[addresses]))
		},
	})
}

func operatorOf(s api.VoicemailSettings) api.CallTarget {
	return api.CallTarget{To: s.Operator, Problem: s.OperatorProblem}
}
