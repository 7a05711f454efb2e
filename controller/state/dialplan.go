package state

import (
	"iter"
	"slices"
	"strings"
)

// DialPlanVersion is the first Version that has trunks, routes and callers.
const DialPlanVersion = 3

// CallLimitsVersion is the first Version that has the limits of a Caller.
const CallLimitsVersion = 4

// TrunkSecurityVersion is the first Version that has Trunk.RequireSRTP and Trunk.ClientCert.
const TrunkSecurityVersion = 4

// The settings of the dial plan.
const (
	CountrySetting    = "dial.country"             // ISO 3166-1 alpha-2, in upper case
	AreaCodeSetting   = "dial.area_code"           // without the national prefix
	ClassSetting      = "dial.class"               // of callers without their own; default ClassNational
	EmergencySetting  = "dial.emergency_numbers"   // beside those of the country, separated by commas
	BurstSetting      = "dial.international_burst" // calls that raise the alarm; 0: no alarm
	MaxCallsSetting   = "dial.max_calls"           // simultaneous outside calls of a user; 0, the default: no limit
	MaxMinutesSetting = "dial.max_minutes"         // duration of a user's outside call; 0, the default: no limit
)

// Unlimited exempts a Caller from MaxCallsSetting or MaxMinutesSetting.
const Unlimited = -1

const maxCallLimit = 1_000_000

// DefaultBurst is the default of BurstSetting.
const DefaultBurst = 20

// The classes of service. Each includes those before it.
const (
	ClassInternal      = "internal"
	ClassNational      = "national"
	ClassInternational = "international"
	ClassPremium       = "premium"
)

// Classes lists the classes in ascending order.
var Classes = []string{ClassInternal, ClassNational, ClassInternational, ClassPremium}

// dialPlan is the part of the state that DialPlanChange changes.
type dialPlan struct {
	trunks             []*Trunk // by name
	addresses          []TrunkAddresses
	outgoing, incoming routeTrie // by Route.key, then by priority
	routeCount         int
	numbers            tree[*Route]    // by Route.numberKeys
	callers            tree[Caller]    // by IMPI
	mmtel              tree[MMTel]     // by IMPI
	extensions         tree[Extension] // by number

	former tree[FormerValues] // by IMPI
}

// DialPlanChange is a command, and a record of a snapshot. Its fields take effect in
// their order, all or none.
type DialPlanChange struct {
	PutTrunk     *Trunk          `cbor:"t,omitempty"`
	New          bool            `cbor:"n,omitempty"` // refuse to replace a trunk
	Addresses    *TrunkAddresses `cbor:"a,omitempty"`
	RemoveRoutes []Route         `cbor:"x,omitempty"` // by ID; a missing route is no error
	PutRoutes    []Route         `cbor:"r,omitempty"` // replaces a route with the same ID
	RemoveTrunk  string          `cbor:"d,omitempty"` // refused while a route names the trunk
	PutCaller    *Caller         `cbor:"c,omitempty"` // with only an IMPI: removes the record
	PutMMTel     *MMTel          `cbor:"m,omitempty"` // likewise
	PutExtension *Extension      `cbor:"e,omitempty"` // removes an Empty one

	PutFormer *UserFormerValues `cbor:"f,omitempty"`

	// What the proposer has edited, for Merge.
	BaseMMTel     *MMTel     `cbor:"mb,omitempty"`
	BaseExtension *Extension `cbor:"eb,omitempty"`
}

// Caller is what a subscriber may call and from where, and shows to the callee.
type Caller struct {
	IMPI   string `cbor:"i"`
	Class  string `cbor:"c,omitempty"` // "": ClassSetting
	Number string `cbor:"n,omitempty"` // caller id, +E.164; "": derived

	MaxCalls   int `cbor:"m,omitempty"` // or Unlimited; 0: MaxCallsSetting
	MaxMinutes int `cbor:"d,omitempty"` // or Unlimited; 0: MaxMinutesSetting

	EmergencyNumber string   `cbor:"e,omitempty"` // caller id of emergency calls, +E.164; "": as for other calls
	Networks        Networks `cbor:"w,omitempty"`

	Exceptions Exceptions `cbor:"x,omitempty"`
}

