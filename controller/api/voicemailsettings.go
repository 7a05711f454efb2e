package api

import (
	"context"
	"fmt"
	"net/http"
)

// The paths of VoicemailSettingsSource.
const (
	PathVoicemailSettings = "/v1/voicemail/settings"
	PathTestEmail         = "/v1/voicemail/test-email"
)

// The operations of VoicemailSettingsSource.
const (
	ShowVoicemailSettings MediaOp = "voicemail settings"
	SetVoicemailSettings  MediaOp = "voicemail configure"
	SendTestEmail         MediaOp = "voicemail test-email"
)

// VoicemailSettingsSource manages what all mailboxes and attendants share.
type VoicemailSettingsSource interface {
	VoicemailSettings(ctx context.Context) (VoicemailSettings, error)
	SetVoicemailSettings(ctx context.Context, change VoicemailSettingsChange) (VoicemailSettings, error)
	// SendTestEmail returns when the mail server has taken a mail, or with the cause.
	SendTestEmail(ctx context.Context, to string) error
}

// PromptLanguages returns the languages of the prompts, the default first.
func PromptLanguages() []string { return []string{"en", "es", "fr", "it", "ru"} }

// VoicemailSettings are those of all mailboxes and attendants.
type VoicemailSettings struct {
	Operator   string `json:"operator"`    // the number that 0 reaches during a greeting; empty: none
	Language   string `json:"language"`    // of the prompts
	Recordings bool   `json:"recordings"`  // the node that answers has Debian's recordings in that language
	SMTPServer string `json:"smtp_server"` // host and port; empty: no e-mail is sent
	SMTPTLS    string `json:"smtp_tls"`    // starttls or implicit
	SMTPFrom   string `json:"smtp_from"`   // the sender's address
	SMTPUser   string `json:"smtp_user"`   // empty: no login
	SMTPOwnCA  bool   `json:"smtp_own_ca"` // a given CA verifies the server, in place of the system's

	OperatorProblem string        `json:"operator_problem,omitempty"` // why 0 reaches nobody
	AddedWorkers    []AddedWorker `json:"added_workers,omitempty"`    // by this change
}

// VoicemailSettingsChange keeps a setting that is left out, and resets an empty one.
type VoicemailSettingsChange struct {
	Operator     *string `json:"operator,omitempty"`      // the number that 0 reaches during a greeting
	Language     *string `json:"language,omitempty"`      // en, es, fr, it or ru
	SMTPServer   *string `json:"smtp_server,omitempty"`   // host, or host and port
	SMTPTLS      *string `json:"smtp_tls,omitempty"`      // starttls or implicit; empty: by the port
	SMTPFrom     *string `json:"smtp_from,omitempty"`     // the sender's address
	SMTPUser     *string `json:"smtp_user,omitempty"`     // of the login
	SMTPPassword string  `json:"smtp_password,omitempty"` // needed with a new server, CA or user
	SMTPCA       *string `json:"smtp_ca,omitempty"`       // certificates in PEM
	// Restoring says that a system had stored this operator, so that a newer check does not refuse it.
	Restoring bool `json:"restoring,omitempty"`
}

// TestEmail asks for a mail that tests the settings.
type TestEmail struct {
	To string `json:"to"` // an e-mail address
}

// VoicemailSettings implements VoicemailSettingsSource.
func (c *Client) VoicemailSettings(ctx context.Context) (VoicemailSettings, error) {
	return get[VoicemailSettings](ctx, c, PathVoicemailSettings, nil)
}

// SetVoicemailSettings implements VoicemailSettingsSource.
func (c *Client) SetVoicemailSettings(ctx context.Context, change VoicemailSettingsChange) (VoicemailSettings, error) {
	return post[VoicemailSettings](ctx, c, http.MethodPut, PathVoicemailSettings, change)
}

// SendTestEmail implements VoicemailSettingsSource.
func (c *Client) SendTestEmail(ctx context.Context, to string) error {
	_, err := post[struct{}](ctx, c, http.MethodPost, PathTestEmail, TestEmail{To: to})
	return err
}

// EmailWarning describes the messages that are Unmailed.
func (s VoicemailStorage) EmailWarning() string {
	return fmt.Sprintf("voice messages wait to be sent by e-mail (%d): %s", s.Unmailed, s.EmailError)
}
