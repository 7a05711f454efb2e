package state

import (
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"unicode/utf8"
)

// The limits and defaults of trunks.
const (
	MaxTrunks         = 64
	MaxTrunkAddresses = 32

	DefaultExpiresSeconds = 300
	DefaultProbeSeconds   = 30

	maxSources = 64
	maxCA      = 64 << 10
)

// The values of Trunk.Format, Trunk.From and Trunk.Relay.
const (
	FormatE164     = "e164"     // +4930123456
	FormatDigits   = "digits"   // 4930123456
	FormatNational = "national" // 030123456, 00442079460000

	FromUser   = "user"
	FromNumber = "number"

	RelayAlways = "always"
	RelayNAT    = "nat"
	RelayNever  = "never"
)

// Trunk is a connection to a provider, a PBX or another cluster. A Trunk that a State
// returns must not be changed; its Format, From, Relay and ExpiresSeconds are always set.
type Trunk struct {
	Name string `cbor:"n"`
	// Server is a SIP URI without a user. Its host is the domain of Request-URI, From and To.
	Server string `cbor:"s"`
	Proxy  string `cbor:"p,omitempty"` // outbound proxy in the same form; "": Server

	User           string `cbor:"u,omitempty"`
	AuthUser       string `cbor:"a,omitempty"` // "": User
	Password       string `cbor:"w,omitempty" json:"-"`
	Register       bool   `cbor:"r,omitempty"`
	ExpiresSeconds int    `cbor:"e,omitempty"`
	ProbeSeconds   int    `cbor:"o,omitempty"` // 0: no probes

	Sources  []netip.Prefix `cbor:"i,omitempty"` // of calls, beside the addresses of Proxy or Server
	MaxCalls int            `cbor:"m,omitempty"` // 0: no limit
	Class    string         `cbor:"k,omitempty"` // what the trunk may call over other trunks; "": ClassSetting

	// Number, in +E.164, is the caller id of users who have none, and the called number
	// of a call that names only User.
	Number string `cbor:"d,omitempty"`
	Format string `cbor:"f,omitempty"` // of the numbers on this trunk
	From   string `cbor:"h,omitempty"` // what the user part of From is

	CA    string `cbor:"c,omitempty"` // PEM roots for TLS; "": the system's
	Relay string `cbor:"l,omitempty"`
	SRTP  bool   `cbor:"x,omitempty"` // offer SDES

	RequireSRTP bool `cbor:"xr,omitempty"` // refuse media without SDES; needs SRTP

	// ClientCert and ClientKey, in PEM, are presented to a TLS server that asks for a certificate.
	ClientCert string `cbor:"cc,omitempty"`
	ClientKey  string `cbor:"ck,omitempty" json:"-"`

	CallerIDHeader string `cbor:"ih,omitempty"` // that carries the caller id to the trunk; "": P-Asserted-Identity
	CalledHeader   string `cbor:"dh,omitempty"` // that has the called number; "": the Request-URI, or the usual ones
	AllowRefer     bool   `cbor:"rf,omitempty"` // the trunk may transfer calls

	SpreadMedia bool `cbor:"sm,omitempty"` // any node may relay; else only that of the signalling address
}

// String omits the password.
func (t Trunk) String() string { return "{trunk " + t.Name + " " + t.Server + "}" }

// GoString is String.
func (t Trunk) GoString() string { return t.String() }

// LogValue is String.
func (t Trunk) LogValue() slog.Value { return slog.StringValue(t.String()) }

func (t Trunk) withDefaults() Trunk {
	if t.Format == "" {
		t.Format = FormatE164
	}
	if t.Relay == "" {
		t.Relay = RelayAlways
	}
	if t.ExpiresSeconds == 0 {
		t.ExpiresSeconds = DefaultExpiresSeconds
	}
	if t.From == "" && t.User != "" {
		t.From = FromUser
	} else if t.From == "" {
		t.From = FromNumber
	}
	return t
}

