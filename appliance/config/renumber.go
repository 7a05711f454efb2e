package config

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"go.yaml.in/yaml/v3"
)

// Addresses are new addresses for a configuration. What is left out stays.
type Addresses struct {
	Cluster           map[string]netip.AddrPort // by node name
	Service, Service6 netip.Addr
}

// ParseClusterAddress reads an IP address, with a port or else with the given one.
func ParseClusterAddress(s string, port uint16) (netip.AddrPort, error) {
	if a, err := netip.ParseAddr(s); err == nil {
		s = netip.AddrPortFrom(a, port).String()
	}
	return endpoint(s)
}

// ParseServiceAddress reads a value of sip.address.
func ParseServiceAddress(s string) (netip.Addr, error) { return serviceAddress(s) }

// Renumbered returns the configuration with other addresses, also in its Text, which keeps the
// comments at its keys. A listener at the old cluster address moves with it. No file is written.
// c must come from Load or ParseKeeping.
func (c *Config) Renumbered(to Addresses) (*Config, error) {
	root, err := Document(c.File, []byte(c.Text))
	if err != nil {
		return nil, err
	}
	changed := false
	set := func(n *yaml.Node, to fmt.Stringer) {
		if n != nil && n.Value != to.String() {
			n.Kind, n.Tag, n.Value, n.Style, changed = yaml.ScalarNode, "!!str", to.String(), yaml.DoubleQuotedStyle, true
		}
	}
	for key, a := range map[string]netip.Addr{"address": to.Service, "address6": to.Service6} {
		if n := valueAt(root, "sip", key); a.IsValid() && n == nil {
			return nil, fmt.Errorf("node %s has no sip.%s to change; give it no such service address", c.Node.Name, key)
		} else if a.IsValid() {
			set(n, a)
		}
	}
	if list := valueAt(root, "cluster", "controllers"); list != nil {
		for i, item := range list.Content {
			if a, ok := to.Cluster[c.Cluster.Controllers[i].Name]; ok {
				set(valueAt(item, "address"), a)
			}
		}
	}
	old, own := c.Cluster.Address.Addr(), cmp.Or(to.Cluster[c.Node.Name], c.Cluster.Address)
	set(valueAt(root, "cluster", "address"), own)
	for _, path := range [][]string{{"metrics", "listen"}, {"console", "listen"}, {"diameter", "listen"}, {"tls", "acme_listen"}, {"webcall", "address"}, {"voicemail", "address"}, {"pn", "address"}} {
		n := valueAt(root, path...)
		if n == nil || old.IsLoopback() && !own.Addr().IsLoopback() { // what was private stays so
			continue
		}
		if at, _ := netip.ParseAddrPort(n.Value); at.Addr() == old {
			set(n, netip.AddrPortFrom(own.Addr(), at.Port()))
		} else if a, _ := netip.ParseAddr(n.Value); a == old {
			set(n, own.Addr())
		}
	}
	if !changed {
		return c, nil
	}
	return rewritten(c.File, root)
}

// rewritten returns the configuration of a document that was changed.
func rewritten(file string, root *yaml.Node) (*Config, error) {
	var text bytes.Buffer
	enc := yaml.NewEncoder(&text)
	enc.SetIndent(2)
	if err := errors.Join(enc.Encode(root), enc.Close()); err != nil {
		return nil, fmt.Errorf("write the configuration: %w", err)
	}
	return ParseKeeping(file, text.Bytes())
}

// ParseKeeping is Parse, and keeps the text in the result, as Load does.
func ParseKeeping(file string, text []byte) (*Config, error) {
	c, err := Parse(file, text)
	if err == nil {
		c.Text = string(text)
	}
	return c, err
}

// valueAt follows keys through mappings; nil if one is missing.
func valueAt(n *yaml.Node, path ...string) *yaml.Node {
	if len(path) == 0 || n == nil {
		return n
	}
	if n.Kind == yaml.MappingNode {
		for pair := range slices.Chunk(n.Content, 2) {
			if pair[0].Value == path[0] {
				return valueAt(pair[1], path[1:]...)
			}
		}
	}
	return nil
}
