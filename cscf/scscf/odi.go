package scscf

import (
	"encoding/base64"
	"strings"
	"sync"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/hss/ifc"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
)

// odi is an original dialog identifier (TS 24.229 §5.4.3.4): the position of a request in
// the filter criteria of its served user. It travels, signed, in the Route that leads back
// from an application server, so the standby needs no record but that of the INVITE. It
// contains no time: a retransmission after a failover must be the same request.
type odi struct {
	_           struct{} `cbor:",toarray"`
	Transaction uint64   // hash of the request that was sent to the server
	User        string   // public identity
	Case        ifc.SessionCase
	Registered  bool
	Priority    int  // of the criterion that matched last
	Rank        int  // how many criteria of that priority have been evaluated
	Terminate   bool // the criterion's default handling
	Last        bool // the mailbox has had the request, and only the phones are left

	// set is the dialog set of an originating INVITE. It has its own parameter, since the
	// length of the array is fixed.
	set hash
}

const odiParam, setParam = "odi", "set"

func (o odi) terminating() bool {
	return o.Case == ifc.TerminatingRegistered || o.Case == ifc.TerminatingUnregistered
}

// advance returns the next criterion that matches a request, and its position.
func (o odi) advance(criteria ifc.List, m *sipmsg.Message) (odi, *ifc.Criterion) {
	if len(criteria) == 0 {
		return o, nil
	}
	request := ifc.Request{Message: m, Case: o.Case, Registered: o.Registered}
	rank := 0
	for i, criterion := range criteria {
		if i > 0 && criteria[i-1].Priority != criterion.Priority {
			rank = 0
		}
		rank++
		evaluated := criterion.Priority < o.Priority || criterion.Priority == o.Priority && rank <= o.Rank
		if !evaluated && criterion.Matches(&request) {
			o.Transaction = transactionOf(m)
			o.Priority, o.Rank, o.Terminate = criterion.Priority, rank, criterion.Server.Terminate
			return o, criterion
		}
	}
	return o, nil
}

// servedUser is the value of P-Served-User (RFC 5502 §6, RFC 8498 §6).
func (o odi) servedUser() string {
	sescase, regstate := "sescase=orig", "unreg"
	if o.terminating() {
		sescase = "sescase=term"
	} else if o.Case == ifc.OriginatingCDIV {
		sescase = "orig-cdiv"
	}
	if o.Registered {
		regstate = "reg"
	}
	return "<" + o.User + ">;" + sescase + ";regstate=" + regstate
}

// sealODI returns the Route entry for a return over a flow; the zero flow is a hop in the cluster.
func (c *CSCF) sealODI(o odi, flow sipmsg.Flow) string {
	text := base64.RawURLEncoding.EncodeToString(must(cbor.Marshal(o)))
	signature := c.cfg.Sealer.Seal(token.Token{Mode: token.ODI, Group: c.cfg.Group, Binding: hashOf("", text).short()})
	at := flow.Local
	if !at.IsValid() {
		at = c.cfg.RouteAddr()
	}
	params := ";lr;"
	if flow.Transport == sipmsg.TCP {
		params += "transport=tcp;"
	}
	if o.set != (hash{}) {
		params += setParam + "=" + base64.RawURLEncoding.EncodeToString(o.set[:]) + ";"
	}
	return "<sip:" + signature + "@" + at.String() + params + odiParam + "=" + text + ">"
}

// openODI finds a genuine identifier among the Route entries of a request.
func (c *CSCF) openODI(m *sipmsg.Message) (o odi, ok bool) {
	for route := range m.Elements(sipmsg.Route) {
		a, _ := sipmsg.ParseNameAddr(route)
		u, _ := sipmsg.ParseURI(a.URI)
		text, _ := u.Params.Value(odiParam)
		if t, _ := c.cfg.Sealer.Open(u.User); t == (token.Token{Mode: token.ODI, Group: c.cfg.Group, Binding: hashOf("", text).short()}) {
			set, _ := u.Params.Value(setParam)
			key, _ := base64.RawURLEncoding.DecodeString(set) // with a wrong one, the identifier is not open
			copy(o.set[:], key)
			raw, err := base64.RawURLEncoding.DecodeString(text)
			return o, err == nil && cbor.Unmarshal(raw, &o) == nil
		}
	}
	return o, false
}

const (
	// maxReturns is how many requests a forking server may send with one identifier.
	maxReturns = 60
	// maxOpenPerPair bounds the pending requests of one caller at one user's servers. It
	// ends a loop through a B2BUA, which neither Via nor Max-Forwards shows.
	maxOpenPerPair = 256
)

// openODIs are the identifiers with which a server may return a request now. Any other
// one is a replay.
type openODIs struct {
	mu    sync.Mutex
	uses  map[odi]*odiUse
	pairs map[hash]int
}

type odiUse struct {
	pair     hash // zero once the request has its final response
	left     int
	returned bool
}

// open reports false if the caller has too many requests pending.
func (t *openODIs) open(o odi, caller string) bool {
	t.restrict(o, 0)
	t.mu.Lock()
	defer t.mu.Unlock()
	pair := hashOf(caller, o.User)
	if t.pairs[pair] >= maxOpenPerPair {
		return false
	}
	if t.uses == nil {
		t.uses, t.pairs = make(map[odi]*odiUse), make(map[hash]int)
	}
	o.User = strings.Clone(o.User)
	t.uses[o] = &odiUse{pair: pair, left: maxReturns}
	t.pairs[pair]++
	return true
}

// use admits a request that a server has returned.
func (t *openODIs) use(o odi) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	u := t.uses[o]
	if u == nil || u.left == 0 {
		return false
	}
	u.left, u.returned = u.left-1, true
	return true
}

// closeUnused closes an identifier unless the server has returned a request, and reports
// whether it did. So either the server or the default handling continues, never both.
func (t *openODIs) closeUnused(o odi) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	u := t.uses[o]
	if u == nil || u.returned {
		return false
	}
	u.left = 0
	return true
}

// restrict ends the pending request of an identifier. If the server has returned nothing
// yet, it may still return so many requests; the result tells whether it may any.
func (t *openODIs) restrict(o odi, returns int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	u := t.uses[o]
	if u == nil {
		return false
	}
	if t.pairs[u.pair]--; t.pairs[u.pair] <= 0 {
		delete(t.pairs, u.pair)
	}
	if u.pair, u.left = (hash{}), returns; u.returned || returns == 0 {
		delete(t.uses, o)
		return false
	}
	return true
}
