package pki

import (
	"crypto/ecdsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"bellwether/appliance/sys/durable"
)

// StoredRequest is NewRequest with the key in a file. A missing or damaged file gets a new key.
func StoredRequest(node, path string) (*Request, error) {
	text, _ := readSmall(path) // if the path is unusable, writing says why
	if key, err := decodeKey(text); err == nil {
		return requestFor(node, key)
	}
	r, err := NewRequest(node)
	if err != nil {
		return nil, err
	}
	if err := durable.WriteFile(path, r.key, 0o600); err != nil {
		return nil, fmt.Errorf("save the node's key: %w", err)
	}
	return r, nil
}

// KeyID verifies a certificate request, and returns the SHA-256 of its public key in hex.
func KeyID(request []byte) (string, error) {
	key, err := requestedKey(request)
	if err != nil {
		return "", err
	}
	der, err := x509.MarshalPKIXPublicKey(key)
	return fmt.Sprintf("%x", sha256.Sum256(der)), err
}

func decodeKey(text []byte) (*ecdsa.PrivateKey, error) {
	if block, _ := pem.Decode(text); block != nil {
		parsed, _ := x509.ParsePKCS8PrivateKey(block.Bytes)
		if key, ok := parsed.(*ecdsa.PrivateKey); ok {
			return key, nil
		}
	}
	return nil, errors.New("not an ECDSA key in PEM")
}

// Export returns the CA's key in PEM, and the lifetime of the certificates that it issues.
func (ca *CA) Export() (keyPEM []byte, lifetime time.Duration, err error) {
	keyPEM, err = encodeKey(ca.key)
	return keyPEM, ca.lifetime, err
}

// ImportCA saves an exported CA in dir, if its key belongs to the CA certificate in nodeDir.
// The key is written last, so an interrupted import leaves a directory without a key.
func ImportCA(dir, nodeDir string, keyPEM []byte, lifetime time.Duration) error {
	cert, err := LoadCACert(nodeDir)
	if err != nil {
		return err
	}
	if key, err := decodeKey(keyPEM); err != nil || !key.PublicKey.Equal(cert.PublicKey) {
		return fmt.Errorf("the key does not belong to %s", filepath.Join(nodeDir, CAFile))
	}
	files := []file{{CAFile, encodeCert(cert.Raw), 0o644}}
	if lifetime > 0 && lifetime != nodeValidity {
		files = append(files, file{LifetimeFile, []byte(lifetime.String()), 0o600})
	}
	return writeNew(dir, append(files, file{CAKeyFile, keyPEM, 0o600})...)
}
