package api

import (
	"context"
	"net/http"
)

// The paths of ring groups, rooms and opening hours.
const (
	PathExtensions = "/v1/extensions"       // GET: a list of Extension; DELETE an ExtensionRemoval
	PathRingGroup  = "/v1/extensions/group" // PUT a RingGroupChange
	PathRoom       = "/v1/extensions/room"  // PUT a RoomChange
	PathHours      = "/v1/extensions/hours" // PUT an HoursChange
	PathNight      = "/v1/extensions/night" // PUT a NightSwitch
)

// The parts of an Extension.
const (
	ExtensionGroup = "group"
	ExtensionRoom  = "room"
	ExtensionHours = "hours"
)

// The strategies of a RingGroup.
const (
	RingAll = "ring-all"
	Linear  = "linear"
)

// The words that stand beside users in OpeningHours.NightBy.
const (
	NightByCallees = "callees" // the users whom the number rings
	NightByAnybody = "anybody"
	NightByNobody  = "nobody"
)

// Extension is a ring group, a conference room, or any number with opening hours.
type Extension struct {
	Number  string        `json:"number"`
	Name    string        `json:"name,omitempty"`
	Problem string        `json:"problem,omitempty"` // why no call reaches it now
	Group   *RingGroup    `json:"group,omitempty"`
	Room    *Room         `json:"room,omitempty"`
	Hours   *OpeningHours `json:"hours,omitempty"`
}

// Has reports whether the extension has a part, such as ExtensionRoom.
func (e Extension) Has(part string) bool {
	return part == ExtensionGroup && e.Group != nil || part == ExtensionRoom && e.Room != nil || part == ExtensionHours && e.Hours != nil
}

// RingGroup is targets that ring for one number.
type RingGroup struct {
	Members     []CallTarget `json:"members"`
	Strategy    string       `json:"strategy"`     // RingAll or Linear
	RingSeconds int          `json:"ring_seconds"` // of all, or of each in turn
	Overflow    CallTarget   `json:"overflow,omitzero"`
}

// Room is an audio conference.
type Room struct {
	HasPIN bool `json:"has_pin"`
}

// OpeningHours say when the calls for a number go elsewhere. The texts are those of an AgentGroup.
type OpeningHours struct {
	Hours      string     `json:"hours,omitempty"`
	Timezone   string     `json:"timezone,omitempty"`
	ClosedDays string     `json:"closed_days,omitempty"`
	Closed     CallTarget `json:"closed"`
	Night      bool       `json:"night"`
	Open       bool       `json:"open"` // now
	// NightBy says whose phones may set the night switch: users, and words such as NightByCallees.
	NightBy []string `json:"night_by,omitempty"`
}

// RingGroupChange adds a group, or changes the fields that are not nil.
type RingGroupChange struct {
	Number      string   `json:"number"`
	Name        *string  `json:"name,omitempty"`
	Members     []string `json:"members,omitzero"`
	Strategy    *string  `json:"strategy,omitempty"`
	RingSeconds *int     `json:"ring_seconds,omitempty"`
	Overflow    *string  `json:"overflow,omitempty"` // TargetOff or "": none
}

// RoomChange adds a room, or changes the fields that are not nil.
type RoomChange struct {
	Number string  `json:"number"`
	Name   *string `json:"name,omitempty"`
	PIN    *string `json:"pin,omitempty"` // "": none
}

// HoursChange gives a number opening hours, or changes the fields that are not nil.
type HoursChange struct {
	Number     string  `json:"number"`
	Hours      *string `json:"hours,omitempty"`
	Timezone   *string `json:"timezone,omitempty"`
	ClosedDays *string `json:"closed_days,omitempty"`
	Closed     *string `json:"closed,omitempty"`
	// NightBy is as in OpeningHours. New hours have NightByCallees without it.
	NightBy []string `json:"night_by,omitempty"`
}

// NightSwitch closes a number that has opening hours, or returns it to them.
type NightSwitch struct {
	Number string `json:"number"`
	On     bool   `json:"on"`
}

// ExtensionRemoval removes a part of an extension. The hours of a group or a room go with it.
type ExtensionRemoval struct {
	Number string `json:"number"`
	Part   string `json:"part"`
}

// Extensions returns all, by number.
func (c *Client) Extensions(ctx context.Context) ([]Extension, error) {
	return get[[]Extension](ctx, c, PathExtensions, nil)
}

// SetRingGroup adds or changes a ring group.
func (c *Client) SetRingGroup(ctx context.Context, change RingGroupChange) (DialPlanResult, error) {
	return post[DialPlanResult](ctx, c, http.MethodPut, PathRingGroup, change)
}

// SetRoom adds or changes a conference room.
func (c *Client) SetRoom(ctx context.Context, change RoomChange) (DialPlanResult, error) {
	return post[DialPlanResult](ctx, c, http.MethodPut, PathRoom, change)
}

// SetHours adds or changes the opening hours of a number.
func (c *Client) SetHours(ctx context.Context, change HoursChange) (DialPlanResult, error) {
	return post[DialPlanResult](ctx, c, http.MethodPut, PathHours, change)
}

// SetNight sets the night switch of a number.
func (c *Client) SetNight(ctx context.Context, change NightSwitch) (DialPlanResult, error) {
	return post[DialPlanResult](ctx, c, http.MethodPut, PathNight, change)
}

// RemoveExtension removes a group, a room or opening hours.
func (c *Client) RemoveExtension(ctx context.Context, r ExtensionRemoval) (DialPlanResult, error) {
	return post[DialPlanResult](ctx, c, http.MethodDelete, PathExtensions, r)
}
