package directory

import (
	"bytes"
	"context"
	"reflect"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/state"
	"bellwether/media/mediaserver/kv"
)

// Beside a cluster, its workers copy its users' services and networks and its extensions into keys that only
// they write, so a copy never replaces what is set at the ring. Each PN lays the ring's own over them.
const (
	copiedPrefix = "cluster-" // before a mmtelKey, an extensionKey or a key of callers
	copyInterval = time.Second
	maxOverrides = 5 // that are named
)

// CopyServices keeps the copy up to date until ctx ends. current is as for Provision.
func (dir *Directory) CopyServices(ctx context.Context, current func() *state.State) {
	var last *state.State
	var wanted changeSet
	for failing := false; cadence.Sleep(ctx, copyInterval); {
		st := current()
		if st == nil {
			continue
		}
		if st != last {
			last, wanted = st, servicesToCopy(st, dir.cfg.Home.Domain)
		}
		changes := dir.copyChanges(wanted)
		if len(changes) == 0 {
			continue
		}
		for _, number := range dir.groupsEnding(changes) {
			dir.endGroup(ctx, number)
		}
		err := dir.storePlan(ctx, changes)
		if err != nil && !failing && ctx.Err() == nil {
			dir.cfg.Log.Warn("the cluster's services, groups, rooms and hours are not all copied to the ring yet", "err", err)
		}
		failing = err != nil
	}
}

// servicesToCopy leaves out the hours of routes and attendants, which the ring does not get either.
func servicesToCopy(st *state.State, domain string) changeSet {
	all := changeSet{}
	for u := range st.AllMMTel() {
		u.Internal = goneFrom(st, domain, u.Internal)
		for _, impi := range namesInRing(st, domain, u.IMPI) {
			all.add(copiedPrefix+mmtelKey(impi), impi, u)
		}
	}
	for c := range st.Callers() {
		if c.Networks == "" {
			continue
		}
		for _, impi := range namesInRing(st, domain, c.IMPI) {
			all.add(copiedPrefix+shardOf(callersPrefix, impi, userShards), impi, c.Networks)
		}
	}
	for e := range st.Extensions() {
		e.Internal = goneFrom(st, domain, e.Internal)
		_, user := st.SubscriptionByIdentity("sip:" + e.Number + "@" + domain)
		if user { // who gets the calls
			e.Group, e.Room = nil, nil
		}
		if e.Answers() || user && e.Hours != nil {
			all.add(copiedPrefix+extensionKey(e.Number), e.Number, e)
		}
	}
	return all
}

// namesInRing returns the IMPIs that a subscriber of the cluster has in the ring: one for each SIP identity.
func namesInRing(st *state.State, domain, impi string) (names []string) {
	sub, _ := st.Subscription(impi)
	for _, id := range sub.Identities {
		if name, ok := strings.CutPrefix(id.URI, "sip:"); ok && !id.Barred && strings.HasSuffix(name, "@"+domain) {
			names = append(names, name)
		}
	}
	return names
}

// copyChanges returns what makes the copy have just some records.
func (dir *Directory) copyChanges(wanted changeSet) changeSet {
	dir.plan.mu.Lock()
	defer dir.plan.mu.Unlock()
	changes, names := changeSet{}, map[[2]string]bool{} // by key and name
	for key, records := range wanted {
		for _, r := range records {
			names[[2]string{key, r.Name}] = true
			if !bytes.Equal(dir.plan.applied[key][r.Name], r.Value) {
				changes[key] = append(changes[key], r)
			}
		}
	}
	for key, name := range dir.plan.copied {
		if !names[[2]string{key, name}] {
			changes[key] = append(changes[key], kv.Record{Name: name})
		}
	}
	return changes
}

// copied goes through the records of the copy. mu is held.
func (p *plan) copied(yield func(key, name string) bool) {
	for key, records := range p.applied {
		if !strings.HasPrefix(key, copiedPrefix) {
			continue
		}
		for name := range records {
			if !yield(key, name) {
				return
			}
		}
	}
}

// services returns what the ring and the cluster have set for a user. mu is held.
func (p *plan) services(impi string) (own, copied state.MMTel) {
	return p.servicesOf(impi, p.listing(impi))
}

// servicesOf is services for the holder of a listing.
func (p *plan) servicesOf(impi string, l listing) (own, copied state.MMTel) {
	key := mmtelKey(impi)
	return decodeMMTel(impi, p.applied[key][heldName(impi, l.Since)]), decodeMMTel(impi, p.applied[copiedPrefix+key][impi])
}

