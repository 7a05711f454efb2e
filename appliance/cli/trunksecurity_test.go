package cli

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func clientPair(t *testing.T, expires time.Time) (cert, key string) {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "office"}, NotAfter: expires}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	pkcs8, _ := x509.MarshalPKCS8PrivateKey(private)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})), string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: pkcs8}))
}

func TestATrunksClientCertificate(t *testing.T) {
	s, file := newDialShell(t), filepath.Join(t.TempDir(), "key.pem")
	cert, key := clientPair(t, time.Now().Add(time.Hour))
	expired, itsKey := clientPair(t, time.Unix(1, 0))
	if err := os.WriteFile(file, []byte(key), 0o600); err != nil {
		t.Fatal(err)
	}
	s.stdin = cert
	shown := []result{s.expect(OK, "trunk add b --server sips:b.test --client-cert - --client-key "+file, "new client certificate")}
	for input, want := range map[string]string{
		"": "is empty", key: "not a certificate", cert: "no private key", expired + key: "not that of the first certificate",
		cert + strings.ReplaceAll(key, "PRIVATE", "ENCRYPTED PRIVATE"): "passphrase", strings.Repeat(cert, 200): "more than 48 KiB",
	} {
		s.stdin = input
		shown = append(shown, s.expect(Failed, "trunk set b --client-cert -", want))
	}
	s.stdin = itsKey + expired
	s.expect(OK, "trunk set b --client-cert -", "expired on 1970")
	s.stdin = key + cert
	for _, r := range append(shown,
		s.expect(OK, "trunk set b --client-cert -"), s.expect(Failed, "trunk set b --client-key "+file, "no certificate"), s.expect(OK, "trunk set b --max-calls 3"),
		s.expect(OK, "trunk show b", "CN=office until"), s.expect(OK, "trunk list --json", `"client_cert_subject": "CN=office"`),
	) {
		if strings.Contains(r.out+r.err, strings.Split(key, "\n")[1]) {
			t.Errorf("the key is shown: %+v", r)
		}
	}
	s.expect(OK, "trunk set b --client-cert=")
	if r := s.expect(OK, "trunk show b"); strings.Contains(r.out, "office") {
		t.Errorf("the certificate stays: %s", r.out)
	}
}

func TestATrunkThatRequiresSRTP(t *testing.T) {
	s := newDialShell(t)
	s.expect(OK, "trunk add b --server b.test --require-srtp", "clear text")
	s.expect(OK, "trunk set b --transport tls")
	s.expect(OK, "trunk show b --json", `"srtp": true`, `"require_srtp": true`)
	s.expect(Usage, "trunk set b --srtp=false", "--require-srtp=false")
	s.expect(OK, "trunk set b --srtp=false --require-srtp=false")
	s.expect(OK, "trunk show b --json", `"srtp": false`)
}
