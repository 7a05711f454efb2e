package config

import (
	"errors"
	"net/netip"
	"strings"

	"bellwether/cscf/sipmsg"

	"go.yaml.in/yaml/v3"
)

// Where the certificate for phones comes from, if not from a file.
const (
	BuiltIn = "built-in" // the node's own, of the cluster's certificate authority
	ACME    = "acme"     // RFC 8555
)

// TLS is SIP over TLS, at the port above SIP.PCSCF.
type TLS struct {
	Certificate string // BuiltIn, ACME, or a PEM file with the chain; "": there is no TLS
	Key         string // PEM file, with a file at Certificate

	ACMEDirectory string
	ACMEName      string         // "": the SIP domain
	ACMEListen    netip.AddrPort // for http-01
	ACMENames     []string       // further ones; nil: those to which web calls are redirected
	ACMEEABKeyID  string         // of an external account binding (RFC 8555 §7.3.4)
	ACMEEABKey    []byte

	Trunks  []netip.Prefix // who must show a certificate
	TrunkCA string         // PEM file of who may have signed it
}

func (r *reader) tls(n *yaml.Node, t *TLS) {
	file := directory(4000)
	r.mapping(n, "tls", fields{
		"certificate": parsed(r, "tls.certificate", &t.Certificate, "write built-in, acme, or a path such as /etc/bellwether/sip.pem", func(s string) (string, error) {
			if keyword, err := oneOf(BuiltIn, ACME)(s); err == nil {
				return keyword, nil
			}
			return file(s)
		}),
		"key":            parsed(r, "tls.key", &t.Key, "write a path such as /etc/bellwether/sip.key", file),
		"acme_directory": parsed(r, "tls.acme_directory", &t.ACMEDirectory, "write the URL that the certificate authority names", webhook),
		"acme_name":      parsed(r, "tls.acme_name", &t.ACMEName, "write a host name, such as sip.example.org", domain),
		"acme_names":     wordList(parsed(r, "tls.acme_names", &t.ACMENames, "write a list such as [n1.example.org, n2.example.org]", certificateNames)),
		"acme_eab_kid":   r.secret("tls.acme_eab_kid", &t.ACMEEABKeyID),
		"acme_eab_key":   r.macKey("tls.acme_eab_key", &t.ACMEEABKey),
		"acme_listen":    parsed(r, "tls.acme_listen", &t.ACMEListen, "write an address and a port, such as 0.0.0.0:80", listener),
		"trunks":         parsed(r, "tls.trunks", &t.Trunks, "write networks with spaces between them, such as 192.0.2.7/32 198.51.100.0/24", networks),
		"trunk_ca":       parsed(r, "tls.trunk_ca", &t.TrunkCA, "write a path such as /etc/bellwether/trunks.pem", file),
	})
	switch {
	case len(r.problems) > 0:
	case t.Certificate == "":
		r.problem(n.Line, "tls.certificate is missing", "write "+examples["tls"])
	case (t.Certificate != BuiltIn && t.Certificate != ACME) != (t.Key != ""):
		r.problem(n.Line, "tls.key requires a file at tls.certificate", "write both, or neither")
	case (t.Certificate == ACME) != (t.ACMEDirectory != ""):
		r.problem(n.Line, "tls.acme_directory requires tls.certificate: acme", "write both, or neither")
	case (t.ACMEEABKeyID != "") != (len(t.ACMEEABKey) > 0):
		r.problem(n.Line, "tls.acme_eab_key requires tls.acme_eab_kid", "write both, or neither")
	case (len(t.Trunks) > 0) != (t.TrunkCA != ""):
		r.problem(n.Line, "tls.trunk_ca requires tls.trunks", "write both, or neither")
	}
}

func networks(s string) (all []netip.Prefix, err error) {
	for field := range strings.FieldsSeq(strings.ReplaceAll(s, ",", " ")) {
		p, err := netip.ParsePrefix(field)
		if err != nil {
			return nil, errors.New("is not a list of networks")
		}
		all = append(all, p)
	}
	return all, nil
}

// Secured is the address of SIP over TLS at a service address; the zero value if there
// is none.
func (c *Config) Secured(service netip.Addr) netip.AddrPort {
	if c.TLS.Certificate == "" {
		return netip.AddrPort{}
	}
	return sipmsg.TLS.At(netip.AddrPortFrom(service, c.SIP.PCSCF))
}
