package api

import (
	"context"
	"net/http"
	"net/url"
	"strings"
)

// The paths of initial filter criteria (iFC). ?kind= and ?name= are an IFCOwner.
const (
	PathIFC      = "/v1/ifc"       // GET ?kind= &name= &after=: an IFCList; POST a NewIFC; DELETE an IFCRemoval
	PathIFCXML   = "/v1/ifc/xml"   // GET ?kind= &name=: an IFCExport; PUT an IFCImport
	PathIFCCheck = "/v1/ifc/check" // POST an IFCQuery: an IFCCheck
)

// MaxIFCFile is the largest XML or request file, in bytes.
const MaxIFCFile = 2 << 20

// The kinds of IFCOwner.
const (
	IFCOfUser = "user"
	IFCOfSet  = "set"
	IFCOfAll  = "all"
	IFCOfPSI  = "psi"
)

// IFCOwner names a service profile. The zero value names none.
type IFCOwner struct {
	Kind string `json:"kind"`
	Name string `json:"name,omitempty"` // an identity, or the number of a shared set
}

// String names the owner in a message.
func (o IFCOwner) String() string {
	switch o.Kind {
	case IFCOfAll:
		return "all users"
	case IFCOfSet:
		return "set " + o.Name
	case IFCOfPSI:
		return "PSI " + strings.TrimPrefix(o.Name, "sip:")
	}
	return strings.TrimPrefix(o.Name, "sip:")
}

// Flag returns the owner as a flag of the command line, with a space before it.
func (o IFCOwner) Flag() string {
	switch o.Kind {
	case "":
		return ""
	case IFCOfAll:
		return " --all"
	}
	return " --" + o.Kind + " " + ShellQuote(o.Name)
}

// SessionCases lists the session cases in the order of their numbers in TS 29.228.
func SessionCases() []string {
	return []string{"orig-registered", "term-registered", "term-unregistered", "orig-unregistered", "orig-cdiv"}
}

// RegistrationTypes lists the registration types in the order of their numbers in TS 29.228.
func RegistrationTypes() []string { return []string{"initial", "refresh", "deregister"} }

// IFCAction is what a criterion does, and in which registration state.
type IFCAction struct {
	Server                  string `json:"server"`           // SIP URI
	DefaultHandling         string `json:"default_handling"` // continue or terminate
	While                   string `json:"while,omitempty"`  // registered or unregistered; empty: both
	ServiceInfo             string `json:"service_info,omitempty"`
	IncludeRegisterRequest  bool   `json:"include_register_request,omitempty"`
	IncludeRegisterResponse bool   `json:"include_register_response,omitempty"`
}

// IFC is a stored criterion.
type IFC struct {
	Owner    IFCOwner `json:"owner"`
	Priority int      `json:"priority"`
	Trigger  string   `json:"trigger"` // a formula, for people
	IFCAction
}

// Condition returns the trigger together with the registration state.
func (c IFC) Condition() string {
	if c.While == "" {
		return c.Trigger
	}
	return c.Trigger + ", while " + c.While
}

// IFCProfile is a service profile without its criteria.
type IFCProfile struct {
	Owner      IFCOwner `json:"owner"`
	Identities []string `json:"identities,omitempty"`
	SharedSets []int    `json:"shared_sets,omitempty"`
}

// IFCList holds the criteria that apply to one owner, in the order of evaluation, or a page
// of all criteria by owner.
type IFCList struct {
	Criteria []IFC        `json:"criteria"`
	Profiles []IFCProfile `json:"profiles"`
	Warnings []string     `json:"warnings,omitempty"`
	Next     string       `json:"next,omitempty"`
}

// NewIFC adds a criterion to a profile, or with UseSet a shared set. All conditions must
// hold; "not " at the start of one negates it.
type NewIFC struct {
	Owner    IFCOwner `json:"owner"`
	UseSet   *int     `json:"use_set,omitempty"`
	Priority *int     `json:"priority,omitempty"` // nil: after the last
	IFCAction
	Methods       string   `json:"methods,omitempty"`       // alternatives, with commas
	Cases         string   `json:"cases,omitempty"`         // the same of SessionCases, orig and term
	Registrations string   `json:"registrations,omitempty"` // the same of RegistrationTypes
	URIs          []string `json:"uris,omitempty"`          // REGEXP
	Headers       []string `json:"headers,omitempty"`       // NAME or NAME: REGEXP
	SDP           []string `json:"sdp,omitempty"`           // TYPE or TYPE=REGEXP
	Replace       bool     `json:"replace,omitempty"`       // a criterion of the same priority
	Trust         bool     `json:"trust,omitempty"`         // add the server to the trusted peers
}

