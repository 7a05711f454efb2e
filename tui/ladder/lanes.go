package ladder

import (
	"strings"

	"bellwether/controller/api"
)

const (
	pcscf  = "p-cscf"
	icscf  = "i-cscf"
	scscf  = "s-cscf"
	pn     = "pn"     // of a ring: one lane, whichever stages of a call it serves
	server = "server" // a trusted peer, such as an application server
	nobody = "nobody" // a group that no worker served just then
)

// side says whose half of a call a lane belongs to.
type side int

const (
	left side = iota
	middle
	right
)

func (s side) other() side { return right - s }

type lane struct {
	Lane
	side side
	now  string // its name now
}

// mark is something by which a lane is known again; unused fields are empty.
type mark struct {
	what, kind string
	side       side
	text       string
}

type fold struct {
	callee  map[string]bool // tags of the side that is called
	lanes   []lane
	marks   map[mark]int
	rows    []Row
	sent    map[copied]bool
	invited map[string]bool // branches of INVITEs
	reached map[visit]side  // where an S-CSCF last got a request
	// Something else than REGISTER: it comes to the caller's S-CSCF before an I-CSCF.
	called bool
}

// learn finds out from a message who is who.
func (f *fold) learn(h head) {
	f.called = f.called || h.method != "REGISTER"
	if h.toTag != "" && h.method != "REGISTER" && !f.callee[h.fromTag] {
		f.callee[h.toTag] = true
	}
}

// same reports whether a URI is that of an identity as people write it.
func same(uri, who string) bool {
	if !strings.Contains(who, "@") {
		return strings.EqualFold(user(uri), user(who))
	}
	bare := func(s string) string {
		s, _, _ = strings.Cut(s, ";")
		for _, scheme := range []string{"sip:", "sips:", "tel:"} {
			s = strings.TrimPrefix(strings.ToLower(s), scheme)
		}
		return s
	}
	return bare(uri) == bare(who)
}

// end is one end of the hop of a request.
type end struct {
	party api.Party
	kind  string
	side  side
	who   string // URI and tag of the phone on its side
	tag   string
	way   string // whether it sends the request or gets it
	phone string // address of the other end where that is outside
	only  bool   // a call has only one of the kind on that side
}

// ends finds the lanes of a hop.
func (f *fold) ends(h head, m api.TraceMessage) (from, to int) {
	a, b := m.From, m.To
	if h.status > 0 { // an answer goes the way of its request, backwards
		a, b = b, a
	}
	near := left
	if f.callee[h.fromTag] {
		near = right
	}
	x := end{party: a, kind: kind(a, m), side: near, who: h.fromURI, tag: h.fromTag, way: "sends", only: true}
	y := end{party: b, kind: kind(b, m), side: near.other(), who: h.toURI, tag: h.toTag, way: "gets"}
	place(&x, &y, h.method == "REGISTER")
	f.placeServer(h, &x, &y)
	f.placeServer(h, &y, &x)
	if x.side != near {
		x.who, x.tag = h.toURI, h.toTag
	}
	if y.side == near {
		y.who, y.tag = h.fromURI, h.fromTag
	}
	x.only = x.side == near || x.kind != pcscf
	y.only = y.side == near || y.kind == scscf || y.kind == icscf
	if x.kind == "" {
		y.phone = a.Address
	}
	if y.kind == "" {
		x.phone = b.Address
	}
	from, to = f.lane(h, x, m), f.lane(h, y, m)
	if h.status > 0 {
		from, to = to, from
	} else if y.kind == scscf {
		f.reached[visit{b.Worker, h.fromTag, h.cseq}] = f.lanes[to].side
	}
	return from, to
}

func kind(p api.Party, m api.TraceMessage) string {
	switch {
	case p.Kind != "":
		return p.Kind
	case p.Worker == "" && m.Transport == "":
		return nobody
	}
	return ""
}

// place says on which sides the ends of a request's hop are. Both begin on their
// own: x on that of who sent the request first, y on the other one.
func place(x, y *end, register bool) {
	near, far := x.side, y.side
	switch {
	case x.kind == "" && y.kind == pcscf, x.kind == pcscf && y.kind == scscf, register:
		y.side = near
	case x.kind == scscf && y.kind == pcscf, x.kind == pcscf && y.kind == "":
		x.side = far
	}
	for _, e := range []*end{x, y} {
		if e.kind == icscf || e.kind == nobody {
			e.side = middle
		}
	}
}

// lane finds the lane of an end, by what tells most first, or makes one.
func (f *fold) lane(h head, e end, m api.TraceMessage) int {
	if e.kind == server {
		return f.serverLane(e, m.Transport)
	}
	if e.kind == pn {
		e.side = middle
		if i := f.find(e, e.party.Worker); i >= 0 {
			return i
		}
		return f.add(e, e.party.Worker)
	}
	marks := []mark{
		// A hop that is gone again, or answered: also by who took the group over.
		{what: e.way, text: h.branch},
		{what: "tag", kind: e.kind, side: e.side, text: e.tag},
		// A phone at an address belongs to one P-CSCF.
		{what: "phone", kind: e.kind, side: e.side, text: e.phone},
	}
	if e.kind == "" {
		marks[2].text = e.party.Address
	}
	if h.branch == "" {
		marks = marks[1:]
	}
	only := mark{what: "only", kind: e.kind, side: e.side, text: "one"}
	if e.only {
		marks = append(marks, only)
	}
	i := -1
	for _, k := range marks {
		if n, ok := f.marks[k]; ok && k.text != "" {
			i = n
			break
		}
	}
	name := e.party.Worker
	if name == "" {
		name = e.party.Address
	}
	if i < 0 {
		i = f.find(e, name)
	}
	if i < 0 {
		i = f.add(e, name)
	}
	for _, k := range marks {
		if _, ok := f.marks[k]; !ok && k.text != "" {
			f.marks[k] = i
		}
	}
	if x := &f.lanes[i]; name != "" && x.now != name && x.Title != others {
		f.rows = append(f.rows, Row{What: Handed, ID: f.id("handed "+x.now, m.At, name), At: m.At, Text: name, Way: []int{i}})
		x.now = name
	}
	return i
}

// find looks for a lane that the same worker serves now.
func (f *fold) find(e end, name string) int {
	for i, x := range f.lanes {
		if x.Kind == e.kind && x.side == e.side && x.now == name {
			return i
		}
	}
	return -1
}

const others = "others"

func (f *fold) add(e end, name string) int {
	x := lane{Lane: Lane{Kind: e.kind, Name: name}, side: e.side, now: name}
	switch {
	case len(f.lanes) >= MaxLanes-1:
		if x.Title, x.Name, x.now = others, "", ""; len(f.lanes) == MaxLanes {
			return MaxLanes - 1
		}
		x.Kind, x.side = "", right
	case e.kind == "":
		x.Title, x.URI = user(e.who), e.who
	case e.kind == server:
		x.Title = server
	case e.kind == nobody:
		x.Title, x.Name = "nobody", "not served"
	default:
		x.Title = strings.ToUpper(e.kind)
	}
	f.lanes = append(f.lanes, x)
	return len(f.lanes) - 1
}
