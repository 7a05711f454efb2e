package setup

import (
	"fmt"
	"net/netip"
	"strings"

	"bellwether/appliance/config"
	"bellwether/appliance/trust/joining"
	"bellwether/tui/wizard"
)

// node is a node and its cluster, as answers or a token say.
type node struct {
	name string
	joining.Setting
}

// invited is the node of a token. A token without a list of controllers leaves the address to the machine.
func invited(t joining.Token, address string) node {
	n := node{t.Node, t.Setting}
	if a, err := netip.ParseAddr(address); err == nil && len(n.Controllers) == 0 {
		n.Controllers = []joining.Member{{Name: n.name, Addr: netip.AddrPortFrom(a, clusterPort).String()}}
	}
	return n
}

// nodeOf reads answers that were checked.
func nodeOf(a wizard.Answers) node {
	if t, err := joining.ParseToken(a[token]); err == nil {
		return invited(t, a[address])
	}
	all, _ := founders(a, a[witness])
	if len(all) == 2 {
		all = all[:1] // the second node joins the running cluster, without a vote
	}
	return node{a[name], joining.Setting{Domain: domainOf(a), Controllers: all}}
}

func addrOf(m joining.Member) netip.AddrPort {
	a, _ := netip.ParseAddrPort(m.Addr) // no machine has the zero value
	return a
}

func (n node) own() netip.AddrPort {
	for _, m := range n.Controllers {
		if m.Name == n.name {
			return addrOf(m)
		}
	}
	return netip.AddrPort{}
}

// members reads a list of NAME=ADDRESS.
func members(list string) (all []joining.Member, err error) {
	seen := map[string]bool{}
	for field := range strings.FieldsSeq(strings.ReplaceAll(strings.TrimSuffix(list, " "+none), ",", " ")) {
		name, host, _ := strings.Cut(field, "=")
		a, err := netip.ParseAddr(host)
		if err != nil || !a.IsGlobalUnicast() {
			return nil, fmt.Errorf("%.60q is not a valid node; write its name and address, as n2=192.0.2.2", field)
		}
		if err := config.CheckName(name); err != nil {
			return nil, err
		}
		for _, own := range []string{name, a.String()} {
			if seen[own] {
				return nil, fmt.Errorf("%s appears twice, counting this node; give each node a unique name and address", own)
			}
			seen[own] = true
		}
		all = append(all, joining.Member{Name: name, Addr: netip.AddrPortFrom(a, clusterPort).String()})
	}
	if len(all) == 4 || len(all) > 5 {
		return nil, fmt.Errorf("a cluster cannot begin with %d nodes; name one, two or four others, or write none", len(all))
	}
	return all, nil
}

// Where a certificate that is imported goes: with the node's data, and so into its backups.
const importedCertificate, importedKey = "/var/lib/bellwether/sip.pem", "/var/lib/bellwether/sip.key"

const header = "# Written by bellwether setup. All keys: man bellwether.yaml\n"

// Config is the configuration file for answers.
func Config(a wizard.Answers) []byte {
	if IsWebCall(a) {
		return webCallConfig(a)
	}
	n := nodeOf(a)
	b := fmt.Appendf(nil, header+"node:\n  name: %q\ncluster:\n  address: %q\n", n.name, n.own())
	if len(n.Controllers) > 1 {
		b = append(b, "  controllers:\n"...)
		for _, m := range n.Controllers {
			b = fmt.Appendf(b, "    - {name: %q, address: %q}\n", m.Name, m.Addr)
		}
	}
	b = appendDiameter(b, a)
	if isWitness(a) {
		return fmt.Appendf(b, "sip:\n  domain: %q\nworkers: [] # and no sip.address: a witness\n", n.Domain)
	}
	b = fmt.Appendf(b, "sip:\n  domain: %q\n  address: %q\n", n.Domain, a[service])
	if IsMobile(a) {
		b = append(b, "  max_expires: 3600 # a handset that a restore has lost is back within this time\n"...)
	}
	return appendTLS(b, a)
}

func appendTLS(b []byte, a wizard.Answers) []byte {
	switch a[certificate] {
	case config.ACME:
		b = fmt.Appendf(b, "tls:\n  certificate: %s\n  acme_directory: %q\n", config.ACME, a[acmeDirectory])
	case config.BuiltIn:
		b = fmt.Appendf(b, "tls:\n  certificate: %s\n", config.BuiltIn)
	case imported:
		b = fmt.Appendf(b, "tls:\n  certificate: %s\n  key: %s\n", importedCertificate, importedKey)
	}
	return b
}
