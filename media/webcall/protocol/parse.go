package protocol

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// Parse reads one message and validates the message against the schema. An error
// is always a *Fault. The result shares no memory with b.
//
// A byte order mark, a declaration of XML 1.0 in UTF-8, comments, CDATA sections
// and white space between elements are accepted. DTDs, other processing
// instructions, namespaces and entities other than the five of XML are refused.
func Parse(b []byte) (Message, error) {
	if len(b) > MaxSize {
		return Message{}, tooLarge()
	}
	p := parser{scanner: newScanner(b)}
	root, err := p.outside()
	if err != nil {
		return Message{}, faultf(codeBadRequest, "%v", err)
	}
	if root == nil {
		return Message{}, faultf(codeBadRequest, "the message has no element")
	}
	if f := p.message(*root); f != nil {
		f.Seq, f.Call = identify(*root)
		return Message{}, f
	}
	return p.m, nil
}

func tooLarge() *Fault { return faultf(codeTooLarge, "the message is longer than %d bytes", MaxSize) }

// identify returns the seq and call of a refused message, as far as they are valid.
func identify(root xml.StartElement) (seq uint32, call string) {
	var m Message
	for _, a := range schema[KeepAlive].attributes {
		if s, ok := lookup(root, a.name); ok {
			_ = a.value.parse(&m, s) // an invalid value leaves the field zero
		}
	}
	return m.Seq, m.Call
}

func lookup(tag xml.StartElement, name string) (value string, ok bool) {
	for _, a := range tag.Attr {
		if a.Name == (xml.Name{Local: name}) {
			return a.Value, true
		}
	}
	return "", false
}

type parser struct {
	*scanner
	m Message
}

// outside skips what may surround the root element. The result is the next start
// tag, or nil at the end of the input.
func (p *parser) outside() (*xml.StartElement, error) {
	for {
		token, err := p.next()
		if errors.Is(err, io.EOF) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		if tag, ok := token.(xml.StartElement); ok {
			return &tag, nil
		}
		if len(bytes.Trim(p.raw, whiteSpace)) > 0 {
			return nil, errors.New("there is content outside the root element")
		}
	}
}

func (p *parser) message(root xml.StartElement) *Fault {
	// The version comes first: another version may have other elements.
	if v, ok := lookup(root, "v"); ok && v != protocolVersion {
		return faultf(codeVersionNotSupported, "version %.20q is not supported; use %s", v, protocolVersion)
	}
	if root.Name.Space != "" {
		return faultf(codeBadRequest, "namespaces are not allowed")
	}
	p.m.Type = Type(root.Name.Local)
	e := schema[p.m.Type]
	if e == nil {
		return faultf(codeNotImplemented, "unknown element %.40q", root.Name.Local)
	}
	if err := p.element(e, root); err != nil {
		return faultf(codeBadRequest, "%v", err)
	}
	second, err := p.outside()
	if err != nil {
		return faultf(codeBadRequest, "%v", err)
	}
	if second != nil {
		return faultf(codeBadRequest, "the message has more than one root element")
	}
	return nil
}

// element reads the attributes of tag, and the content up to the end tag. The
// recursion is no deeper than the schema.
func (p *parser) element(e *element, tag xml.StartElement) error {
	if err := p.attributes(e, tag); err != nil {
		return err
	}
	var content strings.Builder
	remaining := e.children
	for {
		token, err := p.next()
		if errors.Is(err, io.EOF) {
			return fmt.Errorf("element %s is not closed", e.name)
		}
		if err != nil {
			return err
		}
		switch t := token.(type) {
		case xml.CharData:
			switch {
			case e.text != nil:
				content.Write(t)
			case e.children == nil:
				return fmt.Errorf("element %s must be empty", e.name)
			case len(bytes.Trim(t, whiteSpace)) > 0:
				return fmt.Errorf("element %s may not hold text", e.name)
			}
		case xml.StartElement:
			i, child := find(remaining, qualified(t.Name))
			if child == nil {
				return e.unexpected(qualified(t.Name))
			}
			if c := firstRequired(remaining[:i]); c != "" {
				return fmt.Errorf("element %s needs %s before %s", e.name, c, child.name)
			}
			remaining = remaining[i+1:]
			if err := p.element(child, t); err != nil {
				return err
			}
		case xml.EndElement:
			if t.Name != tag.Name {
				return fmt.Errorf("element %s is closed by %.40q", e.name, qualified(t.Name))
			}
			if c := firstRequired(remaining); c != "" {
				return fmt.Errorf("element %s needs %s", e.name, c)
			}
			if e.text == nil {
				return nil
			}
			if err := e.text.parse(&p.m, content.String()); err != nil {
				return fmt.Errorf("element %s %w", e.name, err)
			}
			return nil
		}
	}
}

func (p *parser) attributes(e *element, tag xml.StartElement) error {
	var seen uint // bit i stands for e.attributes[i]
	for _, a := range tag.Attr {
		name := qualified(a.Name)
		i := slices.IndexFunc(e.attributes, func(a attribute) bool { return a.name == name })
		switch {
		case name == "xmlns" || a.Name.Space != "":
			return errors.New("namespaces are not allowed")
		case i < 0:
			return fmt.Errorf("element %s has an unknown attribute %.40q", e.name, name)
		case seen&(1<<i) != 0:
			return fmt.Errorf("attribute %s of %s is repeated", name, e.name)
		}
		seen |= 1 << i
		if err := e.attributes[i].value.parse(&p.m, a.Value); err != nil {
			return fmt.Errorf("attribute %s of %s %w", name, e.name, err)
		}
	}
	for i, a := range e.attributes {
		if a.required && seen&(1<<i) == 0 {
			return fmt.Errorf("element %s needs the attribute %s", e.name, a.name)
		}
	}
	return nil
}

// unexpected says why a child of that name may not come next in e.
func (e *element) unexpected(name string) error {
	if _, child := find(e.children, name); child != nil {
		return fmt.Errorf("element %s in %s is repeated too often, out of order, or excluded by an earlier element", name, e.name)
	}
	return fmt.Errorf("element %s has an unknown child %.40q", e.name, name)
}

// find returns the element of that name and the index of the element's choice.
func find(choices []choice, name string) (int, *element) {
	for i, c := range choices {
		for j := range c.elements {
			if c.elements[j].name == name {
				return i, &c.elements[j]
			}
		}
	}
	return 0, nil
}

// firstRequired names the elements of the first required choice, or returns "".
func firstRequired(choices []choice) string {
	for _, c := range choices {
		if c.required {
			names := make([]string, len(c.elements))
			for i, e := range c.elements {
				names[i] = e.name
			}
			return strings.Join(names, " or ")
		}
	}
	return ""
}
