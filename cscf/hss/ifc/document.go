package ifc

import (
	"fmt"
	"slices"
)

// maxMemory bounds the sum of Criterion.Size in a document.
const maxMemory = 16 << 20

// Document is an IMSSubscription, or without a PrivateID a single ServiceProfile.
type Document struct {
	PrivateID string
	Profiles  []Profile // at least one
	Warnings  []string  // of Parse, each with its line

	rest   []*element
	size   int
	warned map[string]int // by format, during Parse
}

// Profile is a service profile.
type Profile struct {
	Identities []Identity
	Criteria   List
	SharedSets []int

	rest, restOfExtension []*element
}

// Parse reads a document whose root is IMSSubscription, ServiceProfile or
// InitialFilterCriteria. Elements may come in any order. The error is an *Error.
func Parse(data []byte) (*Document, error) {
	root, err := parseXML(data)
	if err != nil {
		return nil, err
	}
	if root.is(criterionRule.name) {
		root.tail = ""
		root = node(profileRule.name, root)
	}
	r, profiles := &profileRule, []*element{root}
	if root.is(subscriptionRule.name) {
		r, profiles = &subscriptionRule, root.all(profileRule.name)
	}
	if !root.is(r.name) {
		return nil, root.errorf("the root is <%.60s>, not <IMSSubscription>, <ServiceProfile> or <InitialFilterCriteria>", root.name)
	}
	d := &Document{warned: map[string]int{}}
	for _, e := range profiles {
		d.assumePriorities(e)
	}
	if err := d.normalize(root, r); err != nil {
		return nil, err
	}
	encoded := root.encode()
	if d.size = 4 * len(encoded); len(encoded) > MaxSize {
		return nil, &Error{Text: fmt.Sprintf("the document has more than %d bytes; move criteria to shared sets", MaxSize)}
	}
	if id := root.child("PrivateID"); id != nil {
		if id.text == "" || len(id.text) > maxURI {
			return nil, id.errorf("<PrivateID> has %d bytes, not 1 to %d", len(id.text), maxURI)
		}
		d.PrivateID, d.rest = id.text, root.except("PrivateID", profileRule.name)
	}
	seen := map[string]bool{}
	for _, e := range d.skipBadIdentities(profiles) {
		if err := d.readProfile(e, seen); err != nil {
			return nil, err
		}
	}
	d.warned = nil
	d.size += sizeOf(d.rest)
	for _, p := range d.Profiles {
		d.size += sizeOf(p.rest) + sizeOf(p.restOfExtension)
		for _, id := range p.Identities {
			d.size += sizeOf(id.rest)
		}
	}
	return d, nil
}

// sizeOf estimates the memory of element trees in bytes, without their text.
func sizeOf(elements []*element) (size int) {
	for _, e := range elements {
		size += 160 + 48*cap(e.attrs) + sizeOf(e.children)
	}
	return size
}

// Size estimates the memory of a parsed document in bytes.
func (d *Document) Size() int { return d.size }

// warn limits the warnings of each format, so that many of one kind hide no other kind.
func (d *Document) warn(e *element, format string, args ...any) {
	switch d.warned[format]++; {
	case d.warned[format] <= maxWarnings:
		d.Warnings = append(d.Warnings, e.errorf(format, args...).Error())
	case d.warned[format] == maxWarnings+1:
		d.Warnings = append(d.Warnings, e.errorf(format+" (further warnings of this kind are omitted)", args...).Error())
	}
}

func (d *Document) readProfile(e *element, seen map[string]bool) error {
	p := Profile{
		rest:            e.except(identityRule.name, criterionRule.name, extension),
		restOfExtension: e.child(extension).except("SharedIFCSetID"),
	}
	for _, child := range e.all(identityRule.name) {
		id, err := d.readIdentity(child)
		switch {
		case err != nil:
			return err
		case seen[id.URI]:
			d.warn(child, "the identity %s is listed twice; its first entry counts", id.URI)
			continue
		case len(seen) == MaxIdentities:
			return child.errorf("the document has more than %d identities", MaxIdentities)
		}
		seen[id.URI], p.Identities = true, append(p.Identities, id)
	}
	if d.PrivateID != "" && len(p.Identities) == 0 {
		return e.errorf("<ServiceProfile> needs a <PublicIdentity> of its own")
	}
	if child := e.child("CoreNetworkServicesAuthorization"); child != nil {
		d.warn(child, "<%s> is kept and has no effect", child.name)
	}
	for _, child := range e.all(criterionRule.name) {
		c, err := readCriterion(child)
		if err != nil {
			return err
		}
		if d.size += c.Size(); d.size > maxMemory {
			return child.errorf("the document has too many long regular expressions; shorten them")
		}
		if slices.ContainsFunc(p.Criteria, func(other *Criterion) bool { return other.Priority == c.Priority }) {
			d.warn(child, "priority %d is used twice; the earlier criterion comes first", c.Priority)
		}
		p.Criteria = append(p.Criteria, c)
	}
	p.Criteria.sort()
	for _, id := range e.child(extension).all("SharedIFCSetID") {
		if !slices.Contains(p.SharedSets, id.number()) {
			p.SharedSets = append(p.SharedSets, id.number())
		}
	}
	d.Profiles = append(d.Profiles, p)
	return nil
}

// Find returns the index of the profile that lists a URI, and the URI's entry. An unlisted
// URI belongs to the first profile with a user identity.
func (d *Document) Find(uri string) (profile int, id Identity) {
	for i := range d.Profiles {
		for _, id := range d.Profiles[i].Identities {
			if id.URI == uri {
				return i, id
			}
		}
	}
	profile = slices.IndexFunc(d.Profiles, func(p Profile) bool {
		return slices.ContainsFunc(p.Identities, func(id Identity) bool { return id.Type == UserIdentity })
	})
	return max(0, profile), Identity{URI: uri}
}

// Empty reports whether the document holds nothing but public user identities and their barring.
func (d *Document) Empty() bool {
	p := &d.Profiles[0]
	return len(d.Profiles) == 1 && len(d.rest)+len(p.rest)+len(p.restOfExtension)+len(p.Criteria)+len(p.SharedSets) == 0 &&
		!slices.ContainsFunc(p.Identities, func(id Identity) bool { return len(id.rest) > 0 })
}

// XML returns the document without a declaration or indentation.
func (d *Document) XML() []byte {
	if d.PrivateID == "" {
		return d.Profiles[0].element().encode()
	}
	root := node(subscriptionRule.name, leaf("PrivateID", d.PrivateID))
	for i := range d.Profiles {
		root.add(d.Profiles[i].element())
	}
	root.add(d.rest...)
	return root.encode()
}

func (p *Profile) element() *element {
	e := node(profileRule.name)
	for _, id := range p.Identities {
		e.add(id.element())
	}
	for _, c := range p.Criteria {
		e.add(&element{name: criterionRule.name, encoded: c.xml})
	}
	e.addExtension(append(numbers("SharedIFCSetID", p.SharedSets), p.restOfExtension...))
	e.add(p.rest...)
	profileRule.sort(e)
	return e
}
