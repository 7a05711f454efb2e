// Package ifc reads and writes the User-Data of TS 29.228 (annexes B and E), and matches
// its initial filter criteria against SIP requests (annex F).
//
// The package is pure. It stores no profile and routes no request; packages hss and scscf do.
//
// Invariants: a Criterion is immutable and safe for concurrent use. XML that the package
// writes has the element order of the Cx schema, and reads back unchanged. Matching takes
// time linear in the size of the request.
//
// Failure mode: a document that is malformed, breaks the schema or exceeds a limit is
// refused as a whole with an *Error. An unknown element is kept, with a warning.
package ifc

import (
	"cmp"
	"slices"

	"bellwether/cscf/sipmsg"
)

// Limits of a document.
const (
	MaxSize       = 512 << 10 // bytes without indentation
	MaxInput      = 2 << 20   // bytes as given
	MaxCriteria   = 256       // of a service profile or shared set
	MaxSPTs       = 32        // of a criterion
	MaxGroups     = 32        // of an SPT
	MaxSharedSets = 16        // of a service profile
	MaxIdentities = 64        // of a subscription
	MaxText       = 4096      // bytes of a value

	maxURI          = 255
	maxDepth        = 32
	maxInstructions = 1000    // of a compiled regular expression
	maxPatternSize  = 1 << 20 // its estimated memory in bytes
	maxWarnings     = 20
)

// SessionCase is the direction of a request as seen from the served user, with its value in XML.
type SessionCase uint8

// The session cases.
const (
	Originating SessionCase = iota
	TerminatingRegistered
	TerminatingUnregistered
	OriginatingUnregistered
	OriginatingCDIV
)

// RegistrationType is the effect of a REGISTER, with its value in XML.
type RegistrationType uint8

// The registration types.
const (
	InitialRegistration RegistrationType = iota
	ReRegistration
	DeRegistration
)

// ProfilePart is the registration state in which a criterion applies (ProfilePartIndicator).
type ProfilePart uint8

// The parts of a profile.
const (
	CommonPart ProfilePart = iota
	RegisteredPart
	UnregisteredPart
)

// Request is the input of an evaluation. It is for one goroutine at a time; its fields may
// change between evaluations.
type Request struct {
	Message      *sipmsg.Message
	Case         SessionCase
	Registered   bool             // the served user's state
	Registration RegistrationType // of a REGISTER

	body string   // the last one
	sdp  []string // its lines of SDP
}

// Server is the application server of a criterion.
type Server struct {
	Name                    string // SIP or SIPS URI
	Terminate               bool   // DefaultHandling: the session ends if the server fails
	ServiceInfo             string
	IncludeRegisterRequest  bool
	IncludeRegisterResponse bool
}

// Kind is the subject of an SPT, named as its XML element.
type Kind string

// The kinds of SPT.
const (
	RequestURI         Kind = "RequestURI"
	Method             Kind = "Method"
	SIPHeader          Kind = "SIPHeader"
	Case               Kind = "SessionCase"
	SessionDescription Kind = "SessionDescription"
)

// SPT is a service point trigger: one condition of a criterion.
type SPT struct {
	Kind          Kind
	Negated       bool
	Groups        []int
	Name          string // the method, or a regular expression for a header name or SDP line type
	Content       string // regular expression for the Request-URI, header value or SDP value
	Case          SessionCase
	Registrations []RegistrationType // limits the method REGISTER; empty: all

	name, content pattern
	header        sipmsg.Header
}

// Criterion is an initial filter criterion. One with SPTs must come from a parser or Compile.
type Criterion struct {
	Priority int // the lowest number comes first
	Server   Server
	Part     ProfilePart
	CNF      bool  // OR within a group and AND between groups; false: the reverse
	SPTs     []SPT // none: every request matches

	groups [][]*SPT
	xml    string // with the unknown elements
}

// Size estimates the criterion's memory in bytes.
func (c *Criterion) Size() int {
	size := 256 + 2*len(c.xml)
	for i := range c.SPTs {
		size += 256 + c.SPTs[i].name.size + c.SPTs[i].content.size
	}
	return size
}

// List holds criteria in ascending priority. A List is shared and must not be changed.
type List []*Criterion

// Merge returns the criteria of both lists. Of equal priorities, those of l come first.
func (l List) Merge(other List) List {
	switch {
	case len(other) == 0:
		return l
	case len(l) == 0:
		return other
	}
	all := slices.Concat(l, other)
	all.sort()
	return all
}

func (l List) sort() {
	slices.SortStableFunc(l, func(a, b *Criterion) int { return cmp.Compare(a.Priority, b.Priority) })
}
