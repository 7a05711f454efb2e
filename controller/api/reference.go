package api

import (
	"context"
	"net/url"
)

// PathReferences is that of all that names a user. GET ?user=: a list of Reference.
const PathReferences = "/v1/references"

// ListReferences asks a ReferenceSource.
const ListReferences MediaOp = "voicemail references"

// ReferenceSource lists the places that name a user.
type ReferenceSource interface {
	References(ctx context.Context, user string) ([]Reference, error)
}

// The kinds of a Reference.
const (
	ReferenceRoute      = "route"
	ReferenceGroup      = "group"
	ReferenceHours      = "hours"
	ReferenceUser       = "user"
	ReferenceAgentGroup = "agent group"
	ReferenceAttendant  = "attendant"
	ReferenceMailbox    = "mailbox"
	ReferenceSettings   = "voicemail settings"
)

// Reference is a place that names a user. It ends with that user: the number's next holder is
// not meant by it.
type Reference struct {
	Kind string `json:"kind"`
	Name string `json:"name,omitempty"` // such as the number of the group
	Role string `json:"role"`           // of the user there, such as member
}

// String is a line for people, such as "group 60: member".
func (r Reference) String() string {
	if r.Name == "" {
		return r.Kind + ": " + r.Role
	}
	return r.Kind + " " + r.Name + ": " + r.Role
}

// References implements ReferenceSource. It has those of UserLine, and those of the media server.
func (c *Client) References(ctx context.Context, user string) ([]Reference, error) {
	return get[[]Reference](ctx, c, PathReferences, url.Values{"user": {user}})
}
