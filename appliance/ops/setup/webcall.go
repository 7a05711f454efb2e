package setup

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"bellwether/appliance/config"
	"bellwether/appliance/ops/webproxy"
	"bellwether/appliance/sys/smallfile"
	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/tui/wizard"
)

// Keys of the answers for web calls.
const (
	pbx, pbxUser, password, agents = "pbx", "user", "password", "agents"
	site, publicName, webPort      = "site", "public_name", "port"
	acmeDirectory, proxyAddress    = "acme_directory", "proxy_address"
	presence                       = "presence"
)

// Answers that have a meaning.
const webCalls, reverseProxy, automatic, local = "webcall", "proxy", "auto", "local"

const (
	letsEncrypt = "https://acme-v02.api.letsencrypt.org/directory"
	// rtpPorts lie above the defaults of Asterisk, FreeSWITCH and rtpengine, and above the
	// kernel's ephemeral ports.
	rtpPorts = "61000-64999"
)

// IsWebCall reports whether answers make the machine take web calls for a PBX.
func IsWebCall(a wizard.Answers) bool { return a[cluster] == webCalls }

// AgentGroup returns the group that such answers name.
func AgentGroup(a wizard.Answers) api.AgentGroup {
	g := api.NewAgentGroup(webproxy.DefaultGroup, list(a[agents])...)
	g.Presence = a[presence] == "yes"
	return g
}

func list(s string) []string { return strings.Fields(strings.ReplaceAll(s, ",", " ")) }

func (m *Machine) webCallQuestions(a wizard.Answers) []wizard.Question {
	own := m.addressQuestion("At which address of this machine do visitors and the PBX reach it?")
	own.Default = automatic
	own.Choices = slices.Insert(own.Choices, 0, wizard.Choice{Value: automatic, Means: "the one that leads to the PBX, also after it has changed"})
	return slices.Concat([]wizard.Question{
		{Key: pbx, Title: "PBX", Check: valueOf("webcall.server"), Text: []string{
			"Which host is the PBX? Enter localhost if it is this machine. Port and transport are optional, as in", "  pbx.example.org:5061;transport=tls"}},
		{Key: pbxUser, Title: "Account", Check: valueOf("webcall.user"), Text: []string{
			"Create an extension for web calls at the PBX, as for a new phone. What is its user name?"}},
		{Key: password, Title: "Password", Secret: true, Check: valueOf("webcall.password"), Text: []string{
			"What is its password? Enter none if the PBX trusts this machine's address."}},
		{Key: agents, Title: "Agents", Check: checkAgents, Text: []string{"Which extensions take the calls? A ring group or a queue is one, too.", "  1001 1002"}},
		{Key: presence, Title: "Presence", Default: "yes", Text: []string{
			"Should the button follow the phones, as a busy lamp does? An extension for which the PBX has no presence counts as available."},
			Choices: []wizard.Choice{
				{Value: "yes", Means: "offer to leave a message while all phones are off"},
				{Value: "no", Means: "always call, as for extensions that forward to a mobile"},
			}},
		{Key: site, Title: "Site", Check: func(s string) error { return valueOf("webcall.origins")(strings.Join(origins(s), " ")) }, Text: []string{
			"Which sites will show the button? Name each as browsers show it, as in", "  www.example.org example.org"}},
		{Key: publicName, Title: "Public name", Check: checkPublicName, Text: []string{
			"By which name do visitors' browsers reach this machine, such as call.example.org? It needs a record in the public DNS."}},
	}, m.httpsQuestions(a), []wizard.Question{m.portQuestion(a), own, publicAddressQuestion(), administratorQuestion()})
}

// valueOf checks an answer as the value of a key of the configuration.
func valueOf(key string) func(string) error {
	return func(s string) error {
		_, err := config.Override("", nil, map[string]string{key: s})
		if p, ok := errors.AsType[config.Problems](err); ok {
			return fmt.Errorf("%s; %s", strings.TrimPrefix(p[0].What, key+" "), p[0].Write)
		}
		return err
	}
}

var extension = regexp.MustCompile(`^[\w.+*#-]{1,64}(@[A-Za-z0-9.-]+)?$`)

func checkAgents(s string) error {
	g := api.NewAgentGroup(webproxy.DefaultGroup)
	for _, agent := range list(s) {
		if strings.Contains(agent, "@") {
			agent = strings.TrimPrefix(agent, "sip:")
		}
		if !extension.MatchString(agent) {
			return fmt.Errorf("%.40q is not an extension; write some such as 1001 1002", agent)
		}
		g.Agents = append(g.Agents, "sip:"+agent)
	}
	if _, err := state.AgentGroup(g).Put(); err != nil {
		return fmt.Errorf("%w; write extensions such as 1001 1002", err)
	}
	return nil
}

// origins reads sites as people copy them: without a scheme, or with the path of a page.
func origins(sites string) []string {
	all := list(sites)
	for i, s := range all {
		if !strings.Contains(s, "://") && s != "*" {
			s = "https://" + s
		}
		if u, err := url.Parse(s); err == nil && u.Host != "" {
			all[i] = u.Scheme + "://" + u.Host
		}
	}
	return all
}

