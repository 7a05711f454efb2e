package config

import (
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"

	"bellwether/media/webcall/header"
)

// webCallHeaders reads a mapping of names to templates, or text with a "Name: template" in each line.
func (r *reader) webCallHeaders(dst *[]header.Template) func(*yaml.Node) {
	const key, write = "webcall.headers", `write names with quoted values, such as {X-Page: "{page}"}`
	add := func(line int, name, value string) {
		switch t, err := header.Parse(name, value); {
		case err != nil:
			r.problem(line, fmt.Sprintf("%s: %q %v", key, clip(name), err), write)
		case len(*dst) == header.MaxHeaders:
			r.problem(line, fmt.Sprintf("%s has more than %d headers", key, header.MaxHeaders), "write fewer")
		default:
			*dst = append(*dst, t)
		}
	}
	return func(n *yaml.Node) {
		if *dst = nil; n.Kind != yaml.MappingNode {
			text, _ := r.text(n, key, write)
			for line := range strings.Lines(text) {
				name, value, _ := strings.Cut(line, ":")
				add(n.Line, strings.TrimSpace(name), value)
			}
			return
		}
		for i := 0; i+1 < len(n.Content); i += 2 {
			if value, ok := r.text(n.Content[i+1], key, write); ok {
				add(n.Content[i].Line, n.Content[i].Value, value)
			}
		}
	}
}
