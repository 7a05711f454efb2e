package check

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/netip"
	"net/url"
	"strings"
	"time"
)

// certificate judges a connection as a browser does, but by this machine's roots. c is nil without TLS.
func (s Site) certificate(u *url.URL, c *tls.ConnectionState, now time.Time) finding {
	const (
		what   = "certificate"
		obtain = "get one from a public CA: by ACME, as files, or at a reverse proxy"
		renew  = "renew it; with ACME, the log says why that has failed"
	)
	host := u.Hostname()
	if addr, _ := netip.ParseAddr(host); c == nil && (addr.IsLoopback() || host == "localhost") {
		return warning(what, "there is none, and plain HTTP serves only a browser on this machine", obtain)
	} else if c == nil {
		return failed(what, "there is none, and browsers allow no microphone over plain HTTP", obtain+", and write https in the URL")
	}
	leaf, chain := c.PeerCertificates[0], x509.NewCertPool()
	for _, issuer := range c.PeerCertificates[1:] {
		chain.AddCert(issuer)
	}
	_, err := leaf.Verify(x509.VerifyOptions{Roots: s.roots, Intermediates: chain, CurrentTime: now})
	switch its, end := "the certificate of "+host, leaf.NotAfter.Format(time.DateOnly); {
	case now.After(leaf.NotAfter):
		return failed(what, its+" expired on "+end, renew)
	case now.Before(leaf.NotBefore):
		return failed(what, its+" is not valid yet", "set this machine's clock")
	case err != nil && s.Trial:
		return warning(what, its+" is the built-in one: browsers warn of it, and no site can embed the widget", obtain)
	case err != nil && bytes.Equal(leaf.RawIssuer, leaf.RawSubject):
		return failed(what, its+" is self-signed, so browsers refuse it", obtain)
	case err != nil && len(c.PeerCertificates) == 1 && len(leaf.IssuingCertificateURL) > 0:
		return failed(what, fmt.Sprintf("%s comes without that of its issuer, %.80q", its, leaf.Issuer.CommonName), "use the file with the whole chain, such as fullchain.pem")
	case err != nil:
		return failed(what, fmt.Sprintf("%s, issued by %.80q, is not trusted: %v", its, leaf.Issuer.CommonName, err), obtain+"; if it is from one, serve the whole chain")
	case leaf.VerifyHostname(host) != nil:
		return failed(what, fmt.Sprintf("%s is for other names: [%.200s]", its, strings.Join(leaf.DNSNames, " ")), "get one for "+host+", or use one of its names in the URL")
	case leaf.NotAfter.Sub(now) < min(leaf.NotAfter.Sub(leaf.NotBefore)/6, 30*24*time.Hour):
		return warning(what, its+" expires on "+end, renew)
	default:
		return ok(what, its+" is valid until "+end)
	}
}
