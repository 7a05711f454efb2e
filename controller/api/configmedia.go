package api

import "context"

// The operations of MediaConfigSource.
const (
	ExportMedia  MediaOp = "config export"
	CompareMedia MediaOp = "config diff"
)

// MediaConfigSource is the media server's part of a ConfigSource. Only a node asks it.
type MediaConfigSource interface {
	ExportMedia(ctx context.Context, q MediaListQuery) (MediaConfigPage, error)
	// CompareMedia says which secrets and audio of a query's changes differ from those that are stored.
	CompareMedia(ctx context.Context, q MediaQuery) (MediaDifferences, error)
}

// MediaConfigPage has a part of the mailboxes and attendants. Users and numbers are canonical SIP URIs.
type MediaConfigPage struct {
	Mailboxes  []StoredMailbox   `json:"mailboxes,omitempty"`
	Attendants []ConfigAttendant `json:"attendants,omitempty"`
	Next       string            `json:"next,omitempty"`

	// These are on the first page.
	Voicemail           ConfigVoicemail `json:"voicemail,omitzero"`
	SMTPPasswordMissing bool            `json:"smtp_password_missing,omitempty"`
	OperatorProblem     string          `json:"operator_problem,omitempty"`
}

// StoredMailbox is a mailbox that is not set aside.
type StoredMailbox struct {
	ConfigMailbox
	Messages   int  `json:"messages,omitempty"`
	PINMissing bool `json:"pin_missing,omitempty"`
}

// MediaDifferences answers CompareMedia.
type MediaDifferences struct {
	PIN          bool     `json:"pin,omitempty"`
	Greeting     bool     `json:"greeting,omitempty"`
	SMTPPassword bool     `json:"smtp_password,omitempty"`
	Prompts      []string `json:"prompts,omitempty"`
}
