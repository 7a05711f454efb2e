package api

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// The paths of the whole configuration.
const (
	PathConfig       = "/v1/config"        // GET ?saved=: a Config
	PathConfigPlan   = "/v1/config/plan"   // POST a ConfigRequest: a ConfigPlan
	PathConfigApply  = "/v1/config/apply"  // POST a ConfigRequest: one ConfigApplyLine a line
	PathConfigDoubts = "/v1/config/doubts" // GET: a list of ConfigDoubt
)

// MaxConfigBytes limits a Config in JSON, with its audio.
const MaxConfigBytes = 256 << 20

// ConfigSource has the whole configuration, with the methods of Client.
type ConfigSource interface {
	Config(ctx context.Context, saved bool) (Config, error)
	PlanConfig(ctx context.Context, r ConfigRequest) (ConfigPlan, error)
	ApplyConfig(ctx context.Context, r ConfigRequest, progress func(ConfigProgress)) (ConfigPlan, error)
	ConfigDoubts(ctx context.Context) ([]ConfigDoubt, error)
}

var _ ConfigSource = (*Client)(nil)

// ConfigRequest asks that a system be as a Config says.
type ConfigRequest struct {
	Config Config `json:"config,omitzero"`
	Prune  bool   `json:"prune,omitempty"` // remove the objects that Config lacks
	// Rollback takes the Config that the last apply at this node has saved, and prunes.
	Rollback bool `json:"rollback,omitempty"`
	// Exported says that Config is from an export. An empty system then takes the values that a newer check would refuse.
	Exported bool `json:"exported,omitempty"`
	// Basis is that of the plan that is applied. It is a Conflict if the configuration has changed since.
	Basis string `json:"basis,omitempty"`
}

// ConfigPlan is what applying a Config does. One with Problems has nothing else, and cannot be applied.
type ConfigPlan struct {
	Problems []ConfigProblem `json:"problems,omitempty"`
	Changes  []ConfigChange  `json:"changes"`
	Extra    []string        `json:"extra,omitempty"`   // the objects that stay although the Config lacks them
	Missing  []MissingSecret `json:"missing,omitempty"` // afterwards
	Loses    []string        `json:"loses,omitempty"`   // what a rollback cannot bring back
	Lost     []string        `json:"lost,omitempty"`    // of a rollback: the Loses of the apply that it takes back
	Warnings []string        `json:"warnings,omitempty"`
	// Risks are reasons to think that the plan is not meant: a file may be truncated, or emergency calls would fail.
	Risks []string  `json:"risks,omitempty"`
	Saved time.Time `json:"saved,omitzero"` // when the Config of a rollback was saved
	Basis string    `json:"basis,omitempty"`
}

// ConfigProblem is why an object of a Config cannot be stored.
type ConfigProblem struct {
	Object string `json:"object"`
	Line   int    `json:"line,omitempty"`  // of the object
	Field  string `json:"field,omitempty"` // as in the file
	Error
	// Word, if not "", is a name that does not exist, and Known those that do.
	Word  string   `json:"word,omitempty"`
	Known []string `json:"known,omitempty"`
}

// ConfigDoubt is a stored value that would be refused as a new one.
type ConfigDoubt struct {
	Object   string `json:"object"`
	Text     string `json:"text"`
	WhatToDo string `json:"what_to_do"`
}

// The actions of a ConfigChange.
const (
	ConfigAdd    = "add"
	ConfigUpdate = "change"
	ConfigRemove = "remove"
)

// ConfigChange is what happens to one object, such as "user 21".
type ConfigChange struct {
	Action string        `json:"action"`
	Object string        `json:"object"`
	Fields []FieldChange `json:"fields,omitempty"`
}

// FieldChange has the values of a field as a file has them; "" is the default. It has no secret.
type FieldChange struct {
	Field string `json:"field"`
	Old   string `json:"old,omitempty"`
	New   string `json:"new,omitempty"`
}

// MissingSecret is one that an object needs, and that is not stored.
type MissingSecret struct {
	Kind  string `json:"kind"` // of the object, such as user
	Name  string `json:"name,omitempty"`
	Field string `json:"field"`
}

// ConfigProgress says how many steps of an apply are done.
type ConfigProgress struct {
	Done  int `json:"done"`
	Total int `json:"total"`
}

// String is a line for people.
func (p ConfigProgress) String() string {
	return fmt.Sprintf("applied %d of %d steps", p.Done, p.Total)
}

// ConfigApplyLine is a line of the answer to an apply; one field is set.
type ConfigApplyLine struct {
	Progress *ConfigProgress `json:"progress,omitempty"`
	Result   *ConfigPlan     `json:"result,omitempty"`
	Failed   *Error          `json:"failed,omitempty"`
}

// Config returns the configuration without secrets and audio, or the one that a rollback would apply.
func (c *Client) Config(ctx context.Context, saved bool) (Config, error) {
	resp, err := c.call(ctx, http.MethodGet, PathConfig, url.Values{"saved": {strconv.FormatBool(saved)}}, nil)
	if err != nil {
		return Config{}, err
	}
	return decodeUpTo[Config](resp, MaxConfigBytes)
}

// ConfigDoubts returns the first 100 stored values that are probably wrong.
func (c *Client) ConfigDoubts(ctx context.Context) ([]ConfigDoubt, error) {
	return get[[]ConfigDoubt](ctx, c, PathConfigDoubts, nil)
}

// PlanConfig checks a whole configuration, and changes nothing.
func (c *Client) PlanConfig(ctx context.Context, r ConfigRequest) (ConfigPlan, error) {
	resp, err := c.sendConfig(ctx, PathConfigPlan, r)
	if err != nil {
		return ConfigPlan{}, err
	}
	return decodeUpTo[ConfigPlan](resp, MaxConfigBytes)
}

// ApplyConfig saves the configuration, and then carries a plan out. If it is cut off, the same Config completes it.
func (c *Client) ApplyConfig(ctx context.Context, r ConfigRequest, progress func(ConfigProgress)) (ConfigPlan, error) {
	resp, err := c.sendConfig(ctx, PathConfigApply, r)
	if err != nil {
		return ConfigPlan{}, err
	}
	defer func() { _ = resp.Body.Close() }() // it is only read
	for dec := json.NewDecoder(resp.Body); ; {
		var line ConfigApplyLine
		switch err := dec.Decode(&line); {
		case err != nil && ctx.Err() != nil:
			return ConfigPlan{}, ctx.Err()
		case err != nil:
			return ConfigPlan{}, broken()
		case line.Failed != nil:
			return ConfigPlan{}, line.Failed
		case line.Result != nil:
			return *line.Result, nil
		case line.Progress != nil:
			progress(*line.Progress)
		}
	}
}

func (c *Client) sendConfig(ctx context.Context, path string, r ConfigRequest) (*http.Response, error) {
	body, err := json.Marshal(r)
	if err != nil {
		return nil, fmt.Errorf("encode the request: %w", err)
	}
	if len(body) > MaxConfigBytes {
		return nil, Errorf(TooLarge, "the configuration has more than %d MiB with its audio", MaxConfigBytes>>20).Advise("apply it in parts")
	}
	return c.call(ctx, http.MethodPost, path, nil, bytes.NewReader(body))
}
