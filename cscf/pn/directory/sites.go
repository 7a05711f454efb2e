package directory

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/vet"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
)

// locationsKey is shared. It has a record for each field of a dialplan.Location, named by the PN's
// address and the field. Those of a PN that is gone stay, so a successor of its name has its site.
const locationsKey = dialPrefix + "pns"

// The fields of a location, in the names of its records.
const (
	nameField              = "name"
	siteField              = "site"
	areaCodeField          = "area-code"
	emergencyCallerIDField = "emergency-caller-id"
)

// locationName is the form of the names of PNs and sites. None can be taken for an address.
var locationName = regexp.MustCompile(`^[a-z][a-z0-9-]{0,31}$`)

// applyLocations gives the state the area code of this PN's site, or else the ring's. plan.mu is held.
func (dir *Directory) applyLocations() {
	sites, records := dir.Sites(), dir.plan.applied[locationsKey]
	sites.PNs, sites.RingAreaCode = map[string]dialplan.Location{}, string(dir.plan.applied[dialSettingsKey][state.AreaCodeSetting])
	for name := range records {
		pn, _, _ := strings.Cut(name, " ")
		text := func(field string) string { return string(records[pn+" "+field]) }
		sites.PNs[pn] = dialplan.Location{
			Name: text(nameField), Site: text(siteField), AreaCode: text(areaCodeField), EmergencyCallerID: text(emergencyCallerIDField),
		}
	}
	dir.plan.sites.Store(&sites)
	dir.st.Store(sites.InArea(dir.State(), sites.Self))
	signal(dir.copies.residents)
}

