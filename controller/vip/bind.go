package vip

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"syscall"
)

// ExplainBind explains why an address could not be bound, by the configuration's key
// that names it.
func ExplainBind(key string, err error) error {
	switch {
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("%w; this machine has no such address: write one of %s at %s", err, strings.Join(unicast(), ", "), key)
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("%w; stop the process that uses it ('ss -lnptu' shows it), or write another one at %s", err, key)
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("%w; ports below 1024 need CAP_NET_BIND_SERVICE: write a higher one at %s", err, key)
	}
	return err
}

// unicast are the unicast addresses of this machine.
func unicast() []string {
	var out []string
	all, err := net.InterfaceAddrs()
	if err != nil {
		return []string{"its addresses ('ip address' shows them)"}
	}
	for _, a := range all {
		if p, err := netip.ParsePrefix(a.String()); err == nil && !p.Addr().IsLinkLocalUnicast() {
			out = append(out, p.Addr().String())
		}
	}
	return out
}
