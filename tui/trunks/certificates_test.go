package trunks

import (
	"crypto/x509"
	"encoding/pem"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
)

func TestTheSecurityOfATrunk(t *testing.T) {
	node, file := admintest.Serve(t, new(admintest.Source)), filepath.Join(t.TempDir(), "client.pem")
	web := httptest.NewTLSServer(nil) // for its certificate
	web.Close()
	key, _ := x509.MarshalPKCS8PrivateKey(web.TLS.Certificates[0].PrivateKey)
	pair := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	if err := os.WriteFile(file, pair, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := node.PutTrunk(t.Context(), api.TrunkChange{Replace: true, Settings: api.TrunkSettings{Name: "acme", Server: "sips:acme.test", RequireSRTP: true}}); err != nil {
		t.Fatal(err)
	}
	for _, step := range [][2]string{{file, "O=Acme Co"}, {"none", ""}} {
		submit(t, node, press("c"), text(step[0]))
		submit(t, node, press("e"))
		if got, err := node.Trunk(t.Context(), "acme"); err != nil || got.ClientCertSubject != step[1] || !got.RequireSRTP {
			t.Errorf("after %s: got %+v, %v", step[0], got, err)
		}
	}
}
