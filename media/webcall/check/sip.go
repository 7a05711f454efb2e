package check

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"bellwether/media/webcall/agents"
)

// Response is the end of a SIP request.
type Response struct {
	Status int // 0: there was none, and Reason says why if that is known
	Reason string
	Cause  int // of Q.850, in a Reason header
}

func (r Response) String() string { return fmt.Sprint(r.Status, " ", r.Reason) }

func (r Response) challenged() bool { return r.Status == 401 || r.Status == 407 }
func (r Response) busy() bool       { return r.Status == 486 || r.Status == 600 }
func (r Response) noCodec() bool    { return r.Status == 488 || r.Status == 606 || r.Status == 415 }

// The causes of Q.850 by which a PBX says that an extension has no phone.
const (
	noRoute          = 3
	subscriberAbsent = 20
)

const adviseAccount = "set webcall.user and webcall.password (--user, BELLWETHER_SIP_PASSWORD) as at the PBX; some also need webcall.auth_user or webcall.domain"

// account tries the server, and the proxy's credentials there.
func (c Check) account(ctx context.Context) (server, registration finding) {
	const what = "registration"
	if c.Server == "" {
		return skipped("server", "webcall.server is not set, so agents are called directly", ""), skipped(what, "there is no server", "")
	}
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	method := "REGISTER"
	if c.Phone.Registration() == "" {
		method = "OPTIONS"
	}
	r := c.Phone.Ask(ctx, method)
	if method == "REGISTER" && r.Status/100 == 2 && c.Phone.Registration() != "registered" {
		c.Phone.Register(ctx)
	}
	server = ok("server", c.Server+" responds")
	switch own := c.Phone.Registration(); {
	case r.Status == 0:
		return unreachable("server", c.Server, "webcall.server (--server)", r.Reason), skipped(what, "the server was not reached", "")
	case r.challenged() || own != "" && own != "registered" && (r.Status == 403 || r.Status == 404):
		return server, failed(what, fmt.Sprintf("the user or the password of %s is wrong (%v)", c.Account, r), adviseAccount)
	case own == "":
		return server, skipped(what, "webcall.register is off", "")
	case own == "registered" && r.Status < 300:
		return server, ok(what, c.Account+" is registered")
	case own == "registered":
		return server, warning(what, fmt.Sprintf("%s was registered, but a query of its bindings gets %v", c.Account, r), "repeat the check in a minute; some servers refuse all such queries")
	case r.Status < 300:
		return server, warning(what, fmt.Sprintf("the password is right, but %s is not registered: %s", c.Account, own),
			"allow the account more contacts (Asterisk: max_contacts, remove_existing), and repeat the check")
	}
	return server, failed(what, fmt.Sprintf("the server refuses to register %s (%v)", c.Account, r), "see the PBX's log; if it has no registrar, turn webcall.register off")
}

// unreachable explains why a request got no response. The user agent has an error only as text.
func unreachable(what, who, setting, cause string) finding {
	has := func(text string) bool { return strings.Contains(cause, text) }
	switch {
	case has("lookup ") || has("DNS") || has("has no address"):
		return failed(what, "DNS does not resolve "+who+": "+cause, "correct "+setting+", its DNS record, or this machine's name server")
	case has("unknown authority"):
		return failed(what, "the TLS certificate of "+who+" is not trusted", "name the PEM file of its issuer in webcall.sip_ca")
	case has("x509:"):
		return failed(what, "the TLS certificate of "+who+" is refused: "+cause[strings.Index(cause, "x509:"):], "give the PBX a current certificate for the name in "+setting)
	case has("tls:"):
		return failed(what, "TLS with "+who+" fails: "+cause, "name the TLS port, usually 5061, in "+setting)
	case cause == "":
		cause = "no response"
	}
	return failed(what, who+" is unreachable: "+cause, "start it, check host, port and transport of "+setting+", and let this machine through its firewall")
}

// refusal explains why a call to an extension failed.
func refusal(what, name string, r Response) finding {
	says := func(text string) string { return fmt.Sprintf("%s %s (%v)", name, text, r) }
	switch {
	case r.Status == 0:
		return unreachable(what, name, "its URI", r.Reason)
	case r.challenged():
		return failed(what, says("cannot be called: the proxy's user or password is wrong"), adviseAccount)
	case r.Status == 403:
		return failed(what, says("may not be called by the proxy"), "check the proxy's password, and let its account call this extension")
	case r.busy():
		return warning(what, says("is busy"), "end its call or its do-not-disturb, and repeat the check")
	case r.noCodec():
		return failed(what, says("has no codec in common with the proxy"), "allow PCMU or PCMA at the PBX and in webcall.codecs; encryption must be off or SDES")
	case r.Cause == noRoute || r.Cause == subscriberAbsent:
		return failed(what, says("has no registered phone"), "switch the phone on, and register it at the PBX")
	case r.Status == 480 || r.Status == 503 || r.Status == 408:
		return failed(what, says("has no registered phone that takes calls"), "register the phone at the PBX, and turn off do-not-disturb")
	case r.Status == 404 || r.Status == 410 || r.Status == 484 || r.Status == 604:
		return failed(what, says("is an unknown extension"), "correct the number, or add it to the dial plan of the proxy's account; Kamailio says the same of an unregistered phone")
	case r.Status == 603:
		return warning(what, says("declines the call"), "turn off do-not-disturb, and repeat the check")
	}
	return failed(what, says("refuses the call"), "see the PBX's log")
}

// presence subscribes to the agents of the groups that go by presence.
func (c Check) presence(ctx context.Context) []finding {
	const what = "presence"
	return each(c.agents(true), func(uri string) finding {
		ctx, cancel := context.WithTimeout(ctx, responseTimeout)
		defer cancel()
		switch presence, err := c.Phone.Presence(ctx, uri); {
		case err != nil:
			return warning(what, fmt.Sprintf("%s has no presence, so it always counts as available: %v", nameOf(uri), err),
				"give the extension a hint at the PBX and allow subscriptions, or turn off the group's --presence")
		case presence == agents.Unknown:
			return warning(what, "the presence of "+nameOf(uri)+" is not PIDF", "let the PBX send application/pidf+xml, or turn off the group's --presence")
		case presence == agents.Closed:
			return warning(what, nameOf(uri)+" is closed, so it gets no web calls", "register the phone and set it to available, or turn off the group's --presence")
		default:
			return ok(what, nameOf(uri)+" is "+string(presence))
		}
	})
}

// unusedPresence advises --presence for the groups of whose agents the server has it. Closed shows
// nothing: a server says that, too, of a phone that does not publish.
func (c Check) unusedPresence(ctx context.Context) (all []finding) {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	offered := func(uri string) bool {
		if slices.Contains(c.Own, uri) { // the cluster knows its own phones
			return false
		}
		presence, err := c.Phone.Presence(ctx, uri)
		return err == nil && (presence == agents.Open || presence == agents.Busy)
	}
	for _, g := range c.Groups {
		if c.Server != "" && !g.Presence && (c.Group == "" || c.Group == g.Name) && slices.Contains(each(g.Agents, offered), true) {
			all = append(all, warning("presence", "group "+g.Name+" does not use the PBX's presence, so it counts as available with all phones off",
				"give the group --presence, or turn on \"Use presence\" in 'bellwether tui'"))
		}
	}
	return all
}
