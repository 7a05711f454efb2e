package check

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"bellwether/media/webcall/widget"
)

func TestTheCertificateIsJudgedAsByABrowser(t *testing.T) {
	now, key := time.Now(), ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	issue := func(name string, issuer *x509.Certificate, days int) *x509.Certificate {
		c := &x509.Certificate{
			Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}, NotBefore: now.AddDate(0, 0, days-90), NotAfter: now.AddDate(0, 0, days),
			IsCA: true, BasicConstraintsValid: true, IssuingCertificateURL: []string{"http://ca.test/"},
		}
		der, err := x509.CreateCertificate(rand.Reader, c, cmp.Or(issuer, c), key.Public(), key)
		if err == nil {
			c, err = x509.ParseCertificate(der)
		}
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	root, private, s := issue("root", nil, 60), issue("private", nil, 60), Site{roots: x509.NewCertPool()}
	s.roots.AddCert(root)
	ca := issue("ca", root, 60)
	for want, chain := range map[string][]*x509.Certificate{
		"ok .*valid until":               {issue("call.test", ca, 60), ca},
		"warning .*expires":              {issue("call.test", ca, 5), ca},
		"failed .*expired":               {issue("call.test", ca, -1), ca},
		"failed .*other names.*www.test": {issue("www.test", ca, 60), ca},
		"failed .*fullchain":             {issue("call.test", ca, 60)},
		"failed .*self-signed":           {issue("call.test", nil, 60)},
		"failed .*private.*not trusted":  {issue("call.test", private, 60), private},
	} {
		shows(t, []finding{s.certificate(&url.URL{Host: "call.test:8080"}, &tls.ConnectionState{PeerCertificates: chain}, now)}, want)
	}
}

// reverseProxy has a well or badly configured location under each first element of the path.
func reverseProxy(w http.ResponseWriter, r *http.Request) {
	switch location, file, _ := strings.Cut(r.URL.Path[1:], "/"); {
	case location == "moved":
		http.Redirect(w, r, "/good/"+file, http.StatusMovedPermanently)
	case location == "down":
		w.WriteHeader(http.StatusBadGateway)
	case location == "homepage":
		_, _ = w.Write([]byte("<html>"))
	case file == "widget.js":
		body, contentType, _ := widget.File(file)
		w.Header().Set("Content-Type", contentType)
		_, _ = w.Write(body)
	case location == "noupgrade":
		w.WriteHeader(http.StatusUpgradeRequired)
	default:
		w.Header().Set(ForwardedHeader, location)
		ws, _ := websocket.Accept(w, r, nil)
		kind, m, _ := ws.Read(r.Context())
		_ = ws.Write(r.Context(), kind, m)
		_ = ws.CloseNow()
	}
}

func TestTheURLIsVisited(t *testing.T) {
	plain, secure := httptest.NewServer(http.HandlerFunc(reverseProxy)), httptest.NewTLSServer(http.HandlerFunc(reverseProxy))
	defer plain.Close()
	defer secure.Close()
	dial := func(_ context.Context, network, address string) (net.Conn, error) {
		if server := map[string]*httptest.Server{"call.test:80": plain, "call.test:443": secure}[address]; server != nil {
			return net.Dial(network, server.Listener.Addr().String())
		}
		return nil, &net.DNSError{Err: "no such host"}
	}
	own := netip.MustParseAddrPort("10.0.0.1:8080")
	for base, want := range map[string]string{
		"https://call.test/good/":     "ok widget; failed certificate .*self-signed; ok websocket; warning origins no site",
		"http://call.test/noupgrade/": "ok widget; failed certificate .*plain HTTP; failed websocket .*426.*Upgrade",
		"http://call.test/down/":      "failed widget .*502.* to http://10.0.0.1:8080/; failed websocket .* to http://10.0.0.1:8080/",
		"https://call.test/absent/":   "warning websocket .*no X-Forwarded-For",
		"http://call.test/untrusted/": "warning websocket .*--trusted-proxy",
		"http://call.test/moved/":     "failed widget .*redirects",
		"http://call.test/homepage/":  "failed widget .*not the widget; failed websocket",
		"https://call.test:80/":       "failed widget the handshake",
		"https://typo.test/":          "failed widget DNS; skipped certificate; skipped websocket",
	} {
		shows(t, Site{URL: base, Address: own.Addr(), Media: own, dial: dial}.check(t.Context()), want)
	}
	trial := Site{URL: "https://call.test/absent/", TLS: true, Trial: true, dial: dial}
	shows(t, trial.check(t.Context()), `warning certificate .*built-in.*\nok websocket.*\nwarning origins`)
}

func TestAPrivateMediaAddressFailsBehindAPublicURL(t *testing.T) {
	private, public := netip.MustParseAddrPort("10.0.0.1:8080"), netip.MustParseAddrPort("203.0.113.1:8080")
	shows(t, []finding{Site{Media: private}.media(public.Addr())}, "failed media .*public_address")
	shows(t, []finding{Site{Media: private}.media(private.Addr())}, "warning media")
	shows(t, []finding{Site{Media: public}.media(public.Addr())}, "skipped media")
}
