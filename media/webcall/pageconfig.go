package webcall

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha1"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/webcall/protocol"
)

// turnLifetime is how long the credentials for a TURN server are valid. A TURN server
// checks them at each refresh, so it is longer than a call.
const turnLifetime = 6 * time.Hour

// pageConfig is the body of GET /config. What is not known is left out.
type pageConfig struct {
	ICEServers   []iceServer `json:"ice_servers"`
	Balancers    []string    `json:"balancers,omitempty"`
	Availability string      `json:"availability,omitempty"`
	Opens        time.Time   `json:"opens,omitzero"`
	Voicemail    bool        `json:"voicemail,omitempty"`
	Messages     bool        `json:"messages,omitempty"`
	Problem      string      `json:"problem,omitempty"` // why a call would be refused, for the site's developer
}

// iceServer is an RTCIceServer of the WebRTC API.
type iceServer struct {
	URLs       []string `json:"urls"`
	Username   string   `json:"username"`
	Credential string   `json:"credential"`
}

// config tells a page what it needs before a call. A site that may not call learns only that.
func (s site) config(w http.ResponseWriter, r *http.Request) {
	body := pageConfig{ICEServers: []iceServer{}}
	if origin := r.Header.Get("Origin"); !s.cfg().allowedOrigin(origin, r.Host) {
		body.Problem = refuseOrigin(origin).reason
		originLog.Do(func() { s.reportOrigin(dialog.Text(origin, 100)) })
	} else {
		body.Problem = "there is no such agent group, or no such agent in a group with --direct"
		st, q := s.state(), r.URL.Query()
		if g, agent, ok := offered(st, protocol.Message{Group: cmp.Or(q.Get("group"), "default"), Agent: q.Get("agent")}); ok {
			body = s.groupConfig(s.cfg().targetOf(st, g, time.Now()), agent)
		}
		// A browser sends no Origin to the page's own host.
		body.ICEServers, body.Balancers = s.cfg().iceServers(), s.cfg().fallbacks(st, cmp.Or(origin, originOf(r.Referer())))
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Access-Control-Allow-Origin", "*")
	w.Header().Set("Cache-Control", "no-store")
	_ = json.NewEncoder(w).Encode(body) // the visitor has left
}

func (s site) groupConfig(g target, agent string) pageConfig {
	av, current := s.availability()
	a := av.of(g, agent)
	if a.Availability == api.GroupAway && !current {
		a.Availability = "" // an old availability turns nobody away
	}
	return pageConfig{Availability: a.Availability, Opens: a.Opens, Voicemail: g.Voicemail != "" && av.Outage == "", Messages: av.Messages}
}

// iceServers returns the TURN servers, with credentials as coturn's use-auth-secret checks them.
func (c Config) iceServers() []iceServer {
	if len(c.TURN) == 0 {
		return []iceServer{}
	}
	username := fmt.Sprint(time.Now().Add(turnLifetime).Unix(), ":", rand.Text()[:8])
	mac := hmac.New(sha1.New, []byte(c.TURNSecret))
	mac.Write([]byte(username))
	return []iceServer{{c.TURN, username, base64.StdEncoding.EncodeToString(mac.Sum(nil))}}
}

// fallbacks returns where else a page of an origin can start a call. These are the proxies:
// only their URLs are known to pass the NAT, the reverse proxy and the certificate.
func (c Config) fallbacks(st *state.State, origin string) (urls []string) {
	for _, node := range slices.Sorted(maps.Keys(open(st))) {
		there := c
		there.URL = endpointOf(st, node).Page
		if u, err := url.Parse(there.URL); err == nil && u.Host != "" && there.allowedOrigin(origin, u.Host) {
			urls = append(urls, there.URL)
		}
	}
	return urls
}

// originOf returns the scheme and the host of a URL, or "".
func originOf(address string) string {
	if u, err := url.Parse(address); err == nil && u.Host != "" {
		return u.Scheme + "://" + u.Host
	}
	return ""
}
