package api

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// The paths of trunks.
const (
	PathTrunks    = "/v1/trunks"     // GET: a list of Trunk
	PathTrunk     = "/v1/trunk"      // GET ?name=; PUT a TrunkChange; DELETE a TrunkRemoval
	PathTrunkTest = "/v1/trunk/test" // POST ?name=: the Trunk after the test
)

// TrunkTestTimeout is how long a client should wait for TestTrunk.
const TrunkTestTimeout = 40 * time.Second

// TrunkSettings are what an operator sets of a trunk, except the password and the client certificate.
type TrunkSettings struct {
	Name           string   `json:"name"`
	Server         string   `json:"server"` // HOST[:PORT], or a SIP URI without a user
	Proxy          string   `json:"proxy,omitempty"`
	Transport      string   `json:"transport,omitempty"` // udp, tcp or tls; "": by DNS
	User           string   `json:"user,omitempty"`
	AuthUser       string   `json:"auth_user,omitempty"`
	Register       bool     `json:"register"`
	ExpiresSeconds int      `json:"expires_seconds"`
	ProbeSeconds   int      `json:"probe_seconds"` // 0: no probes
	Sources        []string `json:"sources,omitempty"`
	MaxCalls       int      `json:"max_calls"`
	Class          string   `json:"class,omitempty"`
	Number         string   `json:"number,omitempty"`
	Format         string   `json:"format"`
	From           string   `json:"from"`
	CA             string   `json:"ca,omitempty"` // PEM
	Relay          string   `json:"relay"`
	SRTP           bool     `json:"srtp"`
	RequireSRTP    bool     `json:"require_srtp,omitempty"` // implies SRTP

	CallerIDHeader string `json:"caller_id_header,omitempty"` // one of CallerIDHeaders; "": the first
	CalledHeader   string `json:"called_header,omitempty"`    // that has the called number; "": the Request-URI
	AllowRefer     bool   `json:"allow_refer,omitempty"`      // the trunk may transfer calls, within its class
	SpreadMedia    bool   `json:"spread_media,omitempty"`     // any node may relay its media; false: pinned to the signalling address

	// Only in a ring.
	PN             string `json:"pn,omitempty"`              // that runs the trunk; "": the one that is asked
	Share          bool   `json:"share,omitempty"`           // the other PNs may use it, except for emergency calls
	ShareEmergency bool   `json:"share_emergency,omitempty"` // the other PNs may use it for emergency calls
}

// CallerIDHeaders returns the headers that can carry the caller id to a trunk, the default first.
func CallerIDHeaders() []string {
	return []string{"P-Asserted-Identity", "P-Preferred-Identity", "Remote-Party-ID"}
}

// DefaultTrunk returns the settings of a new trunk.
func DefaultTrunk() TrunkSettings {
	return TrunkSettings{ExpiresSeconds: 300, ProbeSeconds: 30, Format: "e164", Relay: "always"}
}

// TrunkChange adds a trunk, or replaces its settings.
type TrunkChange struct {
	Settings TrunkSettings `json:"settings"`
	Password *string       `json:"password,omitempty"` // nil: unchanged
	Replace  bool          `json:"replace,omitempty"`

	// ClientCert is the chain, in PEM, for a TLS server that asks for one. nil: unchanged; "": none.
	ClientCert *string `json:"client_cert,omitempty"`
	ClientKey  string  `json:"client_key,omitempty"` // PEM; "": it is in ClientCert
}

// TrunkRemoval removes a trunk. Force removes its routes too.
type TrunkRemoval struct {
	Name  string `json:"name"`
	Force bool   `json:"force,omitempty"`
}

// Trunk is a trunk with its state. The counters restart at a failover.
type Trunk struct {
	TrunkSettings
	PNName      string   `json:"pn_name,omitempty"`
	HasPassword bool     `json:"has_password"`
	Routes      int      `json:"routes"`
	Addresses   []string `json:"addresses,omitempty"` // of the cluster, to give to the provider

	MediaAddresses []string `json:"media_addresses,omitempty"` // that the provider must allow, with SpreadMedia

	ClientCertSubject string    `json:"client_cert_subject,omitempty"`
	ClientCertExpires time.Time `json:"client_cert_expires,omitzero"`

	State           string       `json:"state"` // up, down, starting, or unknown if the worker does not answer
	Cause           string       `json:"cause,omitempty"`
	Since           time.Time    `json:"since,omitzero"`
	Remote          string       `json:"remote,omitempty"` // the server in use
	RegisteredUntil time.Time    `json:"registered_until,omitzero"`
	Checks          []TrunkCheck `json:"checks,omitempty"`
	Calls           int          `json:"calls"`
	Incoming        uint64       `json:"incoming"`
	Outgoing        uint64       `json:"outgoing"`
	Failed          uint64       `json:"failed"`
}

// TrunkCheck is the latest lookup, probe or registration of a trunk.
type TrunkCheck struct {
	Kind   string  `json:"kind"` // dns, options or register
	OK     bool    `json:"ok"`
	Detail string  `json:"detail"`
	MS     float64 `json:"ms"`
}

// Trunks returns all trunks, by name.
func (c *Client) Trunks(ctx context.Context) ([]Trunk, error) {
	return get[[]Trunk](ctx, c, PathTrunks, nil)
}

// Trunk returns one trunk, or NotFound.
func (c *Client) Trunk(ctx context.Context, name string) (Trunk, error) {
	return get[Trunk](ctx, c, PathTrunk, url.Values{"name": {name}})
}

// PutTrunk stores a trunk.
func (c *Client) PutTrunk(ctx context.Context, change TrunkChange) (DialPlanResult, error) {
	return post[DialPlanResult](ctx, c, http.MethodPut, PathTrunk, change)
}

// RemoveTrunk removes a trunk.
func (c *Client) RemoveTrunk(ctx context.Context, r TrunkRemoval) (DialPlanResult, error) {
	return post[DialPlanResult](ctx, c, http.MethodDelete, PathTrunk, r)
}

// TestTrunk resolves, probes and registers a trunk now, and waits for the result.
func (c *Client) TestTrunk(ctx context.Context, name string) (Trunk, error) {
	resp, err := c.call(ctx, http.MethodPost, PathTrunkTest, url.Values{"name": {name}}, nil)
	if err != nil {
		return Trunk{}, err
	}
	return decode[Trunk](resp)
}
