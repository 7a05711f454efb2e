package pki

import (
	"crypto/ecdsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"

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
