package diameter

import (
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"slices"
)

const (
	maxHandshakeSize = 16 << 10 // bytes of a CER or CEA
	relayApplication = 0xffffffff
)

// ApplicationAVP returns the Vendor-Specific-Application-Id of an application of 3GPP.
func ApplicationAVP(application uint32) AVP {
	return VendorSpecificApplicationID.Group(VendorID.Uint32(Vendor3GPP), AuthApplicationID.Uint32(application))
}

// capabilities is the content of our CER and CEA. It has no Origin-State-Id: the
// state of a cluster survives the process that holds the connection.
func (n *Node) capabilities(socket net.Conn) AVPs {
	return AVPs{
		HostIPAddress.Address(ipOf(socket.LocalAddr())), VendorID.Uint32(0), ProductName.Text("Bellwether"),
		SupportedVendorID.Uint32(Vendor3GPP), ApplicationAVP(n.cfg.Application),
	}
}

// supports reports whether capabilities include an application, or relaying.
func supports(capabilities AVPs, application uint32) bool {
	return slices.ContainsFunc(capabilities, func(a AVP) bool {
		switch a.Attribute {
		case AuthApplicationID, AcctApplicationID:
			return a.Uint32() == application || a.Uint32() == relayApplication
		case VendorSpecificApplicationID:
			return supports(a.Group(), application)
		}
		return false
	})
}

func ipOf(addr net.Addr) netip.Addr {
	at, _ := netip.ParseAddrPort(addr.String())
	return at.Addr().Unmap().WithZone("")
}

// tlsConfig is for both ends: each verifies the other (RFC 6733 §13.1).
func (n *Node) tlsConfig() (*tls.Config, error) {
	if n.cfg.TLS == nil {
		return nil, errors.New("TLS is not configured")
	}
	own, err := n.cfg.TLS()
	if err != nil {
		return nil, err
	}
	return &tls.Config{
		Certificates: own.Certificates, RootCAs: own.RootCAs, ClientCAs: own.RootCAs,
		ClientAuth: tls.RequireAndVerifyClientCert, MinVersion: tls.VersionTLS12, SessionTicketsDisabled: true,
	}, nil
}
