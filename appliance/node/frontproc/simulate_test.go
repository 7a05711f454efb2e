package frontproc

import (
	"context"
	"net"
	"net/http"
	"testing"
	"testing/synctest"

	"bellwether/controller/machine/virtual"
)

// simulate runs a test in virtual time, beside others. Only a test that needs the kernel's sockets
// or never waits runs without it.
func simulate(t *testing.T, test func(*testing.T)) {
	t.Parallel()
	synctest.Test(t, virtual.OnOneHost(test))
}

// step stands for t.Run, which a test in virtual time cannot call.
func step(t *testing.T, name string, f func(*testing.T)) {
	t.Helper()
	t.Log(name)
	f(t)
}

// httpGet is http.Get on the test's machine.
func httpGet(t *testing.T, url string) (*http.Response, error) {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		return virtual.MachineOf(t).Dial(ctx, net.Dialer{}, network, address)
	}
	return (&http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}).Get(url)
}
