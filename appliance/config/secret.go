package config

import (
	"fmt"
	"hash/maphash"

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

// maskSeed is random, so that a mask is of no use for guessing a password.
var maskSeed = maphash.MakeSeed()

// masked stands for a secret in a Change. Only masks of one process can be compared.
func masked(secret string) string {
	if secret == "" {
		return ""
	}
	return fmt.Sprintf("(%08x)", maphash.String(maskSeed, secret)>>32)
}
