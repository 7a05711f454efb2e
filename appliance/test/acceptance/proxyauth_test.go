//go:build integration || soak

package acceptance

import (
	"testing"

	"github.com/icholy/digest"

	"bellwether/cscf/sipmsg"
)

// proxyAuthorization returns the header line that answers the first challenge of a 407.
func proxyAuthorization(t testing.TB, resp *answer, method, uri, user string) string {
	t.Helper()
	v, _ := resp.Value(sipmsg.ProxyAuthenticate)
	challenge, err := digest.ParseChallenge(v)
	if err != nil {
		t.Fatalf("challenge %q: %v", v, err)
	}
	cred, err := digest.Digest(challenge, digest.Options{Method: method, URI: uri, Username: user + "@" + domain, Password: password, Count: 1})
	if err != nil {
		t.Fatal(err)
	}
	return "Proxy-Authorization: " + cred.String()
}