// extensions returns what the ring and the cluster have set for a number. mu is held.
func (p *plan) extensions(number string) (own, copied state.Extension) {
	return p.extensionsOf(number, p.listing(number+"@"+p.domain))
}

// extensionsOf is extensions for the holder of a listing.
func (p *plan) extensionsOf(number string, l listing) (own, copied state.Extension) {
	key, name := extensionKey(number), heldName(number, p.extensionHolder(number, l))
	return decodeExtension(number, p.applied[key][name]), decodeExtension(number, p.applied[copiedPrefix+key][number])
}

// mmtel returns the services in force: each as the ring has set it, or else the cluster. mu is held.
func (p *plan) mmtel(impi string, l listing) state.MMTel {
	own, copied := p.servicesOf(impi, l)
	return state.Merge(copied, &state.MMTel{IMPI: impi}, own)
}

// extensionInForce gives a user of the ring nothing of the cluster's group or room of that number.
func extensionInForce(own, copied state.Extension, hasUser bool) state.Extension {
	if own.Empty() && (!hasUser || !copied.Answers()) {
		return copied
	}
	return own
}

// differing returns the set of the fields in which the services of one user differ.
func differing(a, b state.MMTel) (fields uint64) {
	a.Internal, b.Internal = nil, nil // which is no service
	x, y := reflect.ValueOf(a), reflect.ValueOf(b)
	for i := range x.NumField() {
		if !reflect.DeepEqual(x.Field(i).Interface(), y.Field(i).Interface()) {
			fields |= 1 << i
		}
	}
	return fields
}

func fieldsSet(u state.MMTel) uint64 { return differing(u, state.MMTel{IMPI: u.IMPI}) }

// checkOwnEdit refuses a change of what only the cluster has set: its own calls would not follow.
func (dir *Directory) checkOwnEdit(d *state.DialPlanChange) error {
	const advice = "change it at a node of the cluster"
	dir.plan.mu.Lock()
	defer dir.plan.mu.Unlock()
	if u := d.PutMMTel; u != nil && d.BaseMMTel != nil {
		if own, copied := dir.plan.services(u.IMPI); differing(*u, *d.BaseMMTel)&fieldsSet(copied)&^fieldsSet(own) != 0 {
			return api.Errorf(api.Conflict, "this service of %s is set at the cluster", u.IMPI).Advise(advice)
		}
	}
	if e := d.PutExtension; e != nil {
		_, inForce := dir.State().Extension(e.Number)
		if own, copied := dir.plan.extensions(e.Number); inForce && own.Empty() && !copied.Empty() {
			return api.Errorf(api.Conflict, "the group, room or hours of %s are set at the cluster", e.Number).Advise(advice)
		}
	}
	return nil
}

// overrides reports whether the ring's setting for an IMPI or a number hides the cluster's. mu is held.
func (p *plan) overrides(name string) bool {
	if own, copied := p.extensions(name); !own.Empty() && !copied.Empty() {
		own.Internal, copied.Internal = nil, nil
		return !reflect.DeepEqual(own, copied)
	}
	own, copied := p.services(name)
	return differing(own, copied)&fieldsSet(own)&fieldsSet(copied) != 0
}

func (dir *Directory) logOverride(name string) {
	if dir.plan.overrides(name) {
		dir.cfg.Log.Warn("a setting of the ring overrides the cluster's for the ring's calls; remove one of them", "of", name)
	}
}

// Overrides warns of the first few users and numbers for which the ring's setting hides the cluster's.
func (dir *Directory) Overrides() (warnings []string) {
	dir.plan.mu.Lock()
	defer dir.plan.mu.Unlock()
	for _, name := range dir.plan.copied {
		if dir.plan.overrides(name) {
			warnings = append(warnings, "the ring's setting for "+name+" overrides the cluster's for the ring's calls; remove one of them")
		}
	}
	slices.Sort(warnings)
	return warnings[:min(len(warnings), maxOverrides)]
}

// WithoutCopy returns the commands that leave an identity only the services that the ring has set;
// nil if the cluster has set none.
func (dir *Directory) WithoutCopy(aor string) []state.Command {
	impi := strings.TrimPrefix(aor, "sip:")
	dir.plan.mu.Lock()
	defer dir.plan.mu.Unlock()
	services, copiedServices := dir.plan.services(impi)
	extension, copiedExtension := dir.plan.extensions(userPart(impi))
	if copiedServices.Empty() && copiedExtension.Empty() {
		return nil
	}
	return []state.Command{services.Put(), extension.Put()}
}
