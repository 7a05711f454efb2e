package setup

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"strings"

	"bellwether/appliance/config"
	"bellwether/appliance/trust/joining"
	"bellwether/tui/wizard"
)

// mobile is the first answer of the founder of a mobile network's cluster.
const mobile = "mobile"

// Keys of its answers. hss and pcrf are also the roles of the peers.
const (
	mcc, mnc           = "mcc", "mnc"
	hss, hssIdentity   = "hss", "hss_identity"
	pcrf, pcrfIdentity = "pcrf", "pcrf_identity"
)

// espUnit lets the node send and receive ESP.
const espUnit = "bellwether-esp.socket"

// maxPeerText keeps the names and addresses of both peers within a token.
const maxPeerText = 150

// IsMobile reports whether this machine will serve the handsets of a mobile network.
func IsMobile(a wizard.Answers) bool { return len(mobilePeers(a)) > 0 && !isWitness(a) }

// StartsIPsec reports whether this machine is one of the first of a mobile network's cluster.
// Those switch IPsec on; a node that is added or replaced leaves the setting alone.
func StartsIPsec(a wizard.Answers) bool {
	t, _ := joining.ParseToken(a[token])
	return a[cluster] == mobile || len(t.Mobile) > 0 && len(t.Setting.Controllers) > 0 && t.Setting.Own == ""
}

// networkDomain is what follows ims. and epc. in a network's names (TS 23.003 §13.2, §19.2).
func networkDomain(a wizard.Answers) string {
	return fmt.Sprintf("mnc%03s.mcc%s.3gppnetwork.org", a[mnc], a[mcc])
}

func domainOf(a wizard.Answers) string {
	if a[cluster] == mobile {
		return "ims." + networkDomain(a)
	}
	return a[domain]
}

// networkQuestions ask for the domain, or for the mobile network from which it follows.
func networkQuestions(a wizard.Answers) []wizard.Question {
	if a[cluster] != mobile {
		return []wizard.Question{domainQuestion()}
	}
	return []wizard.Question{
		{Key: mcc, Title: "MCC", Check: digits(3, "an MCC; write three digits, such as 001"), Text: []string{
			"What is the mobile country code? It is the first three digits of your IMSIs: 001 in a test network, 999 in a private one."}},
		{Key: mnc, Title: "MNC", Check: digits(2, "an MNC; write two or three digits, such as 01"), Text: []string{
			"What is the mobile network code? It is the next two or three digits, as in plmn_id of Open5GS's mme.yaml."}},
		{Key: hss, Title: "HSS", Check: checkPeerAddress, Text: []string{"The SIP domain is " + domainOf(a) + ".", "",
			"At which address do all nodes reach the HSS? Add :PORT unless it is 3868."}},
		{Key: pcrf, Title: "PCRF", Text: []string{
			"At which address do all nodes reach the PCRF? Add :PORT unless it is 3868.",
			"Enter none if there is no PCRF, as in a 5G core. Calls then get no voice bearer.",
		}, Check: func(s string) error {
			if strings.EqualFold(s, none) {
				return nil
			}
			if peerAddress(s) == peerAddress(a[hss]) {
				return errors.New("the HSS has that address and port; give the PCRF another address, or another port")
			}
			return checkPeerAddress(s)
		}},
	}
}

func hasPCRF(a wizard.Answers) bool { return !strings.EqualFold(a[pcrf], none) }

func digits(fewest int, what string) func(string) error {
	return func(s string) error {
		if len(s) < fewest || len(s) > 3 || strings.Trim(s, "0123456789") != "" {
			return fmt.Errorf("%.20q is not %s", s, what)
		}
		return nil
	}
}

// Given is wizard.Given that also takes the Diameter identities of a mobile network. Nobody is
// asked for them: without one, a peer has the identity that it names.
func Given(s wizard.Script, given wizard.Answers) (wizard.Answers, error) {
	if !strings.EqualFold(given[cluster], mobile) {
		return wizard.Given(s, given)
	}
	asked := maps.Clone(given)
	delete(asked, hssIdentity)
	delete(asked, pcrfIdentity)
	a, err := wizard.Given(s, asked)
	if err != nil {
		return nil, err
	}
	for _, key := range []string{hssIdentity, pcrfIdentity} {
		switch host := strings.TrimSpace(given[key]); {
		case host == "":
		case config.CheckDomain(host) != nil || len(host) > maxPeerText:
			return nil, fmt.Errorf("%s: %.60q is not a Diameter identity; leave the key out", key, host)
		case strings.EqualFold(host, a[hssIdentity]):
			return nil, fmt.Errorf("%s: that is the identity of the HSS; leave the key out", key)
		default:
			a[key] = host
		}
	}
	return a, nil
}

// peerAddress returns an answer as HOST:PORT, or "" if it is no address.
func peerAddress(s string) string {
	if ip, err := netip.ParseAddr(s); err == nil && ip.Is6() {
		s = "[" + s + "]"
	}
	if all, err := config.DiameterAddresses(s); err == nil && len(all) == 1 && len(s) <= maxPeerText {
		return all[0]
	}
	return ""
}

func checkPeerAddress(s string) error {
	if peerAddress(s) == "" || strings.EqualFold(s, none) {
		return fmt.Errorf("%.60q is not an address; write one such as 192.0.2.8 or 192.0.2.8:3868", s)
	}
	return nil
}

// mobilePeers returns the Diameter peers, as answers or a token say.
func mobilePeers(a wizard.Answers) []joining.MobilePeer {
	if a[cluster] != mobile {
		t, _ := joining.ParseToken(a[token])
		return t.Mobile
	}
	peers := []joining.MobilePeer{{Host: a[hssIdentity], Role: hss, Connect: peerAddress(a[hss])}}
	if hasPCRF(a) {
		peers = append(peers, joining.MobilePeer{Host: a[pcrfIdentity], Role: pcrf, Connect: peerAddress(a[pcrf])})
	}
	return peers
}

// appendDiameter is also for a witness, which passes the peers on in its tokens.
func appendDiameter(b []byte, a wizard.Answers) []byte {
	for i, p := range mobilePeers(a) {
		if i == 0 {
			b = fmt.Appendf(b, "diameter:\n  host: %q\n  peers:\n", joining.MobileHost(nodeOf(a).Domain))
		}
		b = append(b, "    - {"...)
		if p.Host != "" {
			b = fmt.Appendf(b, "host: %q, ", p.Host)
		}
		b = fmt.Appendf(b, "role: %q, connect: %q}\n", p.Role, p.Connect)
	}
	return b
}

func mobileReview(a wizard.Answers) (lines []string) {
	if !IsMobile(a) {
		return nil
	}
	for _, p := range mobilePeers(a) {
		lines = append(lines, fmt.Sprintf("%s at %s", strings.ToUpper(p.Role), p.Connect))
	}
	return append(lines, "IPsec: "+espUnit+" gives the node raw sockets for ESP")
}