func (c Caller) empty() bool { return c == Caller{IMPI: c.IMPI} }

func (d *DialPlanChange) since() int {
	if d.PutFormer != nil {
		return FormerValuesVersion
	}
	if c := d.PutCaller; c != nil && c.Exceptions != 0 {
		return ExceptionsVersion
	}
	if c := d.PutCaller; c != nil && (c.EmergencyNumber != "" || c.Networks != "") {
		return NetworksVersion
	}
	if slices.ContainsFunc(d.PutRoutes, Route.hasHolders) || slices.ContainsFunc(d.RemoveRoutes, Route.hasHolders) {
		return HolderVersion
	}
	if d.PutMMTel != nil || d.PutExtension != nil || d.BaseMMTel != nil || d.BaseExtension != nil {
		return max(d.PutMMTel.since(), d.BaseMMTel.since(), d.PutExtension.since(), d.BaseExtension.since())
	}
	if t := d.PutTrunk; t != nil && (t.CallerIDHeader != "" || t.CalledHeader != "" || t.AllowRefer || t.SpreadMedia) {
		return MMTelVersion
	}
	for i := range d.PutRoutes {
		if d.PutRoutes[i].forwards() { // an older controller takes it for a loop
			return MMTelVersion
		}
	}
	if c := d.PutCaller; c != nil && (c.MaxCalls != 0 || c.MaxMinutes != 0) {
		return CallLimitsVersion
	}
	if t := d.PutTrunk; t != nil && (t.RequireSRTP || t.ClientCert != "" || t.ClientKey != "") {
		return TrunkSecurityVersion
	}
	return DialPlanVersion
}

// Caller returns a subscriber's own settings, which may be empty.
func (s *State) Caller(impi string) Caller {
	c, _ := valueAt(s.dial.callers, impi)
	c.IMPI = impi
	return c
}

// Callers goes through the subscribers that have their own settings.
func (s *State) Callers() iter.Seq[Caller] { return valuesOf(s.dial.callers) }

func (d *DialPlanChange) validate() error {
	if n := len(d.PutRoutes) + len(d.RemoveRoutes); n > MaxRouteChanges {
		return refuse(Limit, "%d routes in one command, more than %d", n, MaxRouteChanges)
	}
	var errs []error
	if d.PutTrunk != nil {
		errs = append(errs, d.PutTrunk.Validate())
	}
	if d.Addresses != nil {
		errs = append(errs, d.Addresses.validate())
	}
	for i := range d.PutRoutes {
		errs = append(errs, d.PutRoutes[i].Validate())
	}
	if d.RemoveTrunk != "" {
		errs = append(errs, checkName("trunk name", d.RemoveTrunk))
	}
	if c := d.PutCaller; c != nil {
		errs = append(errs, checkText("IMPI", c.IMPI, maxName), checkClass(c.Class), checkE164(c.Number),
			checkE164(c.EmergencyNumber), c.Networks.validate(),
			checkRange("the limit of calls", c.MaxCalls, Unlimited, maxCallLimit),
			checkRange("the limit of minutes", c.MaxMinutes, Unlimited, maxCallLimit))
	}
	if d.PutFormer != nil {
		errs = append(errs, d.PutFormer.validate())
	}
	if d.PutMMTel != nil {
		errs = append(errs, d.PutMMTel.Validate())
	}
	if d.PutExtension != nil {
		errs = append(errs, d.PutExtension.Validate())
	}
	return firstError(errs...)
}

