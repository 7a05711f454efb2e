package config

import (
	"encoding/base64"
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"
)

// maxCertificateNames, in characters, lets the certificate fit into a setting of the cluster state.
const maxCertificateNames = 1000

// certificateNames reads the host names that http-01 can prove. An empty list is not nil.
func certificateNames(s string) ([]string, error) {
	all := []string{}
	for _, word := range words(s) {
		name, err := domain(word)
		if err != nil {
			return nil, fmt.Errorf("has %q, which %w", clip(word), err)
		}
		all = append(all, name)
	}
	if len(strings.Join(all, " ")) > maxCertificateNames {
		return nil, fmt.Errorf("has more than %d characters", maxCertificateNames)
	}
	return all, nil
}

// macKey reads a secret in base64 of either alphabet, with or without padding.
func (r *reader) macKey(path string, dst *[]byte) func(*yaml.Node) {
	return func(n *yaml.Node) {
		var text string
		r.secret(path, &text)(n)
		key, err := base64.RawURLEncoding.DecodeString(strings.NewReplacer("+", "-", "/", "_", "=", "").Replace(text))
		if *dst = key; err != nil {
			r.problem(n.Line, path+" is not base64", "write the HMAC key as the certificate authority gave it")
		}
	}
}
