package api

import (
	"context"
	"net/http"
	"net/url"
)

// PathServices is that of users' services. GET ?user=: a list of UserServices; PUT a ServicesChange.
const PathServices = "/v1/services"

// The words that a change takes in place of a target.
const (
	TargetOff     = "off"
	TargetMailbox = "mailbox" // the user's own; mailbox:USER is another's
)

// ServiceSource is users' services, ring groups, rooms and opening hours, with the methods of Client.
type ServiceSource interface {
	UserServices(ctx context.Context, user string) ([]UserServices, error)
	SetUserServices(ctx context.Context, change ServicesChange) (DialPlanResult, error)
	Extensions(ctx context.Context) ([]Extension, error)
	SetRingGroup(ctx context.Context, change RingGroupChange) (DialPlanResult, error)
	SetRoom(ctx context.Context, change RoomChange) (DialPlanResult, error)
	SetHours(ctx context.Context, change HoursChange) (DialPlanResult, error)
	SetNight(ctx context.Context, change NightSwitch) (DialPlanResult, error)
	RemoveExtension(ctx context.Context, r ExtensionRemoval) (DialPlanResult, error)
}

// CallTarget is where a call goes on. The zero value is none.
type CallTarget struct {
	To      string `json:"to"`                // what a phone would dial, or mailbox:USER
	Problem string `json:"problem,omitempty"` // why no call reaches it now, such as "does not exist"
}

// String is the target with its problem.
func (t CallTarget) String() string {
	if t.Problem == "" {
		return t.To
	}
	return t.To + " (" + t.Problem + ")"
}

// NewHolder is the Problem of a target that was named for an earlier holder of its number.
const NewHolder = "has a new holder"

// Named is what a form begins with: To, unless storing that again would name a new holder.
func (t CallTarget) Named() string {
	if t.Problem == NewHolder {
		return ""
	}
	return t.To
}

// UserServices is a subscriber's supplementary services.
type UserServices struct {
	IMPI               string     `json:"impi"`
	Name               string     `json:"name,omitempty"`
	Forward            CallTarget `json:"forward,omitzero"`
	ForwardBusy        CallTarget `json:"forward_busy,omitzero"`
	ForwardNoAnswer    CallTarget `json:"forward_no_answer,omitzero"`
	ForwardUnreachable CallTarget `json:"forward_unreachable,omitzero"`
	AlsoRing           CallTarget `json:"also_ring,omitzero"`
	RingSeconds        int        `json:"ring_seconds,omitempty"` // 0: the mailbox's, or 20
	DoNotDisturb       bool       `json:"do_not_disturb"`
	Withhold           bool       `json:"withhold"`
	Blocked            []string   `json:"blocked,omitempty"`
	BlockAnonymous     bool       `json:"block_anonymous"`
	NoCallWaiting      bool       `json:"no_call_waiting,omitempty"` // the user is busy while in a call
	PickupGroup        string     `json:"pickup_group,omitempty"`

	Line *UserLine `json:"line,omitempty"` // only if one user was asked for
}

// UserLine is what else the dial plan has of a user.
type UserLine struct {
	Number         string        `json:"number"` // that colleagues dial
	Caller         Caller        `json:"caller"`
	MailboxSeconds int           `json:"mailbox_seconds,omitempty"` // until it answers; 0: there is no mailbox
	Groups         []string      `json:"groups,omitempty"`          // the numbers of those with the user as a member
	PublicNumbers  []string      `json:"public_numbers,omitempty"`  // whose routes name the user
	TargetOf       []string      `json:"target_of,omitempty"`       // the first few routes, groups and users that send calls to the user
	Hours          *OpeningHours `json:"hours,omitempty"`
	References     []Reference   `json:"references,omitempty"` // all in the dial plan that names the user
}

// ServicesChange changes the fields of UserServices that are not nil. A target is removed by
// TargetOff or "".
type ServicesChange struct {
	User               string   `json:"user"`
	Forward            *string  `json:"forward,omitempty"`
	ForwardBusy        *string  `json:"forward_busy,omitempty"`
	ForwardNoAnswer    *string  `json:"forward_no_answer,omitempty"`
	ForwardUnreachable *string  `json:"forward_unreachable,omitempty"`
	AlsoRing           *string  `json:"also_ring,omitempty"`
	RingSeconds        *int     `json:"ring_seconds,omitempty"`
	DoNotDisturb       *bool    `json:"do_not_disturb,omitempty"`
	Withhold           *bool    `json:"withhold,omitempty"`
	Unblock            []string `json:"unblock,omitempty"` // before Block; "all" empties the list
	Block              []string `json:"block,omitempty"`
	BlockAnonymous     *bool    `json:"block_anonymous,omitempty"`
	NoCallWaiting      *bool    `json:"no_call_waiting,omitempty"`
	PickupGroup        *string  `json:"pickup_group,omitempty"` // a name, in any letter case; removed like a target
}

// RouteHop is one line of the way of a call through forwardings, groups and opening hours.
type RouteHop struct {
	Depth  int    `json:"depth"` // from 0; a hop follows from the last one of the depth before
	When   string `json:"when"`
	Target string `json:"target"`
	What   string `json:"what"`
}

// String describes the hop without its depth.
func (h RouteHop) String() string { return h.When + ": " + h.Target + " (" + h.What + ")" }

// UserServices returns one user, or for "" all that have a service.
func (c *Client) UserServices(ctx context.Context, user string) ([]UserServices, error) {
	return get[[]UserServices](ctx, c, PathServices, url.Values{"user": {user}})
}

// SetUserServices changes a user's services.
func (c *Client) SetUserServices(ctx context.Context, change ServicesChange) (DialPlanResult, error) {
	return post[DialPlanResult](ctx, c, http.MethodPut, PathServices, change)
}
