package ifc

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
)

// rule describes an element of the Cx schema (TS 29.228 annex E).
type rule struct {
	name     string
	min, max int // occurrences
	content  content
	highest  int    // of a number
	children []rule // of a sequence, in order; the last is the Extension
}

type content uint8

const (
	opaque content = iota // kept without a check
	sequence
	text
	number
	boolean
)

const extension = "Extension"

func textRule(name string) rule { return rule{name: name, max: 1, content: text} }

func boolRule(name string) rule { return rule{name: name, max: 1, content: boolean} }

func numberRule(name string, highest int) rule {
	return rule{name: name, max: 1, content: number, highest: highest}
}

// sequenceRule appends the open Extension, unless the children end with their own.
func sequenceRule(name string, children ...rule) rule {
	if len(children) == 0 || children[len(children)-1].name != extension {
		children = append(children, rule{name: extension, max: 1})
	}
	return rule{name: name, max: 1, content: sequence, children: children}
}

func (r rule) required() rule { r.min = 1; return r }

func (r rule) upTo(n int) rule { r.max = n; return r }

var (
	sptRule = sequenceRule("SPT",
		boolRule("ConditionNegated"),
		numberRule("Group", math.MaxInt32).required().upTo(MaxGroups),
		textRule("RequestURI"),
		textRule("Method"),
		sequenceRule("SIPHeader", textRule("Header").required(), textRule("Content")),
		numberRule("SessionCase", int(OriginatingCDIV)),
		sequenceRule("SessionDescription", textRule("Line").required(), textRule("Content")),
		sequenceRule(extension, numberRule("RegistrationType", int(DeRegistration)).upTo(3)))

	criterionRule = sequenceRule("InitialFilterCriteria",
		numberRule("Priority", math.MaxInt32).required(),
		sequenceRule("TriggerPoint", boolRule("ConditionTypeCNF").required(), sptRule.required().upTo(MaxSPTs)),
		sequenceRule("ApplicationServer",
			textRule("ServerName").required(),
			numberRule("DefaultHandling", 1),
			textRule("ServiceInfo"),
			sequenceRule(extension, sequenceRule("IncludeRegisterRequest"), sequenceRule("IncludeRegisterResponse")),
		).required(),
		numberRule("ProfilePartIndicator", 1))

	identityRule = sequenceRule("PublicIdentity",
		boolRule("BarringIndication"),
		textRule("Identity").required(),
		sequenceRule(extension, numberRule("IdentityType", 4), textRule("WildcardedPSI"),
			sequenceRule(extension, textRule("DisplayName"), textRule("AliasIdentityGroupID"),
				sequenceRule(extension, textRule("WildcardedIMPU"), textRule("ServiceLevelTraceInfo"), textRule("SIPURIParameters")))))

	profileRule = sequenceRule("ServiceProfile",
		identityRule.upTo(MaxIdentities),
		sequenceRule("CoreNetworkServicesAuthorization", numberRule("SubscribedMediaProfileId", math.MaxInt32),
			sequenceRule(extension, sequenceRule("ListOfServiceIds", textRule("ServiceId").upTo(256)))),
		criterionRule.upTo(MaxCriteria),
		sequenceRule(extension, numberRule("SharedIFCSetID", math.MaxInt32).upTo(MaxSharedSets)))

	subscriptionRule = sequenceRule("IMSSubscription", textRule("PrivateID").required(), profileRule.required().upTo(MaxIdentities))
)

// index returns the position of a child in the sequence; len(r.children) for an unknown one.
func (r *rule) index(e *element) int {
	for i := range r.children {
		if e.is(r.children[i].name) {
			return i
		}
	}
	return len(r.children)
}

func (r *rule) sort(e *element) {
	slices.SortStableFunc(e.children, func(a, b *element) int { return cmp.Compare(r.index(a), r.index(b)) })
}

// locate returns the spelling and the parent of a name below r, in any letter case.
func (r *rule) locate(name, path string) (spelling, parent string) {
	if r.name != extension {
		path = ""
	}
	path += "<" + r.name + ">"
	for i := range r.children {
		if strings.EqualFold(r.children[i].name, name) {
			return r.children[i].name, path
		}
	}
	for i := range r.children {
		if spelling, parent = r.children[i].locate(name, path); spelling != "" {
			break
		}
	}
	return spelling, parent
}

