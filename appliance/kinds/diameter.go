package kinds

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"

	"bellwether/appliance/config"
	"bellwether/appliance/sys/smallfile"
	"bellwether/cscf/cx/gateway"
	"bellwether/cscf/diameter"
	"bellwether/cscf/hss"
	"bellwether/cscf/hss/aka"
	"bellwether/cscf/rx"
)

// newGateway returns the source of the process's HSSs. They share one clock of AKA
// sequence numbers, as those of one process must.
func newGateway(cfg *config.Config) *gateway.Gateway {
	d := cfg.Diameter
	g := gateway.Config{
		HSSRealm: d.HSSRealm, ServerName: d.ServerName,
		Embedded: hss.Config{Realm: cfg.SIP.Domain, Node: cfg.Node.Name, Clock: aka.NewClock()},
		Node: diameter.Config{
			Identity: diameter.Identity{Host: d.Host, Realm: d.Realm}, Peers: d.Peers, Watchdog: d.Watchdog, Member: cfg.Node.Name,
		},
	}
	if d.Certificate != "" {
		g.Node.TLS = func() (*tls.Config, error) { return diameterTLS(d) }
	}
	if d.Listen.IsValid() {
		g.Listen = func() (net.Listener, error) { return net.Listen("tcp", d.Listen.String()) }
	}
	return gateway.New(g)
}

// newRx returns the process's connection to the PCRF; nil if there is none.
func newRx(cfg *config.Config) *rx.Client {
	d := cfg.Diameter
	return rx.NewClient(cfg.Node.Name, diameter.Config{
		Host: d.Host, Realm: d.Realm, Peers: d.Peers, Watchdog: d.Watchdog,
		TLS: func() (*tls.Config, error) { return diameterTLS(d) },
	})
}

func diameterTLS(d config.Diameter) (*tls.Config, error) {
	own, err := smallfile.KeyPair(d.Certificate, d.Key)
	if err != nil {
		return nil, fmt.Errorf("read diameter.certificate and diameter.key: %w", err)
	}
	pem, err := smallfile.Read(d.CA)
	if err != nil {
		return nil, fmt.Errorf("read diameter.ca: %w", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("read diameter.ca: %s has no PEM certificate", d.CA)
	}
	return &tls.Config{Certificates: []tls.Certificate{own}, RootCAs: roots}, nil
}
