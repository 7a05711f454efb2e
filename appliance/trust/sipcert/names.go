package sipcert

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"bellwether/media/webcall"
)

// hosts returns what the certificate is to be valid for, beside the name for SIP.
func (a *ACME) hosts() []string {
	all := a.further
	if all == nil {
		all = append(webcall.TLSHosts(a.cluster.State()), a.balancer...)
	}
	return slices.Compact(slices.Sorted(slices.Values(all)))
}

// names returns the names to order, that for SIP first.
func (a *ACME) names() []string {
	further := slices.DeleteFunc(a.hosts(), func(host string) bool { return host == a.name || net.ParseIP(host) != nil })
	return append([]string{a.name}, further...)
}

// Lacking returns the hosts that a certificate should be valid for, and is not.
func (a *ACME) Lacking(c *x509.Certificate) []string { return lacking(c, a.hosts()) }

func lacking(c *x509.Certificate, hosts []string) []string {
	return slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return c.VerifyHostname(host) == nil })
}

// renew orders a certificate for all names. If that fails, it orders one for the names that it
// can prove: the name of a node that is down must not let the certificate of all expire.
func (a *ACME) renew(ctx context.Context) error {
	all := a.names()
	failure := a.order(ctx, all)
	if failure == nil || len(all) == 1 {
		return failure
	}
	var proved, causes []string
	for _, name := range all {
		switch _, _, err := a.authorize(ctx, []string{name}); {
		case err == nil:
			proved = append(proved, name)
		case name == a.name:
			return err
		default:
			causes = append(causes, fmt.Sprintf("%s is left out: %v", name, err))
		}
	}
	if a.due(proved) {
		if err := a.order(ctx, proved); err != nil {
			return err
		}
	}
	if causes == nil {
		return nil
	}
	return errors.New(strings.Join(causes, "; "))
}
