package config

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/media/offer"
	"bellwether/media/stream"
	"bellwether/media/webcall"
	"bellwether/media/webcall/balance"
	"bellwether/media/webcall/header"
)

// WebCall is about the web-call proxy of a node, and the balancer of its front.
// docs/reference/configuration.md explains the keys.
type WebCall struct {
	Address, PublicAddress netip.Addr // zero: that of the cluster port; Address
	Port, BalancerPort     uint16
	URL, BalancerURL       string // end in "/"
	TLS                    bool
	TLSIfPublic            bool // see Config.ServeAt
	Policy                 balance.Policy

	Origins                             []string
	TrustedProxies                      []netip.Prefix
	VisitorSecret                       string
	MaxCalls, VisitorCalls, VisitorRate int
	TURN                                []string
	TURNSecret                          string

	Webhook, WebhookSecret string
	SMTP                   SMTP

	Server                 SIPServer
	SIPPort                uint16
	SIPCA                  string
	User, AuthUser, Domain string
	Password               string
	Register               bool
	RTPPorts               PortRange
	Headers                []header.Template
	Codecs                 []string
}

// SIPServer is an outbound proxy. The zero value is none.
type SIPServer struct {
	HostPort  string // a name without a port is resolved by SRV
	Transport sipmsg.Transport
}

// URI has the server's host and port.
func (s SIPServer) URI() sipmsg.URI {
	u, _ := sipmsg.ParseURI("sip:" + s.HostPort) // ParseSIPServer has checked it
	return u
}

func (s SIPServer) String() string {
	if s.HostPort == "" {
		return ""
	}
	return s.HostPort + ";transport=" + strings.ToLower(s.Transport.String())
}

// PortRange includes both its ends.
type PortRange struct{ Low, High uint16 }

func (p PortRange) String() string { return fmt.Sprint(p.Low, "-", p.High) }

func (p PortRange) callLimit(perCore int) int { return stream.CallLimit(perCore, p.Low, p.High) }

// minSecret is the shortest key for HS256 (RFC 7518 §3.2), in bytes.
const minSecret = 32

func webCallSection() section {
	return section{
		key: "webcall", example: "webcall: {server: pbx.example.org, user: web}",
		setDefaults: func(c *Config) {
			c.WebCall = WebCall{
				Port: 8080, BalancerPort: 8090, Policy: balance.LeastConnection,
				TrustedProxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")},
				VisitorCalls:   3, VisitorRate: 10,
				SIPPort: 7060, User: "webcall", RTPPorts: PortRange{20000, 29999}, Codecs: offer.Codecs(),
			}
			c.WebCall.MaxCalls = c.WebCall.RTPPorts.callLimit(stream.WebCallsPerCore)
		},
		fields: func(r *reader, c *Config) fields { return r.webCallFields(&c.WebCall) },
		values: func(c *Config) []value { return c.WebCall.values() },
		check:  (*reader).checkWebCall,
	}
}

