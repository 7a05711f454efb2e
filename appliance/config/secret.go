package config

import (
	"crypto/sha256"
	"fmt"

	"go.yaml.in/yaml/v3"
)

// secret returns a reader of a scalar whose problems do not show the value.
func (r *reader) secret(path string, dst *string) func(*yaml.Node) {
	return func(n *yaml.Node) {
		if n.Kind != yaml.ScalarNode {
			r.problem(n.Line, path+" is not text", "write it in quotes")
		} else {
			*dst, _ = r.text(n, path, "write it in quotes")
		}
	}
}

// masked stands for a secret in a Change.
func masked(secret string) string {
	if secret == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(secret))
	return fmt.Sprintf("(%x)", sum[:2])
}
