package profiles

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/hss/ifc"
)

// pageSize is the number of criteria and profiles after which a page ends.
const pageSize = 1000

// The values of api.IFCAction.DefaultHandling.
const continueSession, terminateSession = "continue", "terminate"

// owned is a criterion with the owner of its profile.
type owned struct {
	*ifc.Criterion
	owner api.IFCOwner
}

func (o owned) describe() api.IFC {
	action := api.IFCAction{
		Server: o.Server.Name, DefaultHandling: continueSession, While: o.Part.String(), ServiceInfo: o.Server.ServiceInfo,
		IncludeRegisterRequest: o.Server.IncludeRegisterRequest, IncludeRegisterResponse: o.Server.IncludeRegisterResponse,
	}
	if o.Server.Terminate {
		action.DefaultHandling = terminateSession
	}
	return api.IFC{Owner: o.owner, Priority: o.Priority, Trigger: o.Trigger(), IFCAction: action}
}

func (d *draft) describe() api.IFCProfile {
	p := api.IFCProfile{Owner: d.owner, SharedSets: d.profile().SharedSets}
	for _, id := range d.profile().Identities {
		p.Identities = append(p.Identities, id.URI)
	}
	return p
}

// sources returns the profiles that apply to an owner.
func (a *Admin) sources(d *draft) []*draft {
	var all []*draft
	if d.document.PrivateID == "" {
		all = append(all, d)
		for _, n := range d.profile().SharedSets {
			all = append(all, a.openShared(strconv.Itoa(n)))
		}
		return all
	}
	for stored := range hss.Sources(a.State, d.owner.Name) {
		if stored.Shared {
			all = append(all, a.openShared(stored.Name))
		} else {
			all = append(all, d)
		}
	}
	return all
}

// effective returns the criteria of some profiles in the order of evaluation, and their list.
func effective(sources ...*draft) (all []owned, list api.IFCList) {
	for _, d := range sources {
		list.Profiles = append(list.Profiles, d.describe())
		for _, c := range d.profile().Criteria {
			all = append(all, owned{c, d.owner})
		}
	}
	slices.SortStableFunc(all, func(a, b owned) int { return cmp.Compare(a.Priority, b.Priority) })
	for _, c := range all {
		list.Criteria = append(list.Criteria, c.describe())
	}
	return all, list
}

// IFCs lists the criteria that apply to an owner, or without one a page of all.
func (a *Admin) IFCs(ctx context.Context, owner api.IFCOwner, after string) (list api.IFCList, _ error) {
	if owner == (api.IFCOwner{}) {
		list = a.page(after)
	} else {
		d, err := a.openServing(owner)
		if err != nil {
			return list, err
		}
		_, list = effective(a.sources(d)...)
	}
	list.Warnings = a.warnings(ctx, list)
	return list, nil
}

func (a *Admin) page(after string) (list api.IFCList) {
	for stored := range a.State.Profiles() {
		switch {
		case cursor(stored) <= after:
			continue
		case len(list.Criteria)+len(list.Profiles) >= pageSize:
			list.Next = after
			return list
		case stored.Shared:
			appendProfile(&list, a.openShared(stored.Name))
		default:
			document, _ := hss.Subscription(a.State, stored.Name)
			appendSubscription(&list, document)
		}
		after = cursor(stored)
	}
	return list
}

// cursor sorts as state.Profiles does.
func cursor(p *state.Profile) string {
	if p.Shared {
		return "s/" + p.Name
	}
	return "u/" + p.Name
}

func appendProfile(list *api.IFCList, d *draft) {
	_, own := effective(d)
	list.Criteria, list.Profiles = append(list.Criteria, own.Criteria...), append(list.Profiles, own.Profiles...)
}

func appendSubscription(list *api.IFCList, document *ifc.Document) {
	for i, p := range document.Profiles {
		appendProfile(list, &draft{owner: ownerOf(p), document: document, index: i})
	}
}

// ownerOf returns the first identity of a subscription's profile.
func ownerOf(p ifc.Profile) api.IFCOwner {
	if p.Identities[0].Type != ifc.UserIdentity {
		return api.IFCOwner{Kind: api.IFCOfPSI, Name: p.Identities[0].URI}
	}
	return api.IFCOwner{Kind: api.IFCOfUser, Name: p.Identities[0].URI}
}

// warnings names what keeps the profiles of a list from working.
func (a *Admin) warnings(ctx context.Context, list api.IFCList) []string {
	var all []string
	missing, served := map[int]bool{}, map[api.IFCOwner]bool{}
	for _, c := range list.Criteria {
		served[c.Owner] = true
	}
	for _, p := range list.Profiles {
		for _, n := range p.SharedSets {
			if !missing[n] && a.State.SharedProfile(strconv.Itoa(n)) == nil {
				missing[n] = true
				all = append(all, fmt.Sprintf("%s: set %d does not exist; create it with 'bellwether ifc add --set %[2]d'", p.Owner, n))
			}
		}
		switch {
		case p.Owner.Kind != api.IFCOfPSI:
		case !a.reachable(p.Owner.Name):
			all = append(all, fmt.Sprintf("%s is not in the domain %s, so no request reaches it", p.Owner, a.Home.Domain))
		case !served[p.Owner] && len(p.SharedSets) == 0:
			all = append(all, fmt.Sprintf("%s has no criteria, so no server answers it", p.Owner))
		}
	}
	return append(all, a.serverWarnings(ctx, list.Criteria)...)
}
