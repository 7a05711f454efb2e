package api

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
)

// AgentGroup is a list of SIP agents that visitors of a web page may call.
type AgentGroup struct {
	Name          string   `json:"name"`
	Agents        []string `json:"agents"`   // SIP URIs; user@host is stored as sip:user@host
	Strategy      string   `json:"strategy"` // one of Strategies
	Presence      bool     `json:"presence"` // only agents whose presence is open are called (RFC 3856)
	Direct        bool     `json:"direct"`   // a page may also call one agent by URI
	CallsPerAgent int      `json:"calls_per_agent"`
	RingSeconds   int      `json:"ring_seconds"`    // until the next agent is tried
	WrapUpSeconds int      `json:"wrap_up_seconds"` // of an agent between two calls
	MaxQueue      int      `json:"max_queue"`       // callers; 0: no queue
	WaitSeconds   int      `json:"wait_seconds"`    // until an unanswered call is given up

	Voicemail string `json:"voicemail,omitempty"` // SIP URI that is called when no agent takes a call

	Hours      string `json:"hours,omitempty"`       // such as "mon-fri 09:00-17:00; sat 10:00-12:00"; "": all day, every day
	Timezone   string `json:"timezone,omitempty"`    // of the hours and the closed days, such as Europe/Berlin
	ClosedDays string `json:"closed_days,omitempty"` // such as "12-25, 2027-08-01..2027-08-14"

	Confirm bool     `json:"confirm,omitempty"` // an agent accepts each call by pressing 1
	Email   []string `json:"email,omitempty"`   // addresses that get the visitors' messages

	AllKeys bool `json:"all_keys,omitempty"` // a visitor's *, # and A to D reach a PBX, which may take them for a feature code
}

// Strategies lists the strategies by which a caller is given an agent, the default first.
func Strategies() []string { return []string{"longest-idle", "round-robin", "linear", "ring-all"} }

// NewAgentGroup returns a group with the default settings.
func NewAgentGroup(name string, agents ...string) AgentGroup {
	return AgentGroup{
		Name: name, Agents: agents, Strategy: Strategies()[0],
		CallsPerAgent: 1, RingSeconds: 20, WrapUpSeconds: 1, MaxQueue: 50, WaitSeconds: 600,
	}
}

// AgentGroups returns all agent groups, by name.
func (c *Client) AgentGroups(ctx context.Context) ([]AgentGroup, error) {
	return get[[]AgentGroup](ctx, c, PathAgentGroups, nil)
}

// AgentGroup returns one agent group, or NotFound.
func (c *Client) AgentGroup(ctx context.Context, name string) (AgentGroup, error) {
	return get[AgentGroup](ctx, c, PathAgentGroup, url.Values{"name": {name}})
}

// PutAgentGroup stores a group. Without replace, a group of the same name is a Conflict.
func (c *Client) PutAgentGroup(ctx context.Context, g AgentGroup, replace bool) error {
	body, err := json.Marshal(g)
	if err != nil {
		return fmt.Errorf("encode agent group: %w", err)
	}
	q := url.Values{"replace": {strconv.FormatBool(replace)}}
	resp, err := c.call(ctx, http.MethodPut, PathAgentGroup, q, bytes.NewReader(body))
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

// RemoveAgentGroup deletes a group, or returns NotFound.
func (c *Client) RemoveAgentGroup(ctx context.Context, name string) error {
	resp, err := c.call(ctx, http.MethodDelete, PathAgentGroup, url.Values{"name": {name}}, nil)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

// WebCallUser is the subscriber as which the web-call proxies call the users of their own cluster.
const WebCallUser = "webcall-proxy"
