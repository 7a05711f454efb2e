package profiles

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/hss/ifc"
)

// priorityStep leaves room between default priorities.
const priorityStep = 10

// AddIFC adds a criterion or a shared set to a profile. It creates a set or PSI that is new.
func (a *Admin) AddIFC(ctx context.Context, n api.NewIFC) (api.IFCChange, error) {
	d, err := a.open(n.Owner)
	if err != nil {
		return api.IFCChange{}, err
	}
	add := a.addCriterion
	if n.UseSet != nil {
		add = a.addSet
	}
	change, err := add(d, n)
	if err != nil {
		return change, err
	}
	cmd, err := a.command(d)
	if err != nil {
		return change, err
	}
	var trusted []state.TrustedServer
	if n.UseSet == nil {
		if trusted, err = a.toTrust(ctx, change.Criteria[0].Server, n.Trust); err != nil {
			return change, err
		}
	}
	if !n.Trust || a.builtIn(change.Criteria[0].Server) {
		change.Warnings = a.serverWarnings(ctx, change.Criteria)
	}
	return a.commitWithTrust(ctx, cmd, "ifc add", d.owner.String(), change, trusted...)
}

func (a *Admin) addCriterion(d *draft, n api.NewIFC) (none api.IFCChange, _ error) {
	priority := priorityStep
	switch all, _ := effective(a.sources(d)...); {
	case n.Priority != nil:
		priority = *n.Priority
	case n.Replace:
		return none, api.Errorf(api.Invalid, "no criterion to replace is named").Advise("give --priority")
	case len(all) > 0:
		priority += all[len(all)-1].Priority
	}
	c, err := compile(n, priority)
	if err != nil {
		return none, err
	}
	if replaced := d.removeCriteria(&priority); len(replaced) > 0 && !n.Replace {
		return none, api.Errorf(api.Conflict, "priority %d of %s is taken by %s", priority, d.owner, replaced[0].Server).
			Advise("choose another, or give --replace")
	}
	d.profile().Criteria = d.profile().Criteria.Merge(ifc.List{c})
	added := owned{c, d.owner}.describe()
	text := fmt.Sprintf("criterion %d of %s is stored: %s -> %s", priority, d.owner, added.Condition(), added.Server)
	return api.IFCChange{Text: text, Criteria: []api.IFC{added}}, nil
}

func (a *Admin) addSet(d *draft, n api.NewIFC) (none api.IFCChange, _ error) {
	if !reflect.DeepEqual(n, api.NewIFC{Owner: n.Owner, UseSet: n.UseSet}) {
		return none, api.Errorf(api.Invalid, "a shared set brings its own criteria").Advise("give only the owner beside --use-set")
	}
	set, err := a.openExisting(api.IFCOwner{Kind: api.IFCOfSet, Name: strconv.Itoa(*n.UseSet)})
	if err != nil {
		return none, err
	}
	if p := d.profile(); !slices.Contains(p.SharedSets, *n.UseSet) {
		p.SharedSets = append(slices.Clone(p.SharedSets), *n.UseSet)
	}
	_, list := effective(set)
	return api.IFCChange{Text: fmt.Sprintf("%s applies to %s", set.owner, d.owner), Criteria: list.Criteria}, nil
}

// removeCriteria removes the criteria of a priority, or all for nil, and returns them.
func (d *draft) removeCriteria(priority *int) (removed []api.IFC) {
	var kept ifc.List
	for _, c := range d.profile().Criteria {
		if priority == nil || c.Priority == *priority {
			removed = append(removed, owned{c, d.owner}.describe())
		} else {
			kept = append(kept, c)
		}
	}
	d.profile().Criteria = kept
	return removed
}

// RemoveIFC removes criteria or a shared set from a profile. A PSI ends with its last one.
func (a *Admin) RemoveIFC(ctx context.Context, r api.IFCRemoval) (api.IFCChange, error) {
	d, err := a.openExisting(r.Owner)
	if err != nil {
		return api.IFCChange{}, err
	}
	change, err := a.remove(d, r)
	if err != nil {
		return change, err
	}
	if p := d.profile(); d.owner.Kind == api.IFCOfPSI && (r.Everything || len(p.Criteria)+len(p.SharedSets) == 0) {
		change.Text = d.owner.String() + " is removed"
		p.Identities = slices.DeleteFunc(slices.Clone(p.Identities), func(id ifc.Identity) bool { return id.URI == d.owner.Name })
		if len(p.Identities) == 0 {
			d.document.Profiles = slices.Delete(d.document.Profiles, d.index, d.index+1)
		}
	}
	cmd, err := a.command(d)
	if err != nil {
		return change, err
	}
	return a.commitWithTrust(ctx, cmd, "ifc remove", d.owner.String(), change)
}

func (a *Admin) remove(d *draft, r api.IFCRemoval) (change api.IFCChange, _ error) {
	p, advice := d.profile(), "see: bellwether ifc list"+d.owner.Flag()
	switch {
	case r.Priority != nil && r.UseSet == nil && !r.Everything:
		if change.Criteria = d.removeCriteria(r.Priority); len(change.Criteria) == 0 {
			all, _ := effective(a.sources(d)...)
			if i := slices.IndexFunc(all, func(c owned) bool { return c.Priority == *r.Priority }); i >= 0 {
				advice = fmt.Sprintf("it comes from %s, so give%s", all[i].owner, all[i].owner.Flag())
			}
			return change, api.Errorf(api.NotFound, "there is no criterion %d of %s", *r.Priority, d.owner).Advise(advice)
		}
		change.Text = fmt.Sprintf("criterion %d of %s is removed: %s", *r.Priority, d.owner, serverNames(change.Criteria))
	case r.Priority == nil && r.UseSet != nil && !r.Everything:
		i := slices.Index(p.SharedSets, *r.UseSet)
		if i < 0 {
			return change, api.Errorf(api.NotFound, "the profile of %s does not use set %d", d.owner, *r.UseSet).Advise(advice)
		}
		p.SharedSets = slices.Delete(slices.Clone(p.SharedSets), i, i+1)
		change.Text = fmt.Sprintf("set %d is removed from %s", *r.UseSet, d.owner)
	case r.Priority != nil || r.UseSet != nil || !r.Everything:
		return change, api.Errorf(api.Invalid, "it is unclear what to remove").Advise("give one of a PRIORITY, --use-set and --everything")
	case d.owner.Kind != api.IFCOfPSI: // other PSIs may share the profile
		change = api.IFCChange{Text: fmt.Sprintf("the profile of %s is now empty", d.owner), Criteria: d.removeCriteria(nil)}
		*p = ifc.Profile{Identities: p.Identities}
	}
	return change, nil
}

func serverNames(criteria []api.IFC) string {
	var names []string
	for _, c := range criteria {
		if !slices.Contains(names, c.Server) {
			names = append(names, c.Server)
		}
	}
	return strings.Join(names, ", ")
}
