package setup

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"bellwether/appliance/config"
	"bellwether/tui/wizard"
)

var answerKeys = []string{
	cluster, token, fingerprint, name, address, nodes, witness, domain, service, administrator, certificate, certificateFile, keyFile, publicAddress, tier,
	pbx, pbxUser, password, agents, presence, site, publicName, webPort, acmeDirectory, proxyAddress,
	mcc, mnc, hss, hssIdentity, pcrf, pcrfIdentity, offload,
}

// ParseAnswers reads a file of answers: YAML as [config.Document] accepts it, with a
// text for each key. The other nodes may also be a list, or a mapping from names to
// addresses. No error shows the token.
func ParseAnswers(text []byte) (wizard.Answers, error) {
	const file, help = "answers", "'bellwether setup --help' shows such files"
	root, err := config.WholeDocument(file, text)
	switch {
	case err != nil:
		return nil, err
	case root == nil:
		return nil, errors.New("the answers are empty; " + help)
	case root.Kind != yaml.MappingNode || len(root.Content) == 0:
		return nil, errors.New("the answers are not lines of KEY: VALUE; " + help)
	}
	a, lines := wizard.Answers{}, map[string]int{}
	for pair := range slices.Chunk(root.Content, 2) {
		key, line := pair[0].Value, pair[0].Line
		if err := checkKey(key); err != nil {
			return nil, err
		}
		if first, twice := lines[key]; twice {
			return nil, config.Problem{File: file, Line: line, What: fmt.Sprintf("%s is written twice, first on line %d", key, first), Write: "write it once"}
		}
		value, ok := scalar(pair[1])
		if key == nodes || (key == agents || key == site) && pair[1].Kind == yaml.SequenceNode && len(pair[1].Content) > 0 {
			value, ok = nodeList(pair[1])
		}
		if !ok {
			p := config.Problem{File: file, Line: line, What: key + " is a list or a mapping", Write: "write one value"}
			if key == nodes {
				p.What, p.Write = "an entry of nodes is not NAME=ADDRESS", "write nodes: n2=192.0.2.2 n3=192.0.2.3"
			}
			return nil, p
		}
		a[key], lines[key] = value, line
	}
	if a[token] != "" && a[cluster] == "" {
		return nil, errors.New("cluster: a token is given, and the default is a new cluster; write cluster: join, or cluster: join-ring")
	}
	if a[pbx] != "" && a[cluster] == "" {
		a[cluster] = webCalls
	}
	if a[mcc] != "" && a[cluster] == "" {
		a[cluster] = mobile
	}
	return a, nil
}

// checkKey refuses an unknown key, before the question that it was meant for is missed.
func checkKey(key string) error {
	if slices.Contains(answerKeys, key) {
		return nil
	}
	if near, ok := config.Nearest(strings.ToLower(key), answerKeys); ok {
		return fmt.Errorf("%.40q is not a known key; did you mean %s?", key, near)
	}
	return fmt.Errorf("%.20q is not a known key; remove it, or use one of %s", key, strings.Join(answerKeys, ", "))
}

// scalar returns the text of a node, "" for null, and false for a list or a mapping.
func scalar(n *yaml.Node) (string, bool) {
	if n = cmp.Or(n.Alias, n); n.Tag == "!!null" {
		return "", true
	}
	return n.Value, n.Kind == yaml.ScalarNode
}

// nodeList returns the other nodes in the form that the question takes.
func nodeList(n *yaml.Node) (string, bool) {
	if text, ok := scalar(n); ok {
		if strings.EqualFold(text, none) {
			text = none
		}
		return text, true
	}
	size := 1
	switch n.Kind {
	case yaml.MappingNode:
		size = 2
	case yaml.AliasNode:
		return "", false
	}
	var entries []string
	for entry := range slices.Chunk(n.Content, size) {
		var parts []string
		for _, part := range entry {
			if part.Kind != yaml.ScalarNode { // aliases could repeat a long text without bound
				return "", false
			}
			parts = append(parts, part.Value)
		}
		entries = append(entries, strings.Join(parts, "="))
	}
	return cmp.Or(strings.Join(entries, " "), none), true
}