func hostName(s string) string {
	return strings.TrimRight(strings.TrimPrefix(strings.ToLower(s), "https://"), "./")
}

func checkPublicName(s string) error {
	if config.CheckDomain(hostName(s)) != nil {
		return fmt.Errorf("%+.60q is not a host name; write one such as call.example.org", s)
	}
	return nil
}

func (m *Machine) httpsQuestions(a wizard.Answers) []wizard.Question {
	all := []wizard.Question{{
		Key: certificate, Title: "HTTPS", Default: config.ACME, Text: []string{"Browsers allow the microphone only over HTTPS. Where does the certificate come from?"},
		Choices: []wizard.Choice{
			{Value: config.ACME, Means: "ordered and renewed automatically; needs port 80"},
			{Value: imported, Means: "your own, from two PEM files"},
			{Value: reverseProxy, Means: "a reverse proxy, such as nginx, has it"},
		},
		Check: func(s string) error {
			if s == config.ACME && m.PortInUse(80) {
				return errors.New("ACME needs port 80, which is in use; choose proxy to go through that web server, or import")
			}
			return nil
		},
	}}
	if m.PortInUse(80) {
		all[0].Default = reverseProxy
	}
	switch a[certificate] {
	case config.ACME:
		return append(all, wizard.Question{Key: acmeDirectory, Title: "Authority", Default: letsEncrypt, Check: checkDirectory, Text: []string{
			"Which ACME directory issues it? The default is Let's Encrypt. By going on you accept that authority's terms of service."}})
	case reverseProxy:
		return append(all, wizard.Question{Key: proxyAddress, Title: "Reverse proxy", Default: local, Check: checkProxyAddress, Text: []string{
			"From which address does the reverse proxy connect? Enter local if it runs on this machine."}})
	case imported:
		all = append(all, importQuestions(a)...)
		usable := all[2].Check
		all[2].Check = func(key string) error {
			if c, err := smallfile.KeyPair(a[certificateFile], key); err == nil && c.Leaf.VerifyHostname(hostName(a[publicName])) != nil {
				return fmt.Errorf("the certificate is not for %s; name one that is, or another public name", hostName(a[publicName]))
			}
			return usable(key)
		}
	}
	return all
}

func checkDirectory(s string) error {
	if u, err := url.Parse(s); err != nil || u.Scheme != "https" || u.Host == "" {
		return fmt.Errorf("%.60q is not a URL with https; write the one that the authority names", s)
	}
	return nil
}

func checkProxyAddress(s string) error {
	if _, err := netip.ParseAddr(s); err != nil && !strings.EqualFold(s, local) {
		return fmt.Errorf("%.50q is not an IP address; write one, or local", s)
	}
	return nil
}

func (m *Machine) portQuestion(a wizard.Answers) wizard.Question {
	q := wizard.Question{Key: webPort, Title: "Port", Text: []string{"Which port, TCP and UDP, serves the button and the visitors' audio?"}, Check: func(s string) error {
		if port, err := strconv.ParseUint(s, 10, 16); err == nil && (m.PortInUse(uint16(port)) || port == 80) {
			return fmt.Errorf("port %d is in use, or needed for HTTP; choose another", port)
		}
		return valueOf("webcall.port")(s)
	}}
	usual := []uint16{443, 8443, 8444}
	if a[certificate] == reverseProxy {
		usual = []uint16{8080, 8081, 8082}
	}
	if free := slices.DeleteFunc(usual, m.PortInUse); len(free) > 0 {
		q.Default = fmt.Sprint(free[0])
	}
	return q
}

func publicURL(a wizard.Answers) string {
	if a[certificate] == reverseProxy || a[webPort] == "443" {
		return "https://" + hostName(a[publicName]) + "/"
	}
	return "https://" + hostName(a[publicName]) + ":" + a[webPort] + "/"
}

func webCallConfig(a wizard.Answers) []byte {
	b := fmt.Appendf(nil, header+"webcall:\n  server: %q\n  user: %q\n", a[pbx], a[pbxUser])
	for _, optional := range [][2]string{{password, none}, {address, automatic}, {publicAddress, none}} {
		if key, unset := optional[0], optional[1]; !strings.EqualFold(a[key], unset) {
			b = fmt.Appendf(b, "  %s: %q\n", key, a[key])
		}
	}
	b = fmt.Appendf(b, "  url: %q\n  port: %s\n  rtp_ports: %s\n  origins:\n", publicURL(a), a[webPort], rtpPorts)
	for _, origin := range origins(a[site]) {
		b = fmt.Appendf(b, "    - %q\n", origin)
	}
	if proxy, err := netip.ParseAddr(a[proxyAddress]); err == nil {
		b = fmt.Appendf(b, "  trusted_proxies: [%q]\n", netip.PrefixFrom(proxy, proxy.BitLen()))
	}
	return appendTLS(b, a)
}

func webCallReview(a wizard.Answers) []string {
	return []string{
		fmt.Sprintf("Visitors of %s reach %s, certificate %s.", strings.Join(origins(a[site]), " "), publicURL(a), a[certificate]),
		fmt.Sprintf("The account %s at %s calls %s; presence: %s.", a[pbxUser], a[pbx], strings.Join(list(a[agents]), " "), a[presence]), "",
	}
}