func (r *reader) webCallFields(w *WebCall) fields {
	type read = func(*yaml.Node)
	port := func(key string, dst *uint16, low int64) read {
		return parsed(r, "webcall."+key, dst, fmt.Sprintf("write a port from %d to 65535", low), func(s string) (uint16, error) {
			n, err := number(low, 65535)(s)
			return uint16(n), err
		})
	}
	secret := func(key string, dst *string) read { return r.secret("webcall."+key, dst) }
	return fields{
		"address":        parsed(r, "webcall.address", &w.Address, "write an address that is fixed to this machine, such as 10.0.0.1", serviceAddress),
		"public_address": parsed(r, "webcall.public_address", &w.PublicAddress, "write the address that browsers reach, such as 203.0.113.5", serviceAddress),
		"port":           port("port", &w.Port, 1),
		"balancer_port":  port("balancer_port", &w.BalancerPort, 0),
		"url":            parsed(r, "webcall.url", &w.URL, "write a URL such as https://n1.example.org/call/", baseURL),
		"balancer_url":   parsed(r, "webcall.balancer_url", &w.BalancerURL, "write a URL such as https://call.example.org:8090/", baseURL),
		"tls":            parsed(r, "webcall.tls", &w.TLS, "write true or false", boolean),
		"policy":         parsed(r, "webcall.policy", &w.Policy, "write least-connection, weighted-random or two-choices", oneOf(balance.Policies()...)),

		"origins":         wordList(parsed(r, "webcall.origins", &w.Origins, `write a list such as [https://www.example.org, "https://*.example.org"]`, origins)),
		"trusted_proxies": wordList(parsed(r, "webcall.trusted_proxies", &w.TrustedProxies, "write a list of networks such as [10.0.0.9/32]", networks)),
		"visitor_secret":  secret("visitor_secret", &w.VisitorSecret),
		"max_calls":       parsed(r, "webcall.max_calls", &w.MaxCalls, "write how many calls the node takes at a time", upTo(100_000)),
		"visitor_calls":   parsed(r, "webcall.visitor_calls", &w.VisitorCalls, "write how many calls a visitor may have at a time, or 0 for no limit", upTo(100_000)),
		"visitor_rate":    parsed(r, "webcall.visitor_rate", &w.VisitorRate, "write how many calls a visitor may start in a minute, or 0 for no limit", upTo(maxPerSecond)),
		"turn":            wordList(parsed(r, "webcall.turn", &w.TURN, `write a list such as ["turns:turn.example.org:443"]`, turnURIs)),
		"turn_secret":     secret("turn_secret", &w.TURNSecret),
		"webhook":         secret("webhook", &w.Webhook),
		"webhook_secret":  secret("webhook_secret", &w.WebhookSecret),

		"smtp_server":   secret("smtp_server", &w.SMTP.Server), // a pasted URL may have a password
		"smtp_from":     parsed(r, "webcall.smtp_from", &w.SMTP.From, "write an address such as web@example.org", emailAddress),
		"smtp_user":     secret("smtp_user", &w.SMTP.User),
		"smtp_password": secret("smtp_password", &w.SMTP.Password),
		"smtp_ca":       parsed(r, "webcall.smtp_ca", &w.SMTP.CA, "write a path such as /etc/bellwether/mail-ca.pem", directory(4000)),

		"server":    parsed(r, "webcall.server", &w.Server, `write a host, such as pbx.example.org or "10.0.0.5:5061;transport=tls"`, ParseSIPServer),
		"sip_port":  port("sip_port", &w.SIPPort, 1),
		"sip_ca":    parsed(r, "webcall.sip_ca", &w.SIPCA, "write a path such as /etc/bellwether/pbx-ca.pem", directory(4000)),
		"user":      parsed(r, "webcall.user", &w.User, "write the user without its domain, such as web", userName("@")),
		"auth_user": parsed(r, "webcall.auth_user", &w.AuthUser, "write the user name for digest authentication", userName("")),
		"domain":    parsed(r, "webcall.domain", &w.Domain, "write the SIP domain, such as pbx.example.org", oneHost),
		"password":  secret("password", &w.Password),
		"register":  parsed(r, "webcall.register", &w.Register, "write true or false", boolean),
		"headers":   r.webCallHeaders(&w.Headers),
		"rtp_ports": parsed(r, "webcall.rtp_ports", &w.RTPPorts, "write a range such as 20000-29999", portRange),
		"codecs":    wordList(parsed(r, "webcall.codecs", &w.Codecs, "write some of "+strings.Join(offer.Codecs(), ", "), codecs)),
	}
}

// listenerKeys are those that Reloaded leaves as they are.
var listenerKeys = []string{"address", "public_address", "port", "balancer_port", "tls", "sip_port", "rtp_ports"}

// Reloaded returns the settings after a reload that has read next.
func (w *WebCall) Reloaded(next WebCall) WebCall {
	next.Address, next.PublicAddress, next.Port, next.BalancerPort = w.Address, w.PublicAddress, w.Port, w.BalancerPort
	next.TLS, next.TLSIfPublic, next.SIPPort, next.RTPPorts = w.TLS, w.TLSIfPublic, w.SIPPort, w.RTPPorts
	return next
}