func firstError(errs ...error) error {
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

func checkWord(what, word string, words ...string) error {
	if !slices.Contains(words, word) {
		return invalid("%s %.40q is not one of %s", what, word, strings.Join(words, ", "))
	}
	return nil
}

func checkRange(what string, n, low, high int) error {
	if n < low || n > high {
		return invalid("%s is %d, not from %d to %d", what, n, low, high)
	}
	return nil
}

func checkClass(class string) error {
	if class == "" {
		return nil
	}
	return checkWord("class", class, Classes...)
}

func checkE164(number string) error {
	if number != "" && (len(number) < 4 || len(number) > maxDigits || number[0] != '+' || !onlyDigits(number[1:])) {
		return invalid("%.40q is not an international number such as +4930123456", number)
	}
	return nil
}

func onlyDigits(s string) bool { return strings.Trim(s, "0123456789") == "" }

func (c *change) changeDialPlan(d *DialPlanChange) Result {
	if p := d.PutCaller; p != nil && !p.empty() {
		if _, ok := c.subscribers.get(p.IMPI); !ok {
			return refused(NotFound, "subscriber %s is unknown", p.IMPI)
		}
	}
	d, err := c.s.merged(*d)
	if err != nil {
		return Result{Err: err}
	}
	if p := d.PutMMTel; p != nil && !p.Empty() {
		if _, ok := c.subscribers.get(p.IMPI); !ok {
			return refused(NotFound, "subscriber %s is unknown", p.IMPI)
		}
	}
	extensions := c.s.dial.extensions
	if err := c.s.dial.apply(d); err != nil {
		return Result{Err: err}
	}
	if e := d.PutExtension; e != nil {
		if was, _ := valueAt(extensions, e.Number); (was.Group == nil) != (e.Group == nil) {
			c.vacateGroup(e.Number)
		}
	}
	return Result{N: 1}
}

// apply leaves p unchanged if it refuses.
func (p *dialPlan) apply(d *DialPlanChange) (err *Error) {
	next := *p
	if d.PutTrunk != nil {
		err = next.putTrunk(*d.PutTrunk, d.New)
	}
	if err == nil && d.Addresses != nil {
		err = next.setAddresses(*d.Addresses)
	}
	if err == nil {
		err = next.changeRoutes(d.RemoveRoutes, d.PutRoutes)
	}
	if err == nil && d.RemoveTrunk != "" {
		err = next.removeTrunk(d.RemoveTrunk)
	}
	if err == nil && d.PutExtension != nil {
		err = next.putExtension(*d.PutExtension)
	}
	if err != nil {
		return err
	}
	if d.PutMMTel != nil {
		next.putMMTel(*d.PutMMTel)
	}
	if d.PutCaller != nil {
		next.putCaller(*d.PutCaller)
	}
	if d.PutFormer != nil {
		next.putFormer(*d.PutFormer)
	}
	*p = next
	return nil
}

func (p *dialPlan) putCaller(c Caller) {
	callers := open(p.callers)
	if c.empty() {
		callers.remove(c.IMPI)
	} else {
		callers.put(c.IMPI, c)
	}
	p.callers = callers.fixed()
}

// changes yields the changes that build p from an empty dial plan.
func (p *dialPlan) changes(yield func(*DialPlanChange) bool) {
	ok := true
	for _, t := range p.trunks {
		ok = ok && yield(&DialPlanChange{PutTrunk: t})
	}
	for _, a := range p.addresses {
		ok = ok && yield(&DialPlanChange{Addresses: &a})
	}
	var routes []Route
	for r := range p.routes {
		if routes = append(routes, *r); len(routes) == MaxRouteChanges {
			ok, routes = ok && yield(&DialPlanChange{PutRoutes: routes}), nil
		}
	}
	if len(routes) > 0 {
		ok = ok && yield(&DialPlanChange{PutRoutes: routes})
	}
	for c := range valuesOf(p.callers) {
		ok = ok && yield(&DialPlanChange{PutCaller: &c})
	}
	for impi, f := range entriesOf(p.former) {
		ok = ok && yield(&DialPlanChange{PutFormer: &UserFormerValues{impi, f}})
	}
	for u := range valuesOf(p.mmtel) {
		ok = ok && yield(&DialPlanChange{PutMMTel: &u})
	}
	for e := range valuesOf(p.extensions) {
		ok = ok && yield(&DialPlanChange{PutExtension: &e})
	}
}

func (b *builder) dialPlan(d *DialPlanChange) error {
	if b.c.s.Schema() < d.since() {
		return invalid("snapshot version %d has no dial plan of version %d", b.c.s.Schema(), d.since())
	}
	if err := d.validate(); err != nil {
		return err
	}
	return Result{Err: b.c.s.dial.apply(d)}.Check()
}
