package document

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// MaxPresence is the size in bytes of a published document, and of its fragments.
const MaxPresence = 4 << 10

const maxDepth = 16

// ErrTooLarge means that a document exceeds MaxPresence.
var ErrTooLarge = errors.New("document is too large")

// node is an element, or character data if it has no name. Names hold prefixes, not
// namespaces: some phones search a document for "<rpid:busy/>".
type node struct {
	xml.StartElement
	text     string
	children []*node
}

// namespaces maps prefixes to namespaces; "" is the default one.
type namespaces map[string]string

// ParsePIDF reads a published document. It omits comments, and tuples whose basic status is
// neither open nor closed. A document type declaration is an error.
func ParsePIDF(body []byte) (Presence, error) {
	if len(body) > MaxPresence {
		return Presence{}, ErrTooLarge
	}
	root, err := parseRoot(body)
	if err != nil {
		return Presence{}, fmt.Errorf("parse PIDF: %w", err)
	}
	scope := root.scope(namespaces{"": ""})
	if root.Name.Local != "presence" || scope[root.Name.Space] != pidfNamespace {
		return Presence{}, errors.New("parse PIDF: the root is no presence element")
	}
	var p Presence
	size := 0
	for _, n := range root.children {
		if n.Name.Local == "" {
			continue
		}
		var b strings.Builder
		if err := n.write(&b, scope, namespaces{"": pidfNamespace}); err != nil {
			return Presence{}, fmt.Errorf("parse PIDF: %w", err)
		}
		if size += b.Len(); size > MaxPresence {
			return Presence{}, ErrTooLarge
		}
		if n.Name.Local != "tuple" {
			p.Rest += b.String()
		} else if basic := n.child("status").child("basic").child("").text; slices.Contains(basicValues, strings.TrimSpace(basic)) {
			p.Tuples = append(p.Tuples, Tuple{ID: n.id(), XML: b.String()})
		}
	}
	return p, nil
}

var basicValues = []string{"open", "closed"}

// parseRoot returns the root element.
func parseRoot(body []byte) (*node, error) {
	d := xml.NewDecoder(bytes.NewReader(body))
	d.CharsetReader = latin1
	open := []*node{{}}
	for {
		token, err := d.RawToken()
		if err != nil {
			return nil, err
		}
		parent := open[len(open)-1]
		switch t := token.(type) {
		case xml.StartElement:
			if len(open) > maxDepth {
				return nil, errors.New("elements are nested too deeply")
			}
			n := &node{StartElement: t.Copy()}
			parent.children, open = append(parent.children, n), append(open, n)
		case xml.EndElement:
			if t.Name != parent.Name {
				return nil, errors.New("an end tag does not match")
			}
			if open = open[:len(open)-1]; len(open) == 1 {
				return parent, nil
			}
		case xml.CharData:
			if len(bytes.TrimSpace(t)) > 0 {
				parent.children = append(parent.children, &node{text: string(t)})
			}
		case xml.Directive:
			return nil, errors.New("a document type declaration is not allowed")
		}
	}
}

func latin1(charset string, r io.Reader) (io.Reader, error) {
	if !strings.EqualFold(charset, "ISO-8859-1") && !strings.EqualFold(charset, "US-ASCII") {
		return nil, errors.New("not supported")
	}
	raw, err := io.ReadAll(r)
	var b bytes.Buffer
	for _, c := range raw {
		b.WriteRune(rune(c))
	}
	return &b, err
}

// child returns the first child of a local name, or an empty node.
func (n *node) child(local string) *node {
	for _, c := range n.children {
		if c.Name.Local == local {
			return c
		}
	}
	return &node{}
}

func (n *node) id() string {
	for _, a := range n.Attr {
		if a.Name == (xml.Name{Local: "id"}) {
			return a.Value
		}
	}
	return ""
}

// declaration returns the prefix that an attribute declares.
func declaration(a xml.Attr) (prefix string, ok bool) {
	if a.Name.Space == "xmlns" {
		return a.Name.Local, true
	}
	return "", a.Name == xml.Name{Local: "xmlns"}
}

// scope returns the namespaces inside an element.
func (n *node) scope(outer namespaces) namespaces {
	inner := maps.Clone(outer)
	for _, a := range n.Attr {
		if prefix, ok := declaration(a); ok {
			inner[prefix] = a.Value
		}
	}
	return inner
}

// write serialises a node, and declares each namespace where it is first used. source is
// the scope of the node's parent as published, and target its scope in the output.
func (n *node) write(b *strings.Builder, source, target namespaces) error {
	if n.Name.Local == "" {
		b.WriteString(escape(n.text))
		return nil
	}
	source, target = n.scope(source), maps.Clone(target)
	b.WriteString("<" + qualified(n.Name))
	prefixes, err := n.writeAttributes(b)
	if err != nil {
		return err
	}
	for _, prefix := range append(prefixes, n.Name.Space) {
		switch namespace := source[prefix]; {
		case prefix == "xml":
		case prefix != "" && namespace == "":
			return errors.New("a namespace prefix is not declared")
		case target[prefix] != namespace:
			target[prefix] = namespace
			fmt.Fprintf(b, ` %s="%s"`, strings.TrimSuffix("xmlns:"+prefix, ":"), escape(namespace))
		}
	}
	if len(n.children) == 0 {
		b.WriteString("/>")
		return nil
	}
	b.WriteString(">")
	for _, c := range n.children {
		if err := c.write(b, source, target); err != nil {
			return err
		}
	}
	b.WriteString("</" + qualified(n.Name) + ">")
	return nil
}

// writeAttributes writes the attributes that are no declarations, and returns their prefixes.
func (n *node) writeAttributes(b *strings.Builder) (prefixes []string, err error) {
	for i, a := range n.Attr {
		if slices.ContainsFunc(n.Attr[:i], func(other xml.Attr) bool { return other.Name == a.Name }) {
			return nil, errors.New("an attribute is repeated")
		}
		if _, ok := declaration(a); ok {
			continue
		}
		fmt.Fprintf(b, ` %s="%s"`, qualified(a.Name), escape(a.Value))
		if a.Name.Space != "" {
			prefixes = append(prefixes, a.Name.Space)
		}
	}
	return prefixes, nil
}

func qualified(name xml.Name) string {
	if name.Space == "" {
		return name.Local
	}
	return name.Space + ":" + name.Local
}
