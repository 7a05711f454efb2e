package pki

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"fmt"
	"time"

	"bellwether/controller/mesh"
)

// IssuePerson signs a certificate for somebody who works with the cluster from
// another machine, valid for a time, and gives it and
// its new key in PEM. No node takes it for a node's.
func IssuePerson(ca *CA, name string, validity time.Duration) (cert *x509.Certificate, certPEM, keyPEM []byte, err error) {
	if err := checkName("name", name); err != nil {
		return nil, nil, nil, fmt.Errorf("issue certificate: %w", err)
	}
	fail := func(err error) (*x509.Certificate, []byte, []byte, error) {
		return nil, nil, nil, fmt.Errorf("issue certificate for %s: %w", name, err)
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return fail(err)
	}
	template, err := template(name, mesh.PersonURI(ca.ID, name), validity)
	if err != nil {
		return fail(err)
	}
	template.KeyUsage = x509.KeyUsageDigitalSignature
	template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	der, err := x509.CreateCertificate(rand.Reader, template, ca.cert, key.Public(), ca.key)
	if err != nil {
		return fail(err)
	}
	if cert, err = x509.ParseCertificate(der); err != nil {
		return fail(err)
	}
	if keyPEM, err = encodeKey(key); err != nil {
		return fail(err)
	}
	return cert, encodeCert(der), keyPEM, nil
}
