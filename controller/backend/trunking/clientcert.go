package trunking

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

// setClientCert applies a change of the client certificate, and returns its words for the audit log.
func setClientCert(t *state.Trunk, change api.TrunkChange) (text string, err error) {
	switch given := change.ClientCert; {
	case given != nil && *given != "":
		t.ClientCert, t.ClientKey, err = parseClientCert(*given, cmp.Or(change.ClientKey, *given))
		return ", new client certificate", err
	case change.ClientKey != "":
		return "", errors.New("the client key has no certificate; give both")
	case given != nil:
		t.ClientCert, t.ClientKey = "", ""
		return ", no client certificate", nil
	}
	return "", nil
}

// parseClientCert separates the chain from the key. No error repeats the input.
func parseClientCert(certText, keyText string) (chain, key string, _ error) {
	chain, key = pemBlocks(certText, "CERTIFICATE"), pemBlocks(keyText, "PRIVATE KEY")
	switch {
	case leafOf(chain) == nil:
		return "", "", errors.New("the client certificate is not a certificate in PEM; convert a DER or PKCS #12 file with openssl")
	case key == "":
		return "", "", errors.New("the client certificate has no private key; give the key too, in PEM")
	case strings.Contains(key, "BEGIN ENCRYPTED") || strings.Contains(key, "DEK-Info"):
		return "", "", errors.New("the client key is encrypted; remove its passphrase with openssl pkey")
	}
	if _, err := tls.X509KeyPair([]byte(chain), []byte(key)); err != nil {
		return "", "", errors.New("the client key is not that of the first certificate; give the pair, with any intermediates last")
	}
	return chain, key, nil
}

// pemBlocks returns the blocks whose type ends in kind.
func pemBlocks(text, kind string) string {
	var out []byte
	for block, rest := pem.Decode(bytes.TrimPrefix([]byte(text), []byte("\ufeff"))); block != nil; block, rest = pem.Decode(rest) {
		if strings.HasSuffix(block.Type, kind) {
			out = append(out, pem.EncodeToMemory(block)...)
		}
	}
	return string(out)
}

// leafOf returns nil if a chain does not begin with a certificate.
func leafOf(chain string) (leaf *x509.Certificate) {
	if block, _ := pem.Decode([]byte(chain)); block != nil {
		leaf, _ = x509.ParseCertificate(block.Bytes)
	}
	return leaf
}

func (a *Admin) clientCertWarnings(t *state.Trunk) (warnings []string) {
	leaf := leafOf(t.ClientCert)
	if leaf == nil {
		return nil
	}
	if transport := settings(t).Transport; transport != "" && transport != "tls" {
		warnings = append(warnings, "the client certificate is used only with the transport tls")
	}
	if time.Now().After(leaf.NotAfter) {
		warnings = append(warnings, "the client certificate expired on "+leaf.NotAfter.Format(time.DateOnly))
	}
	if usage := leaf.ExtKeyUsage; len(usage) > 0 && !slices.Contains(usage, x509.ExtKeyUsageClientAuth) && !slices.Contains(usage, x509.ExtKeyUsageAny) {
		warnings = append(warnings, "the client certificate lacks the usage clientAuth, so the server may refuse it")
	}
	for _, other := range a.State.Trunks() {
		if other.ClientCert != t.ClientCert && cmp.Or(other.Proxy, other.Server) == cmp.Or(t.Proxy, t.Server) {
			warnings = append(warnings, fmt.Sprintf("trunk %s shares the connection to this server, which has only one client certificate", other.Name))
		}
	}
	return warnings
}