func (w *WebCall) values() []value {
	list := func(all any) string { return strings.Trim(fmt.Sprint(all), "[]") }
	var all []value
	for _, v := range []struct {
		key   string
		value any
	}{
		{"address", written(w.Address)}, {"public_address", written(w.PublicAddress)}, {"port", w.Port},
		{"balancer_port", w.BalancerPort}, {"url", w.URL}, {"balancer_url", w.BalancerURL}, {"tls", w.TLS}, {"policy", w.Policy},
		{"origins", list(w.Origins)}, {"trusted_proxies", list(w.TrustedProxies)}, {"visitor_secret", masked(w.VisitorSecret)},
		{"max_calls", w.MaxCalls}, {"visitor_calls", w.VisitorCalls}, {"visitor_rate", w.VisitorRate},
		{"turn", list(w.TURN)}, {"turn_secret", masked(w.TURNSecret)},
		{"webhook", Alarms{Webhook: w.Webhook}.hook()}, {"webhook_secret", masked(w.WebhookSecret)},
		{"smtp_server", w.SMTP.Server}, {"smtp_from", w.SMTP.From}, {"smtp_user", w.SMTP.User}, {"smtp_password", masked(w.SMTP.Password)}, {"smtp_ca", w.SMTP.CA},
		{"server", w.Server}, {"sip_port", w.SIPPort}, {"sip_ca", w.SIPCA}, {"user", w.User}, {"auth_user", w.AuthUser},
		{"domain", w.Domain}, {"password", masked(w.Password)}, {"register", w.Register}, {"headers", list(w.Headers)},
		{"rtp_ports", w.RTPPorts}, {"codecs", list(w.Codecs)},
	} {
		all = append(all, value{key: "webcall." + v.key, value: fmt.Sprint(v.value), live: !slices.Contains(listenerKeys, v.key)})
	}
	return all
}

// checkWebCall finds keys that contradict each other. A default port that clashes
// counts only on a node that says anything about web calls.
func (r *reader) checkWebCall(c *Config) {
	w := &c.WebCall
	problem := func(key, what, write string) { r.problem(r.lines["webcall."+key], "webcall."+key+" "+what, write) }
	if w.TLS && c.TLS.Certificate == "" {
		problem("tls", "needs a certificate", "write "+examples["tls"])
	}
	if w.Register && w.Server.HostPort == "" {
		problem("register", "needs a registrar", "write webcall.server")
	}
	if w.VisitorSecret != "" && len(w.VisitorSecret) < minSecret {
		problem("visitor_secret", fmt.Sprintf("has %d bytes, fewer than %d", len(w.VisitorSecret), minSecret), "write the output of: openssl rand -hex 32")
	}
	w.checkWebhook(problem)
	w.checkSMTP(problem)
	if len(w.TURN) > 0 && w.TURNSecret == "" {
		problem("turn", "needs webcall.turn_secret", "write the static-auth-secret of the TURN server")
	}
	used := slices.ContainsFunc(c.Workers, func(w Worker) bool { return w.Kind == state.WebCall })
	at := func(port uint16) netip.AddrPort { return netip.AddrPortFrom(c.WebCallAddress(), port) }
	taken := map[netip.AddrPort]string{c.Cluster.Address: "cluster.address", c.Metrics.Listen: "metrics.listen", c.Console.Listen: "console.listen"}
	for key, all := range map[string]netip.AddrPort{"metrics.listen": c.Metrics.Listen, "console.listen": c.Console.Listen} {
		if all.Addr().IsUnspecified() {
			taken[at(all.Port())] = key
		}
	}
	for key, port := range map[string]uint16{
		"sip.p_cscf": c.SIP.PCSCF, "sip.i_cscf": c.SIP.ICSCF, "sip.s_cscf": c.SIP.SCSCF,
		"websocket.ws_port": c.WebSocket.WSPort, "websocket.wss_port": c.WebSocket.WSSPort,
	} {
		taken[netip.AddrPortFrom(c.SIP.Address, port)] = key
	}
	for _, want := range []struct {
		key  string
		port uint16
	}{{"port", w.Port}, {"balancer_port", w.BalancerPort}, {"sip_port", w.SIPPort}} {
		if other, clash := taken[at(want.port)]; clash && want.port != 0 && (used || r.lines["webcall."+want.key] != 0) {
			problem(want.key, fmt.Sprintf("and %s both use %s", other, at(want.port)), "write a different port for one of them")
		}
		taken[at(want.port)] = "webcall." + want.key
	}
}

// WebCallAddress returns the address of the web-call ports.
func (c *Config) WebCallAddress() netip.Addr {
	return cmp.Or(c.WebCall.Address, c.Located, c.defaultAddress(c.WebCall.PublicAddress))
}

