package sipmsg

import (
	"net/netip"
	"strings"
)

// BehindNAT reports whether sent-by is an address other than the source of the
// request. The port of sent-by then leads nowhere, so responses go to the source
// port as if the Via had rport (RFC 3581).
func (v Via) BehindNAT(source netip.Addr) bool {
	host, err := netip.ParseAddr(strings.Trim(v.Host, "[]"))
	return err == nil && host.Unmap().WithZone("") != source.Unmap().WithZone("")
}
