package trunking

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

// Ring is what an Admin needs of a PN.
type Ring struct {
	// Network has no PNs; Members returns them.
	dialplan.Network
	Members func(context.Context) map[string]bool
	Names   api.PNNames
	// PhonesOf returns the PN of each registered phone of a user.
	PhonesOf func(ctx context.Context, identity string) []string
	// Store stores the commands of a change together. sites has the trunks that they put.
	Store func(ctx context.Context, cmds []state.Command, sites dialplan.Sites) error
	// Check returns an error unless a PN can run a trunk.
	Check func(ctx context.Context, pn string) error
	// Warnings, if not nil, adds to those of the dial plan.
	Warnings func() []string
}

func (a *Admin) network() string {
	if a.Ring != nil {
		return "ring"
	}
	return "cluster"
}

// withPNNames returns a text with the names of a ring's PNs in place of their addresses.
func (a *Admin) withPNNames(text string) string {
	if a.Ring == nil {
		return text
	}
	return a.Ring.Names.In(text)
}

// setSite stages where a trunk runs and who shares it, and returns its words for the audit log.
func (a *Admin) setSite(ctx context.Context, s api.TrunkSettings) (text string, err error) {
	site := dialplan.Site{PN: s.PN, Share: s.Share, ShareEmergency: s.ShareEmergency}
	if a.Ring == nil {
		if site != (dialplan.Site{}) {
			err = api.Errorf(api.Invalid, "only the trunk of a ring has a PN, or is shared").Advise("run the command at a PN, or leave these settings out")
		}
		return "", err
	}
	a.beginChange()
	sites := &a.Ring.Sites
	was := sites.Trunks[s.Name].PN
	if site.PN = cmp.Or(a.Ring.Names.Address(site.PN), was, sites.Self); site.PN != was {
		if err := a.Ring.Check(ctx, site.PN); err != nil {
			return "", err
		}
	}
	trunks := map[string]dialplan.Site{}
	maps.Copy(trunks, sites.Trunks)
	trunks[s.Name], sites.Trunks, text = site, trunks, ", at PN "+a.Ring.Names.Of(site.PN)
	if site.Share {
		text += ", shared"
	}
	if site.ShareEmergency {
		text += ", shared for emergency calls"
	}
	return text, nil
}

// overrides returns the warnings of a PN that are not about emergency calls.
func (a *Admin) overrides() []string {
	if a.Ring == nil || a.Ring.Warnings == nil {
		return nil
	}
	return a.Ring.Warnings()
}

// dialFrom moves the ring's point of view to the PN of a user's first phone. It returns the words
// that say so, and a warning if the user has no phone, or has others elsewhere.
func (a *Admin) dialFrom(ctx context.Context, q api.RouteQuery) (place string, warnings []string) {
	if a.Ring == nil || q.From == "" || q.FromTrunk != "" {
		return "", nil
	}
	sub, err := a.subscriber(q.From)
	if err != nil {
		return "", nil // decide reports it
	}
	pns := a.Ring.PhonesOf(ctx, sub.Identities[0].URI)
	if len(pns) == 0 {
		return "", []string{"no phone of " + q.From + " is known to be registered, so this is a call from PN " + a.Ring.Sites.Self}
	}
	if !slices.Contains(pns, a.Ring.Sites.Self) {
		a.Ring.Sites.Self, place = pns[0], "from PN "+a.Ring.Names.Of(pns[0])+": "
	}
	for _, pn := range slices.Compact(slices.Sorted(slices.Values(pns))) {
		if pn != a.Ring.Sites.Self {
			warnings = append(warnings, q.From+" also has a phone at PN "+a.Ring.Names.Of(pn)+", which may use other trunks; explain the call there")
		}
	}
	return place, warnings
}

func (a *Admin) own(trunk string) bool { return a.Ring == nil || a.Ring.Sites.Own(trunk) }

// at names the PN of a trunk that is not this PN's.
func (a *Admin) at(trunk string) string {
	if a.own(trunk) {
		return ""
	}
	return " at PN " + a.Ring.Names.Of(a.Ring.Sites.Trunks[trunk].PN)
}

// notShared names the trunks that a call would try if it might.
func (a *Admin) notShared(withheld []dialplan.Step, emergency bool) (warnings []string) {
	kind, flag := "", "--share"
	if emergency {
		kind, flag = " for emergency calls", "--share-emergency"
	}
	for _, s := range withheld {
		text := fmt.Sprintf("trunk %s%s is not shared%s; see %s of 'bellwether trunk set'", s.Trunk, a.at(s.Trunk), kind, flag)
		if !slices.Contains(warnings, text) && len(warnings) < maxWarnings {
			warnings = append(warnings, text)
		}
	}
	return warnings
}

// divertsUnshared names the trunks among the hops of a call that only one PN may use.
func (a *Admin) divertsUnshared(e api.Explanation) (warnings []string) {
	if a.Ring == nil {
		return nil
	}
	hops := slices.Clone(e.Hops)
	for _, s := range e.Steps {
		hops = append(hops, s.Hops...)
	}
	for _, t := range a.State.Trunks() {
		takes := func(h api.RouteHop) bool { return strings.HasPrefix(h.What, "trunk "+t.Name+",") }
		if site := a.Ring.Sites.Trunks[t.Name]; !site.Share && slices.ContainsFunc(hops, takes) {
			warnings = append(warnings, fmt.Sprintf("trunk %s carries a forwarded call only for the phones of PN %s; see --share of 'bellwether trunk set'", t.Name, a.Ring.Names.Of(site.PN)))
		}
	}
	return warnings
}
