package api

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// WebCallStatus is what the web-call proxies do now. The role of each proxy answers
// WebCallQuery with its own part, as JSON.
type WebCallStatus struct {
	Proxies []WebProxy `json:"proxies"`
	Calls   []WebCall  `json:"calls"` // the oldest first; at most MaxWebCalls of each proxy
	Agents  []Agent    `json:"agents"`
	Silent  int        `json:"silent,omitempty"` // proxies that did not answer

	Groups []GroupAvailability `json:"groups,omitempty"` // by name; absent while it is not known

	MissedOpen *int `json:"missed_open,omitempty"` // missed calls that are not done; nil: not known yet
}

// WebCallQuery is the query that a proxy's role answers with a WebCallStatus.
const WebCallQuery = `{"status":true}`

// WebCallBriefQuery is WebCallQuery without the calls and the agents.
const WebCallBriefQuery = `{"status":true,"brief":true}`

// AllWebCalls stands for every Call-ID in EndWebCall.
const AllWebCalls = "*"

// MaxWebCalls is how many calls a proxy lists.
const MaxWebCalls = 1000

// WebProxy is one group of the kind webcall. Its counters begin at 0 after a failover.
type WebProxy struct {
	Worker  string `json:"worker"`  // the group's home
	Serving string `json:"serving"` // worker
	Node    string `json:"node"`
	URL     string `json:"url"` // of the page; "": the node's ports are not open
	// Registration is "registered", why the registration failed, or "" if there is to be none.
	Registration string `json:"registration,omitempty"`
	Connections  int    `json:"connections"` // calls of any state: the load that balancers poll
	Queued       int    `json:"queued"`
	Redirected   uint64 `json:"redirected"` // calls that came with a balancer's ticket
	Started      uint64 `json:"started"`
	Answered     uint64 `json:"answered"`
	Refused      uint64 `json:"refused"` // before they started: origin, token, limits
	Resumed      uint64 `json:"resumed"`
	// NoMessages is why the proxy takes no messages of visitors; "" if it does.
	NoMessages string `json:"no_messages,omitempty"`
	NoSound    int    `json:"no_sound"` // calls with WebCall.NoSoundFrom
	// Means over the calls that have a MOS; 0 without any.
	LossPercent float64 `json:"loss_percent"`
	JitterMS    float64 `json:"jitter_ms"`
	MOS         float64 `json:"mos"`

	Outage      string `json:"outage,omitempty"`       // why no call would reach the SIP server
	MessagesOff bool   `json:"messages_off,omitempty"` // by the configuration

	Webhook WebhookStatus `json:"webhook,omitzero"` // zero without webcall.webhook
	Mail    WebhookStatus `json:"mail,omitzero"`    // the same of the e-mails; zero if no group has an address

	// RefusedOrigin is a site that has loaded the widget within the last hour, and may not call.
	RefusedOrigin string `json:"refused_origin,omitempty"`
}

// WebCall is a visitor's call. From and Subject are what the visitor typed.
type WebCall struct {
	CallID      string    `json:"call_id"` // of SIP
	Worker      string    `json:"worker"`
	Group       string    `json:"group"`
	From        string    `json:"from"`
	Subject     string    `json:"subject,omitempty"`
	Agent       string    `json:"agent,omitempty"`
	State       string    `json:"state"`    // calling, queued, waiting (ringing), answered, established
	Detached    bool      `json:"detached"` // the page is gone and may resume
	Position    int       `json:"position,omitempty"`
	Started     time.Time `json:"started"`
	Codec       string    `json:"codec,omitempty"`
	Hold        bool      `json:"hold"`
	LossPercent float64   `json:"loss_percent"` // of the worse direction
	JitterMS    float64   `json:"jitter_ms"`    // of the worse direction
	MOS         float64   `json:"mos"`          // estimated, 1 to 4.5; 0 without audio from both sides
	// NoSoundFrom is "caller" (the visitor), "callee" (the agent) or "both" while audio is missing.
	NoSoundFrom string `json:"no_sound_from,omitempty"`
	// DroppedFrom is the address and port of packets that are dropped while the agent's are missing.
	DroppedFrom string `json:"dropped_from,omitempty"`

	Address string `json:"address,omitempty"` // of the visitor; of IPv6, the /64
}

// Agent is a member of one or more agent groups.
type Agent struct {
	URI    string   `json:"uri"`
	Groups []string `json:"groups"`
	// Presence is open, busy, closed, pending or unknown; "" where no group asks for it.
	Presence string `json:"presence,omitempty"`
	Calls    int    `json:"calls"` // web calls, ringing ones too
}

// WebCalls returns the web-call proxies with their calls, and the agents.
func (c *Client) WebCalls(ctx context.Context) (WebCallStatus, error) {
	return get[WebCallStatus](ctx, c, PathWebCalls, nil)
}

// EndWebCall hangs up on both sides of the web call with a Call-ID, or returns NotFound.
// The result lists the calls that were ended, and counts the proxies that did not answer.
func (c *Client) EndWebCall(ctx context.Context, callID string) (WebCallStatus, error) {
	resp, err := c.call(ctx, http.MethodDelete, PathWebCall, url.Values{"call_id": {callID}}, nil)
	if err != nil {
		return WebCallStatus{}, err
	}
	return decode[WebCallStatus](resp)
}