// Validate checks the trunk by itself. The proposer checks the syntax of its URIs and CA.
func (t Trunk) Validate() error {
	t = t.withDefaults()
	switch {
	case !strings.HasPrefix(t.Server, sipScheme) || t.Proxy != "" && !strings.HasPrefix(t.Proxy, sipScheme):
		return invalid("the server and the proxy of a trunk must be SIP URIs")
	case t.User == "" && (t.Register || t.From == FromUser):
		return invalid("a trunk that registers, or has its user in From, needs a user")
	case t.Password != "" && t.User == "" && t.AuthUser == "":
		return invalid("a trunk with a password needs a user")
	case len(t.Password) > maxName || !utf8.ValidString(t.Password):
		return invalid("the password is not text of at most %d bytes", maxName)
	case len(t.CA) > maxCA || !utf8.ValidString(t.CA):
		return invalid("the CA is not text of at most %d bytes", maxCA)
	case (t.ClientCert == "") != (t.ClientKey == ""):
		return invalid("a client certificate and its key are needed together")
	case len(t.ClientCert)+len(t.ClientKey) > maxCA || !utf8.ValidString(t.ClientCert) || !utf8.ValidString(t.ClientKey):
		return invalid("the client certificate and its key are not text of at most %d bytes", maxCA)
	case t.RequireSRTP && !t.SRTP:
		return invalid("a trunk that requires SRTP must also offer it")
	case slices.ContainsFunc(t.Sources, func(p netip.Prefix) bool { return p.Bits() < 1 || p != p.Masked() || p.Addr().Is4In6() }):
		return invalid("a source must be an address or a network such as 192.0.2.0/24, and not the whole Internet")
	}
	for _, text := range []string{t.Server, t.Proxy, t.User, t.AuthUser} {
		if len(text) > maxName || !utf8.ValidString(text) || !printable(text) || strings.ContainsAny(text, ` <>"\`) {
			return invalid("%.60q is too long for a server or user, or has a space, quote or bracket", text)
		}
	}
	for _, header := range []string{t.CallerIDHeader, t.CalledHeader} {
		if header != "" && !isDialable(header) {
			return invalid("%.60q is not the name of a header, such as P-Preferred-Identity", header)
		}
	}
	return firstError(
		checkName("trunk name", t.Name), checkE164(t.Number), checkClass(t.Class),
		checkWord("format", t.Format, FormatE164, FormatDigits, FormatNational),
		checkWord("From", t.From, FromUser, FromNumber),
		checkWord("relay", t.Relay, RelayAlways, RelayNAT, RelayNever),
		checkRange("the expiry in seconds", t.ExpiresSeconds, 1, 86400),
		checkRange("the probe interval in seconds", t.ProbeSeconds, 0, 3600),
		checkRange("the limit of calls", t.MaxCalls, 0, 1_000_000),
		checkRange("the number of sources", len(t.Sources), 0, maxSources))
}

// TrunkAddresses are the resolved addresses of a trunk's proxy or server.
type TrunkAddresses struct {
	Trunk string           `cbor:"t"`
	Addrs []netip.AddrPort `cbor:"a,omitempty"`
}

func (a *TrunkAddresses) validate() error {
	if slices.ContainsFunc(a.Addrs, func(x netip.AddrPort) bool { return !x.IsValid() }) {
		return invalid("an address of the trunk is empty")
	}
	return firstError(checkName("trunk name", a.Trunk), checkRange("the number of addresses", len(a.Addrs), 0, MaxTrunkAddresses))
}

// PutTrunk returns the command that adds or replaces a trunk.
func PutTrunk(t Trunk) Command { return Command{DialPlan: &DialPlanChange{PutTrunk: &t}} }

// SetTrunkAddresses returns the command that stores at most MaxTrunkAddresses. They are
// deleted with the trunk, and when its server or proxy changes.
func SetTrunkAddresses(name string, addrs []netip.AddrPort) Command {
	return Command{DialPlan: &DialPlanChange{Addresses: &TrunkAddresses{name, addrs}}}
}

// Trunk returns a trunk. The pointer changes only with the trunk, or when a snapshot
// replaces the whole state.
func (s *State) Trunk(name string) (*Trunk, bool) {
	if i, ok := s.dial.findTrunk(name); ok {
		return s.dial.trunks[i], true
	}
	return nil, false
}

// Trunks returns the state's own list, by name.
func (s *State) Trunks() []*Trunk { return s.dial.trunks }

// TrunkNode returns the node whose service addresses the trunks use; "" without trunks.
func (s *State) TrunkNode() string {
	g, ok := s.TrunkGroup()
	if !ok || len(s.Trunks()) == 0 {
		return ""
	}
	return s.HomeNode(g.ID)
}

// CarriesTrunks reports whether a node's service addresses exchange packets with a trunk.
func (s *State) CarriesTrunks(node string) bool {
	return node == s.TrunkNode() || slices.ContainsFunc(s.Trunks(), func(t *Trunk) bool { return t.SpreadMedia })
}

// TrunkGroup returns the group that runs the trunks: the oldest P-CSCF group.
func (s *State) TrunkGroup() (Group, bool) {
	for g := range s.Groups() {
		if g.Kind == PCSCF {
			return g, true
		}
	}
	return Group{}, false
}

// TrunkAddresses returns the state's own list of what SetTrunkAddresses stored.
func (s *State) TrunkAddresses(name string) []netip.AddrPort {
	if i, ok := s.dial.findTrunk(name); ok {
		return s.dial.addresses[i].Addrs
	}
	return nil
}

// FromTrunk reports whether a is among the trunk's sources or resolved addresses.
func (s *State) FromTrunk(t *Trunk, a netip.Addr) bool {
	return t.hasSource(s.TrunkAddresses(t.Name), a.Unmap())
}

// AnyTrunk reports whether FromTrunk holds for any trunk.
func (s *State) AnyTrunk(a netip.Addr) bool {
	for i, t := range s.dial.trunks {
		if t.hasSource(s.dial.addresses[i].Addrs, a.Unmap()) {
			return true
		}
	}
	return false
}

func (t *Trunk) hasSource(resolved []netip.AddrPort, a netip.Addr) bool {
	return slices.ContainsFunc(resolved, func(x netip.AddrPort) bool { return x.Addr().Unmap() == a }) ||
		slices.ContainsFunc(t.Sources, func(p netip.Prefix) bool { return p.Contains(a) })
}

// findTrunk returns the index in both trunks and addresses.
func (p *dialPlan) findTrunk(name string) (int, bool) {
	return slices.BinarySearchFunc(p.trunks, name, func(t *Trunk, name string) int { return strings.Compare(t.Name, name) })
}

func unknownTrunk(name string) *Error { return refuse(NotFound, "there is no trunk %s", name) }

func (p *dialPlan) putTrunk(t Trunk, isNew bool) *Error {
	t = t.withDefaults()
	t.Sources = slices.Clone(t.Sources)
	p.trunks, p.addresses = slices.Clone(p.trunks), slices.Clone(p.addresses)
	switch i, exists := p.findTrunk(t.Name); {
	case exists && isNew:
		return refuse(Exists, "trunk %s already exists", t.Name)
	case exists:
		old := p.trunks[i]
		if old.Server != t.Server || old.Proxy != t.Proxy {
			p.addresses[i].Addrs = nil
		}
		if !slices.Equal(must(encMode.Marshal(old)), must(encMode.Marshal(t))) {
			p.trunks[i] = &t
		}
	case len(p.trunks) == MaxTrunks:
		return refuse(Limit, "the cluster has reached its limit of %d trunks", MaxTrunks)
	default:
		p.trunks, p.addresses = slices.Insert(p.trunks, i, &t), slices.Insert(p.addresses, i, TrunkAddresses{Trunk: t.Name})
	}
	return nil
}

func (p *dialPlan) setAddresses(a TrunkAddresses) *Error {
	i, ok := p.findTrunk(a.Trunk)
	if !ok {
		return unknownTrunk(a.Trunk)
	}
	p.addresses = slices.Clone(p.addresses)
	p.addresses[i].Addrs = slices.Clone(a.Addrs)
	return nil
}

func (p *dialPlan) removeTrunk(name string) *Error {
	i, ok := p.findTrunk(name)
	if !ok {
		return unknownTrunk(name)
	}
	for r := range p.routes {
		if r.Trunk == name || r.From == name {
			return refuse(Conflict, "the route for %s uses trunk %s", r.Match, name)
		}
	}
	p.trunks, p.addresses = slices.Delete(slices.Clone(p.trunks), i, i+1), slices.Delete(slices.Clone(p.addresses), i, i+1)
	return nil
}
