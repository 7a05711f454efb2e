package config

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"math"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// maxRunDir leaves room for the names of sockets, whose path has at most 107 bytes.
const maxRunDir = 80

// isStandalone reports whether a file is only about web calls.
func isStandalone(root *yaml.Node) bool {
	return valueAt(root, "webcall") != nil && valueAt(root, "cluster") == nil && valueAt(root, "sip") == nil && valueAt(root, "workers") == nil
}

// standalone fills in what a file for web calls alone leaves out. The ports of the cluster and
// of the CSCFs go to a loopback address that follows from the data directory, so that they meet
// neither a PBX nor another such node, and do not depend on the machine's address.
func (r *reader) standalone(c *Config) {
	unset := func(key string) bool { return r.lines[key] == 0 }
	sum := sha256.Sum256([]byte(c.Node.DataDir))
	own := netip.AddrFrom4([4]byte{127, 1 + sum[0]%63, sum[1], 1 + sum[2]%254})
	c.Node.Name, c.Workers = cmp.Or(c.Node.Name, "n1"), []Worker{{ID: "w1", Kind: state.WebCall}}
	c.Cluster.Address = netip.AddrPortFrom(own, 17400)
	c.SIP.Domain, c.SIP.Address = "webcall.invalid", own
	c.SIP.PCSCF, c.SIP.ICSCF, c.SIP.SCSCF = 7160, 7260, 7360 // below the usual ranges for RTP
	if unset("metrics.listen") {
		c.Metrics.Listen = netip.AddrPortFrom(own, 19090)
	}
	if unset("node.run_dir") && c.Node.DataDir != defaults().Node.DataDir {
		if c.Node.RunDir = filepath.Join(c.Node.DataDir, "run"); len(c.Node.RunDir) > maxRunDir {
			r.problem(r.lines["node.data_dir"], fmt.Sprintf("the data directory's path has more than %d bytes, too many for a socket", maxRunDir-len("/run")),
				"choose a shorter one, or set node.run_dir")
		}
	}
	w := &c.WebCall
	if unset("webcall.balancer_port") {
		w.BalancerPort = 0
	}
	if unset("webcall.register") {
		w.Register = w.Server.HostPort != "" && w.Password != ""
	}
	if unset("webcall.tls") {
		w.TLS, w.TLSIfPublic = c.TLS.Certificate != "", c.TLS.Certificate == "" && w.URL == ""
	}
	if u, err := url.Parse(w.URL); err == nil && c.TLS.Certificate == ACME && c.TLS.ACMEName == "" {
		if c.TLS.ACMEName, err = domain(u.Hostname()); err != nil {
			r.problem(r.lines["tls.certificate"], "a certificate by ACME needs a public name", "write webcall.url, such as https://call.example.org/")
		}
	}
	c.ServeAt(w.Address)
}

// ServeAt gives a standalone node its address for web calls, unless that is the zero value.
// Browsers give a microphone only to pages over HTTPS or on loopback, so a page with neither a
// certificate nor a URL gets the built-in certificate.
func (c *Config) ServeAt(a netip.Addr) {
	if c.Located = a; c.WebCall.TLSIfPublic && a.IsValid() && !a.IsLoopback() {
		c.TLS.Certificate, c.WebCall.TLS = BuiltIn, true
	}
}

// StoppingFile exists while a standalone node ends its calls, and makes its proxy refuse new ones.
func (c *Config) StoppingFile() string { return filepath.Join(c.Node.RunDir, "stopping") }

// Agent completes an extension to an address at the proxy's SIP domain; in a cluster without a PBX,
// at the cluster's. Anything else is returned unchanged.
func (c *Config) Agent(agent string) string {
	w := &c.WebCall
	switch {
	case agent == "" || strings.ContainsAny(agent, "@:") || w.Server.HostPort == "" && c.Standalone:
		return agent
	case w.Server.HostPort == "":
		return agent + "@" + c.SIP.Domain
	}
	return agent + "@" + cmp.Or(w.Domain, w.Server.URI().Host)
}

// OverrideLine is Problem.Line for a value that Override has set.
const OverrideLine = math.MaxInt32

// Override reads a file for web calls, which may be empty, with other values for some keys of
// the form section.key. An empty value removes its key. The result's Text has the changes, and
// keeps the comments.
func Override(file string, text []byte, values map[string]string) (*Config, error) {
	root, err := Document(file, text)
	if err != nil {
		return nil, err
	}
	root = cmp.Or(root, &yaml.Node{Kind: yaml.MappingNode})
	sectionOf(root, "webcall")
	for _, path := range slices.Sorted(maps.Keys(values)) {
		section, key, _ := strings.Cut(path, ".")
		setKey(sectionOf(root, section), key, values[path])
	}
	if _, err := (&reader{file: file, lines: map[string]int{}}).checked(root); err != nil { // with the lines of the original
		return nil, err
	}
	return rewritten(file, root)
}

func overriding(value string) *yaml.Node {
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: value, Line: OverrideLine}
}

// sectionOf returns a section, which it adds if it is missing or empty.
func sectionOf(root *yaml.Node, name string) *yaml.Node {
	n := valueAt(root, name)
	if n == nil {
		n = &yaml.Node{Kind: yaml.MappingNode, Line: OverrideLine}
		root.Content = append(root.Content, overriding(name), n)
	} else if isNull(n) {
		n.Kind, n.Tag, n.Value = yaml.MappingNode, "", ""
	}
	return n
}

func setKey(section *yaml.Node, key, value string) {
	switch i := slices.Index(section.Content, valueAt(section, key)); {
	case i >= 0 && value == "":
		section.Content = slices.Delete(section.Content, i-1, i+1)
	case i >= 0:
		section.Content[i] = overriding(value)
	case value != "":
		section.Content = append(section.Content, overriding(key), overriding(value))
	}
}

// DataDirIn returns node.data_dir as a file has it, unchecked; "" if it has none.
func DataDirIn(text []byte) string {
	root, _ := Document("", text)
	return cmp.Or(valueAt(root, "node", "data_dir"), &yaml.Node{}).Value
}

// WebCallServer returns the host and port to which the proxy sends. If a node has found its own
// address, localhost stands for that: many a PBX does not listen on loopback.
func (c *Config) WebCallServer() string {
	s := c.WebCall.Server
	if u := s.URI(); strings.EqualFold(u.Host, "localhost") && !c.WebCall.Address.IsValid() && c.Located.IsGlobalUnicast() && s.Transport != sipmsg.TLS {
		return netip.AddrPortFrom(c.Located, uint16(cmp.Or(u.Port, 5060))).String()
	}
	return s.HostPort
}

// MovedTo returns a standalone node's configuration for another data directory; "" is the default.
func (c *Config) MovedTo(dir string) (*Config, error) {
	if dir = cmp.Or(dir, defaults().Node.DataDir); dir == c.Node.DataDir {
		return c, nil
	}
	keys := map[string]string{"node.data_dir": dir}
	if strings.HasPrefix(c.Node.RunDir, c.Node.DataDir+"/") {
		keys["node.run_dir"] = ""
	}
	if c.TLS.Certificate == filepath.Join(c.Node.DataDir, "sip.pem") && c.TLS.Key == filepath.Join(c.Node.DataDir, "sip.key") { // a backup has those
		keys["tls.certificate"], keys["tls.key"] = filepath.Join(dir, "sip.pem"), filepath.Join(dir, "sip.key")
	}
	return Override(c.File, []byte(c.Text), keys)
}
