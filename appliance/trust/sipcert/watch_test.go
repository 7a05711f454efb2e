package sipcert

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net/netip"
	"slices"
	"testing"
	"time"

	"bellwether/appliance/config"
	"bellwether/controller/state"
)

// selfSigned returns a certificate of a year that has some days left.
func selfSigned(days int, usage ...x509.ExtKeyUsage) (tls.Certificate, []byte) {
	key, end := ed25519.NewKeyFromSeed([]byte(rand.Text()+"123456")), time.Now().AddDate(0, 0, days)
	template := &x509.Certificate{NotBefore: end.AddDate(-1, 0, 0), NotAfter: end, ExtKeyUsage: usage}
	der := must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

func TestATrunkMayShowAServersCertificate(t *testing.T) {
	own := issue(t)
	for usage, want := range map[x509.ExtKeyUsage]bool{x509.ExtKeyUsageServerAuth: true, x509.ExtKeyUsageClientAuth: true, x509.ExtKeyUsageEmailProtection: false} {
		trunk, ca := selfSigned(100, usage)
		k := New(&config.Config{TLS: config.TLS{
			Certificate: own.certificate, Key: own.key, TrunkCA: file(t, ca), Trunks: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")},
		}}, nil)
		if got := shakes(k, "127.0.0.1", own, trunk); got != want {
			t.Errorf("with the usage %v the trunk is admitted: %v", usage, got)
		}
	}
}

func TestTheEndOfEachCertificateRaisesAnAlarm(t *testing.T) {
	_, fresh := selfSigned(100)
	_, ending := selfSigned(10)
	_, expired := selfSigned(-1)
	cfg := &config.Config{}
	cfg.Node.Name, cfg.TLS.TrunkCA = "n1", file(t, ending)
	cfg.Diameter.Certificate, cfg.Diameter.CA = file(t, slices.Concat(expired, fresh)), file(t, slices.Concat(expired, fresh))
	var got []string
	for _, a := range Alarms("n1", time.Now(), slices.Concat(OfFiles(cfg), OfTrunk(&state.Trunk{Name: "plain"}),
		OfTrunk(&state.Trunk{Name: "acme", ClientCert: string(ending), CA: string(fresh)}), OfTrunk(&state.Trunk{Name: "old", CA: string(expired)}))...) {
		got = append(got, a.Code)
	}
	const code = "tls_certificate_ending:"
	if want := []string{code + "n1/tls.trunk_ca", code + "n1/diameter.certificate", code + "acme/client-cert", code + "old/ca"}; !slices.Equal(got, want) {
		t.Errorf("alarms %q, want %q", got, want)
	}
}
