package voicemail

import (
	"testing"

	"bellwether/tui/viewtest"
)

func TestTheSettingsAreEditedAndTested(t *testing.T) {
	c, source := viewtest.Small(), viewtest.NewVoicemail()
	c.Voicemail = source
	s := viewtest.Open(t, settingsScreen{}, c)
	viewtest.Golden(t, "settings", s.Screen, s.Context)
	s.Do(viewtest.Press("e"), enter, enter, enter, enter, enter, enter, text("secret")).Shows("******")
	viewtest.Check(t, s.Screen, s.Context)
	s.Do(enter, enter, enter)
	if got := source.Settings; got.SMTPPassword != "secret" || *got.SMTPServer != "smtp.example.org:587" || *got.SMTPTLS != "" || got.SMTPCA != nil {
		t.Errorf("got %+v", got)
	}
	viewtest.Open(t, settingsScreen{}, c).Do(viewtest.Press("t"), text("a@example.org"), enter, enter).Shows("connection refused")
}

func TestAMailboxShowsWhatIsNotMailed(t *testing.T) {
	source := viewtest.NewVoicemail()
	source.Box.Email, source.Box.Members, source.Box.Messages[0].EmailError = []string{"a@example.org"}, []string{"sip:21@example.org"}, "refused\x1b[2J"
	s := open(t, source)
	s.Shows("a@example.org", "21@example.org", "Not mailed 1: refused")
	viewtest.Check(t, s.Screen, s.Context)
}
