package front

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"strings"
	"testing"

	"bellwether/controller/state"
)

func TestTheClientCertificateOfATrunk(t *testing.T) {
	provider, ca := selfSigned(t, x509.Certificate{DNSNames: []string{"provider.test"}})
	node, nodePEM := selfSigned(t, x509.Certificate{Subject: pkix.Name{CommonName: "node"}})
	own, ownPEM := selfSigned(t, x509.Certificate{Subject: pkix.Name{CommonName: "own"}})
	key, err := x509.MarshalPKCS8PrivateKey(own.PrivateKey)
	must(t, err)
	plain := state.Trunk{Server: "sip:provider.test;transport=tls", CA: ca}
	mutual := plain
	mutual.ClientCert, mutual.ClientKey = ownPEM, string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	for _, c := range []struct {
		name    string
		auth    tls.ClientAuthType
		trusted string
		trunk   state.Trunk
		want    string // what the server sees; "": no connection
	}{
		{"a server that needs none and refuses the node's gets none", tls.VerifyClientCertIfGiven, ownPEM, plain, "none"},
		{"a server that needs the node's gets it", tls.RequireAndVerifyClientCert, nodePEM, plain, "node"},
		{"so does one that asks for it only", tls.VerifyClientCertIfGiven, nodePEM, plain, "node"},
		{"so does one that names another CA", tls.RequireAnyClientCert, ownPEM, plain, "node"},
		{"the trunk's own comes first", tls.RequireAndVerifyClientCert, ownPEM + nodePEM, mutual, "own"},
		{"the log names what is missing", tls.RequireAndVerifyClientCert, ownPEM, plain, ""},
	} {
		for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
			t.Run(c.name+" by "+tls.VersionName(version), func(t *testing.T) {
				seen := make(chan string, 4)
				config := &tls.Config{Certificates: []tls.Certificate{provider}, ClientAuth: c.auth, ClientCAs: x509.NewCertPool(), MaxVersion: version}
				config.ClientCAs.AppendCertsFromPEM([]byte(c.trusted))
				config.VerifyConnection = func(cs tls.ConnectionState) error {
					name := "none"
					for _, certificate := range cs.PeerCertificates {
						name = certificate.Subject.CommonName
					}
					seen <- name
					return nil
				}
				f, server := newTrunkFront(t, Config{Certificate: func() *tls.Certificate { return &node }}), newTrunkFront(t, Config{TLS: config})
				flow := f.tlsFlowTo(server)
				f.putTrunk(t, c.trunk, flow.Remote)
				if f.sendOver(flow, probe); c.want == "" {
					if line := <-f.lines; !strings.Contains(line, "--client-cert") || <-f.gone != flow {
						t.Errorf("the log has %s", line)
					}
					return
				}
				f.sendOver(flow, probe)
				server.worker.next(t)
				server.worker.next(t)
				if got := <-seen; got != c.want || len(f.gone)+len(f.lines) > 0 {
					t.Errorf("the server saw %s; %d requests failed, and %d warnings were logged", got, len(f.gone), len(f.lines))
				}
			})
		}
	}
}