// members returns the addresses of the ring's PNs, up or down, as this one knows them. Of a PN that
// has been down since this one joined, it knows only the location.
func (dir *Directory) members() (all []string) {
	up, down := dir.peers.All()
	all = peers.Names(slices.Concat(up, down, dir.ordinaryNodes()))
	departed := dir.listedPNs(departedPrefix)
	for pn := range dir.Sites().PNs {
		if !slices.Contains(departed, chord.Peer(pn)) {
			all = append(all, pn)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Resolve returns the address and port of the PN that an operator means by its name, by its IP
// address, or by both address and port. It returns any other text as it is.
func (dir *Directory) Resolve(name string) string { return dir.Names().Address(name) }

// SetPN changes the name and the site of the PN at an address, which may be down.
func (dir *Directory) SetPN(ctx context.Context, pn string, s api.PNSettings) error {
	members := dir.members()
	if !slices.Contains(members, pn) {
		return api.Errorf(api.NotFound, "there is no PN %.64q", pn).Advise("see 'bellwether pn list'")
	}
	st, sites := dir.DialPlan()
	records, err := locationChanges(st, sites, members, pn, s)
	if err != nil || len(records) == 0 {
		return err
	}
	site := sites.PNs[pn].Site
	leaves := slices.ContainsFunc(records, func(r kv.Record) bool { return r.Name == pn+" "+siteField })
	if leaves && site != "" && !slices.ContainsFunc(members, func(other string) bool { return other != pn && sites.SiteOf(other) == site }) {
		if err := dir.moveResidents(ctx, site, pn); err != nil { // they follow the last PN of their site
			return err
		}
	}
	return dir.storePlan(ctx, changeSet{locationsKey: records})
}

// WithPN returns the sites as they would be after SetPN, and stores nothing.
func (dir *Directory) WithPN(st *state.State, sites dialplan.Sites, pn string, s api.PNSettings) (dialplan.Sites, error) {
	records, err := locationChanges(st, sites, dir.members(), pn, s)
	sites.PNs = maps.Collect(maps.All(sites.PNs))
	for _, r := range records {
		other, field, _ := strings.Cut(r.Name, " ")
		l := sites.PNs[other]
		*map[string]*string{nameField: &l.Name, siteField: &l.Site, areaCodeField: &l.AreaCode, emergencyCallerIDField: &l.EmergencyCallerID}[field] = string(r.Value)
		sites.PNs[other] = l
	}
	return sites, err
}

// locationChanges returns the records that give a PN some settings.
func locationChanges(st *state.State, sites dialplan.Sites, members []string, pn string, s api.PNSettings) (records []kv.Record, _ error) {
	was := sites.PNs[pn]
	next, err := renamed(sites, members, pn, s)
	if err != nil {
		return nil, err
	}
	others := dialplan.Sites{PNs: maps.Clone(sites.PNs)}
	delete(others.PNs, pn)
	joined := func(l dialplan.Location) bool { return l.Site != "" && l.Site == was.Name }
	if s.Site == nil && was.Site == "" && next.Name != was.Name && slices.ContainsFunc(slices.Collect(maps.Values(others.PNs)), joined) {
		next.Site = was.Name // a new name does not split a site
	}
	site := cmp.Or(next.Site, next.Name, pn)
	there := others.LocationOf(site)
	area, callerID := cmp.Or(there.AreaCode, was.AreaCode), cmp.Or(there.EmergencyCallerID, was.EmergencyCallerID)
	if s.AreaCode != nil {
		area, err = dialplan.ParseSetting(st, state.AreaCodeSetting, *s.AreaCode)
	}
	stored := callerID
	if s.EmergencyCallerID != nil {
		callerID = *s.EmergencyCallerID
	}
	if callerID != "" && err == nil {
		callerID, err = dialplan.ParseNumber(st, callerID)
		err = vet.Rule{Restoring: s.Restoring}.Check(err, stored)
	}
	if err != nil {
		return nil, api.Errorf(api.Invalid, "%v", err)
	}
	set := func(pn, field, from, to string) {
		if from != to {
			records = append(records, textRecord(pn+" "+field, to))
		}
	}
	set(pn, nameField, was.Name, next.Name)
	set(pn, siteField, was.Site, next.Site)
	set(pn, areaCodeField, was.AreaCode, area)
	set(pn, emergencyCallerIDField, was.EmergencyCallerID, callerID)
	for other, l := range others.PNs {
		if others.SiteOf(other) == site {
			set(other, areaCodeField, l.AreaCode, area)
			set(other, emergencyCallerIDField, l.EmergencyCallerID, callerID)
		}
	}
	return records, nil
}

// renamed returns the location of a PN with the name and the site of some settings.
func renamed(sites dialplan.Sites, members []string, pn string, s api.PNSettings) (dialplan.Location, error) {
	l := sites.PNs[pn]
	for field, given := range map[*string]*string{&l.Name: s.Name, &l.Site: s.Site} {
		if given == nil {
			continue
		}
		*field = strings.ToLower(strings.TrimSpace(*given))
		if *field != "" && (!locationName.MatchString(*field) || *field == dialplan.AllSites) {
			return l, api.Errorf(api.Invalid, "%.40q cannot name a PN or a site", *given).Advise("write a letter and up to 31 letters, digits and hyphens, such as munich-2")
		}
	}
	for _, other := range members {
		if s.Name != nil && l.Name != "" && other != pn && sites.PNs[other].Name == l.Name {
			return l, api.Errorf(api.Conflict, "the PN %s has the name %s", other, l.Name).Advise("choose another, or remove that PN first")
		}
	}
	// A name alone brings a PN to another's site only as the successor of a PN with that name.
	successor := slices.ContainsFunc(slices.Collect(maps.Values(sites.PNs)), func(o dialplan.Location) bool { return o.Name == l.Name })
	if s.Site == nil && l.Site == "" && l.Name != "" && !successor && slices.ContainsFunc(members, func(other string) bool { return sites.PNs[other].Site == l.Name }) {
		return l, api.Errorf(api.Conflict, "another PN is at the site %s", l.Name).Advise("choose another name, or join that site with 'bellwether pn set PN --site " + l.Name + "'")
	}
	return l, nil
}

// textRecord deletes the text "".
func textRecord(name, text string) kv.Record {
	if text == "" {
		return kv.Record{Name: name}
	}
	return kv.Record{Name: name, Value: []byte(text)}
}