// IFCRemoval removes from a profile the criteria of one priority, a shared set, or everything.
type IFCRemoval struct {
	Owner      IFCOwner `json:"owner"`
	Priority   *int     `json:"priority,omitempty"`
	UseSet     *int     `json:"use_set,omitempty"`
	Everything bool     `json:"everything,omitempty"`
}

// IFCImport replaces the criteria of Owner. Without an owner, File is an IMSSubscription that
// replaces the identities and all profiles of its PrivateID.
type IFCImport struct {
	Owner  IFCOwner `json:"owner,omitzero"`
	File   []byte   `json:"file"`
	DryRun bool     `json:"dry_run,omitempty"`
	Force  bool     `json:"force,omitempty"` // remove identities that the file lacks
}

// IFCExport is an IMSSubscription, or the ServiceProfile of a set or of all users.
type IFCExport struct {
	XML string `json:"xml"`
}

// IFCChange is the result of a change.
type IFCChange struct {
	Text     string   `json:"text"`
	Criteria []IFC    `json:"criteria,omitempty"` // that were stored or removed
	Warnings []string `json:"warnings,omitempty"`
}

// IFCQuery asks which criteria match a SIP request. An empty Case or Registration is derived
// from the request.
type IFCQuery struct {
	Owner        IFCOwner `json:"owner"`
	Request      []byte   `json:"request"`
	Case         string   `json:"case,omitempty"`
	Registration string   `json:"registration,omitempty"`
}

// IFCCheck answers an IFCQuery.
type IFCCheck struct {
	Request  string      `json:"request"` // method and Request-URI
	Case     string      `json:"case"`
	Results  []IFCResult `json:"results"`
	Warnings []string    `json:"warnings,omitempty"`
}

// IFCResult says whether a criterion matches, and why.
type IFCResult struct {
	IFC
	Matches  bool         `json:"matches"`
	Findings []IFCFinding `json:"findings,omitempty"`
}

// IFCFinding is the outcome of one condition.
type IFCFinding struct {
	Condition string `json:"condition"`
	Holds     bool   `json:"holds"`
	Value     string `json:"value"` // the request's; empty if it has none
}

// String returns the condition, and the request's value where that adds something.
func (f IFCFinding) String() string {
	switch f.Value {
	case f.Condition, strings.TrimPrefix(f.Condition, "while "):
		return f.Condition
	case "":
		return f.Condition + " (found nothing)"
	}
	return f.Condition + " (found " + f.Value + ")"
}

// IFCSource reads and changes filter criteria. A Client is one.
type IFCSource interface {
	IFCs(ctx context.Context, owner IFCOwner, after string) (IFCList, error)
	AddIFC(ctx context.Context, n NewIFC) (IFCChange, error)
	RemoveIFC(ctx context.Context, r IFCRemoval) (IFCChange, error)
	ImportIFC(ctx context.Context, i IFCImport) (IFCChange, error)
	ExportIFC(ctx context.Context, owner IFCOwner) (IFCExport, error)
	CheckIFC(ctx context.Context, q IFCQuery) (IFCCheck, error)
}

// IFCs lists the criteria that apply to an owner, or without one a page of all.
func (c *Client) IFCs(ctx context.Context, owner IFCOwner, after string) (IFCList, error) {
	return get[IFCList](ctx, c, PathIFC, url.Values{"kind": {owner.Kind}, "name": {owner.Name}, "after": {after}})
}

// AddIFC adds a criterion or a shared set to a profile.
func (c *Client) AddIFC(ctx context.Context, n NewIFC) (IFCChange, error) {
	return post[IFCChange](ctx, c, http.MethodPost, PathIFC, n)
}

// RemoveIFC removes criteria or a shared set from a profile.
func (c *Client) RemoveIFC(ctx context.Context, r IFCRemoval) (IFCChange, error) {
	return post[IFCChange](ctx, c, http.MethodDelete, PathIFC, r)
}

// ImportIFC stores an XML document.
func (c *Client) ImportIFC(ctx context.Context, i IFCImport) (IFCChange, error) {
	return post[IFCChange](ctx, c, http.MethodPut, PathIFCXML, i)
}

// ExportIFC returns an owner's XML document.
func (c *Client) ExportIFC(ctx context.Context, owner IFCOwner) (IFCExport, error) {
	return get[IFCExport](ctx, c, PathIFCXML, url.Values{"kind": {owner.Kind}, "name": {owner.Name}})
}

// CheckIFC evaluates criteria for a request, and sends nothing.
func (c *Client) CheckIFC(ctx context.Context, q IFCQuery) (IFCCheck, error) {
	return post[IFCCheck](ctx, c, http.MethodPost, PathIFCCheck, q)
}