// ParseSIPServer reads HOST[:PORT][;transport=udp|tcp|tls], which may begin with
// sip: or sips:.
func ParseSIPServer(s string) (SIPServer, error) {
	if addr, err := netip.ParseAddr(s); err == nil && addr.Is6() {
		s = "[" + s + "]"
	}
	if lower := strings.ToLower(s); !strings.HasPrefix(lower, "sip:") && !strings.HasPrefix(lower, "sips:") {
		s = "sip:" + s
	}
	u, err := sipmsg.ParseURI(s)
	if err != nil || u.User != "" || u.Headers != "" {
		return SIPServer{}, errors.New("is not a host with an optional port and transport")
	}
	transport, port := sipmsg.UDP, 5060
	if name, ok := u.Params.Value("transport"); ok {
		if transport, _ = sipmsg.ParseTransport(name); transport != sipmsg.UDP && transport != sipmsg.TCP && transport != sipmsg.TLS {
			return SIPServer{}, errors.New("has a transport other than udp, tcp and tls")
		}
	}
	if u.Scheme == "sips" || transport == sipmsg.TLS {
		transport, port = sipmsg.TLS, 5061
	}
	if _, literal := u.HostPort(); !literal && u.Port == 0 {
		return SIPServer{u.Host, transport}, nil
	}
	return SIPServer{net.JoinHostPort(strings.Trim(u.Host, "[]"), strconv.Itoa(cmp.Or(u.Port, port))), transport}, nil
}

func baseURL(s string) (string, error) {
	u, err := url.Parse(s)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return "", errors.New("is not a plain URL with http or https")
	}
	u.Host = strings.ToLower(u.Host)
	return strings.TrimSuffix(u.String(), "/") + "/", nil
}

// origins reads origins (RFC 6454) as browsers send them: in lower case, without a
// path or a default port.
func origins(s string) (all []string, err error) {
	for _, origin := range words(strings.ToLower(s)) {
		origin = strings.TrimSuffix(origin, "/")
		if origin != "*" {
			u, err := url.Parse(strings.Replace(origin, "://*.", "://", 1))
			if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.String() != u.Scheme+"://"+u.Host || strings.Contains(u.Host, "*") {
				return nil, fmt.Errorf("has %q, which is not a scheme and a host", clip(origin))
			}
			origin = strings.TrimSuffix(origin, map[string]string{"http": ":80", "https": ":443"}[u.Scheme])
		}
		all = append(all, origin)
	}
	return all, nil
}

func turnURIs(s string) ([]string, error) {
	for _, uri := range words(s) {
		if scheme, host, _ := strings.Cut(uri, ":"); scheme != "turn" && scheme != "turns" || host == "" || host[0] == '/' {
			return nil, errors.New("is not a list of turn: and turns: URIs")
		}
	}
	return words(s), nil
}

func userName(forbidden string) func(string) (string, error) {
	return func(s string) (string, error) {
		if len(s) > 128 || strings.ContainsAny(s, forbidden+` "\`) || strings.ContainsFunc(s, unicode.IsControl) {
			return "", errors.New("is not a user name")
		}
		return s, nil
	}
}

func oneHost(s string) (string, error) {
	all, err := hosts(s)
	if err != nil || len(all) != 1 {
		return "", errors.New("is not a host name or an address")
	}
	return all[0], nil
}

func portRange(s string) (PortRange, error) {
	from, to, _ := strings.Cut(s, "-")
	low, errLow := number(1024, 65535)(strings.TrimSpace(from))
	high, errHigh := number(low+1, 65535)(strings.TrimSpace(to))
	if errLow != nil || errHigh != nil {
		return PortRange{}, errors.New("is not a range of two or more ports from 1024 to 65535")
	}
	return PortRange{uint16(low), uint16(high)}, nil
}

func codecs(s string) (all []string, err error) {
	known := offer.Codecs()
	for _, word := range words(s) {
		i := slices.IndexFunc(known, func(name string) bool { return strings.EqualFold(name, strings.ReplaceAll(word, ".", "")) })
		if i < 0 {
			return nil, fmt.Errorf("has the unknown codec %q", clip(word))
		}
		all = append(all, known[i])
	}
	if !slices.ContainsFunc(all, func(name string) bool { return name != "H264" && name != "VP8" }) {
		return nil, errors.New("has no audio codec")
	}
	return all, nil
}

// CheckFiles returns why a file that the keys name is not usable.
func (w *WebCall) CheckFiles() error {
	for _, f := range [][2]string{{"webcall.sip_ca", w.SIPCA}, {"webcall.smtp_ca", w.SMTP.CA}} {
		if f[1] == "" {
			continue
		}
		if _, err := webcall.ReadCA(f[0], f[1]); err != nil {
			return err
		}
	}
	return nil
}
