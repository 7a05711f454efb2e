package api

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// The paths of Diameter.
const (
	PathHSSPeers = "/v1/hss/peers" // an HSSPeers
	PathHSSProbe = "/v1/hss/probe" // ?identity= &impi= ; an HSSProbe

	PathHSSReplace = "/v1/hss/replace" // POST an HSSReplacement; a DialPlanResult
)

// HSSPeers lists the Diameter peers of the cluster.
type HSSPeers struct {
	Host    string    `json:"host"` // the cluster's Origin-Host; empty: no running node has peers
	Peers   []HSSPeer `json:"peers"`
	Refused uint64    `json:"refused"` // incoming connections that were not admitted
}

// HSSPeer is one Diameter peer. Its counters are sums over the running worker processes.
type HSSPeer struct {
	Host    string    `json:"host"`
	Role    string    `json:"role"`  // hss or cscf
	State   string    `json:"state"` // up, suspect or down
	Since   time.Time `json:"since"`
	Node    string    `json:"node"` // that reports the state
	Address string    `json:"address,omitempty"`
	Error   string    `json:"error,omitempty"`

	Sent       uint64 `json:"sent"` // requests
	Received   uint64 `json:"received"`
	Unanswered uint64 `json:"unanswered"`
	Invalid    uint64 `json:"invalid"`
}

// HSSProbe is what the outside HSS answers about an identity.
type HSSProbe struct {
	Identity string         `json:"identity"`
	Local    bool           `json:"local"` // a local subscriber has the identity, so the HSS is not asked for its phones
	Steps    []HSSProbeStep `json:"steps"`
}

// HSSProbeStep is one request of a probe, with a Result or an Error.
type HSSProbeStep struct {
	Request    string  `json:"request"`
	Result     string  `json:"result,omitempty"`
	OK         bool    `json:"ok"`             // the HSS knows and admits the user
	Host       string  `json:"host,omitempty"` // that answered
	ServerName string  `json:"server_name,omitempty"`
	Error      string  `json:"error,omitempty"`
	MS         float64 `json:"ms"`
}

// HSSReplacement names the old and the new SIM of one user of the outside HSS.
type HSSReplacement struct {
	Old string `json:"old"`
	New string `json:"new"`
}

// ReplaceSIM gives the new SIM what the old one had, once the HSS has given it the number.
func (c *Client) ReplaceSIM(ctx context.Context, r HSSReplacement) (DialPlanResult, error) {
	return post[DialPlanResult](ctx, c, http.MethodPost, PathHSSReplace, r)
}

// HSSPeers lists the Diameter peers.
func (c *Client) HSSPeers(ctx context.Context) (HSSPeers, error) {
	return get[HSSPeers](ctx, c, PathHSSPeers, nil)
}

// ProbeHSS sends an LIR to the outside HSS, after a UAR if the IMPI is given, stored or an IMSI.
func (c *Client) ProbeHSS(ctx context.Context, identity, impi string) (HSSProbe, error) {
	return get[HSSProbe](ctx, c, PathHSSProbe, url.Values{"identity": {identity}, "impi": {impi}})
}
