package config

import "go.yaml.in/yaml/v3"

// Witness reports whether the node only votes: its file has `workers: []` and no sip.address.
func (c *Config) Witness() bool { return len(c.Workers) == 0 && !c.SIP.Address.IsValid() }

func withoutWorkers(root *yaml.Node) bool {
	list := valueAt(root, "workers")
	return list != nil && list.Kind == yaml.SequenceNode && len(list.Content) == 0
}
