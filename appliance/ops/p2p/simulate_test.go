package p2p

import (
	"context"
	"net"
	"net/http"
	"testing"
	"testing/synctest"

	"bellwether/controller/machine"
	"bellwether/controller/machine/virtual"
)

// simulate runs a test in virtual time, beside others. Only a test that needs the relay or real sockets
// runs without it.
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

// machineOf returns the test's machine without its simulated disk: tests read and damage real files.
func machineOf(t *testing.T) machine.Machine {
	m := virtual.MachineOf(t)
	if m.Virtual != nil {
		m.Virtual = struct{ machine.Virtual }{m.Virtual}
	}
	return m
}