// normalize checks an element against its rule, and brings it into the schema's form.
func (d *Document) normalize(e *element, r *rule) error {
	e.attrs = nil
	switch {
	case r.content != sequence && r.content != opaque:
		return r.normalizeValue(e)
	case e.hasText():
		return e.errorf("<%s> contains text, but may contain only elements", e.name)
	}
	if e.text = ""; r.content == opaque {
		return nil
	}
	if r.name == "TriggerPoint" {
		d.assumeConditionType(e)
	}
	var kept, moved []*element
	counts := make([]int, len(r.children))
	for _, c := range e.children {
		i := r.index(c)
		if i == len(r.children) {
			if err := d.checkUnknown(c, r); err != nil {
				return err
			}
			if c.space == "" || r.name == extension || r.name == "ListOfServiceIds" {
				moved = append(moved, c)
				continue
			}
		} else if counts[i]++; counts[i] > r.children[i].max {
			return c.errorf("<%s> has more than %d <%s>", e.name, r.children[i].max, c.name)
		} else if err := d.normalize(c, &r.children[i]); err != nil {
			return err
		}
		kept = append(kept, c)
	}
	for i, n := range counts {
		if n < r.children[i].min {
			return e.errorf("<%s> needs <%s>", e.name, r.children[i].name)
		}
	}
	e.children = kept
	r.extend(e, moved)
	r.sort(e)
	return nil
}

// assumeConditionType fills an empty ConditionTypeCNF beside a single SPT, where both values mean the same.
func (d *Document) assumeConditionType(trigger *element) {
	if cnf := trigger.child("ConditionTypeCNF"); cnf != nil && !cnf.hasText() && len(trigger.all("SPT")) == 1 {
		cnf.text = "0"
		d.warn(cnf, "<ConditionTypeCNF> is empty; 0 is assumed, which with one <SPT> means the same as 1")
	}
}

// checkUnknown refuses an element of the schema that is misplaced or in the wrong letter case.
func (d *Document) checkUnknown(e *element, parent *rule) error {
	for _, scope := range []*rule{parent, &subscriptionRule} {
		switch spelling, place := scope.locate(e.name, ""); {
		case e.space != "" || spelling == "":
		case spelling != e.name:
			return e.errorf("<%s> must be written <%s>", e.name, spelling)
		default:
			return e.errorf("<%s> belongs in %s", e.name, place)
		}
	}
	d.warn(e, "<%.60s> is unknown; it is kept and has no effect", e.name)
	return nil
}

// extend puts unknown elements into the innermost Extension, where the schema allows any.
func (r *rule) extend(e *element, unknown []*element) {
	if r.content == opaque || len(unknown) == 0 {
		e.add(unknown...)
		return
	}
	if e.child(extension) == nil {
		e.add(node(extension))
	}
	r.children[len(r.children)-1].extend(e.child(extension), unknown)
}

func (r *rule) normalizeValue(e *element) error {
	if len(e.children) > 0 {
		return e.errorf("<%s> may contain only text; write &lt; for <", e.name)
	}
	// Spaces count in a regular expression, unless an editor put the value on a line of its own.
	if r.name != "Content" || strings.Contains(e.text, "\n") {
		e.text = strings.TrimSpace(e.text)
	}
	switch {
	case len(e.text) > MaxText:
		return e.errorf("<%s> has %d bytes, more than %d", e.name, len(e.text), MaxText)
	case r.content == number:
		n, err := strconv.Atoi(e.text)
		if err != nil || n < 0 || n > r.highest {
			return e.errorf("<%s> is %.40q, not a number from 0 to %d", e.name, e.text, r.highest)
		}
		e.text = strconv.Itoa(n)
	case r.content != boolean:
	case e.text == "1" || strings.EqualFold(e.text, "true"):
		e.text = "1"
	case e.text == "0" || strings.EqualFold(e.text, "false") || e.text == "" && r.min == 0:
		e.text = "0"
	default:
		return e.errorf("<%s> is %.40q, not 0 or 1", e.name, e.text)
	}
	return nil
}

// number returns the value of a normalized number or boolean, and 0 for a nil element.
func (e *element) number() int {
	n, _ := strconv.Atoi(e.value())
	return n
}

func flag(name string, set bool) *element {
	if set {
		return leaf(name, 1)
	}
	return leaf(name, 0)
}
