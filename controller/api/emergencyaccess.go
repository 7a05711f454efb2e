package api

import (
	"context"
	"net/http"
)

// The paths that say whether phones reach the emergency services.
const (
	PathEmergencyAccess  = "/v1/emergency/access"  // GET an EmergencyAccess
	PathEmergencyClashes = "/v1/emergency/clashes" // POST public identities: a list of EmergencyClash
)

// EmergencyAccess says whether, and by which numbers, phones reach the emergency services.
type EmergencyAccess struct {
	Sites    []EmergencySite    `json:"sites"` // the cluster, or this PN and each that has phones
	Problems []EmergencyProblem `json:"problems,omitempty"`
	// OwnCallerIDs is how many users have their own caller id for emergency calls.
	OwnCallerIDs int `json:"own_caller_ids,omitempty"`
}

// EmergencySite is the way of one site's phones to the emergency services.
type EmergencySite struct {
	PN       string   `json:"pn,omitempty"`
	Numbers  []string `json:"numbers,omitempty"`   // that get through, as they are dialled
	Trunks   []string `json:"trunks,omitempty"`    // in the order in which they are tried, without those that are down
	CallerID string   `json:"caller_id,omitempty"` // on the first trunk, of a user without an own number
	Cluster  bool     `json:"cluster,omitempty"`   // the cluster beside the ring follows Trunks
	// Elsewhere says that the first trunk, or else the cluster, is at another site.
	Elsewhere bool `json:"elsewhere,omitempty"`
}

// EmergencyProblem is something that an operator should fix.
type EmergencyProblem struct {
	Kind     string `json:"kind"` // no_route, no_country, no_caller_id, trunks_down or clash
	PN       string `json:"pn,omitempty"`
	Text     string `json:"text"`
	WhatToDo string `json:"what_to_do"`
}

// EmergencyClash warns of a new identity with the digits of an emergency call.
type EmergencyClash struct {
	Identity string `json:"identity"`
	Text     string `json:"text"`
}

// SubscriberResult is the outcome of storing a subscriber.
type SubscriberResult struct {
	Warnings []string `json:"warnings,omitempty"`
}

// EmergencyAccess evaluates the dial plan for each emergency number at each site.
func (c *Client) EmergencyAccess(ctx context.Context) (EmergencyAccess, error) {
	return get[EmergencyAccess](ctx, c, PathEmergencyAccess, nil)
}

// EmergencyClashes returns what giving out some public identities would do to emergency calls.
func (c *Client) EmergencyClashes(ctx context.Context, identities []string) ([]EmergencyClash, error) {
	return post[[]EmergencyClash](ctx, c, http.MethodPost, PathEmergencyClashes, identities)
}
