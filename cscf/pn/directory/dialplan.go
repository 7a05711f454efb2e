package directory

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/fxamacker/cbor/v2"
	"golang.org/x/sync/errgroup"

	"bellwether/controller/state"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/service/dialplan"
	"bellwether/media/mediaserver/kv"
)

// The dial plan is shared records, one for each trunk, route, caller and setting, so both sides
// of a partition keep their changes. Each PN applies them to its state.
const (
	dialPrefix      = "dial/"
	dialSettingsKey = dialPrefix + "settings" // values by name
	trunkPrefix     = dialPrefix + "trunk/"   // and its name: a storedTrunk
	routesPrefix    = dialPrefix + "routes/"  // and a shard: state.Routes
	callersPrefix   = dialPrefix + "callers/" // and a shard: state.Callers by the heldName of the IMPI
	trunkName       = "trunk"

	routeShards = 256
	userShards  = 64
	storeWidth  = 16 // keys that are written at a time
)

type storedTrunk struct {
	Trunk state.Trunk   `cbor:"1,keyasint"`
	Site  dialplan.Site `cbor:"2,keyasint"`
}

// plan is what a PN has applied to its state.
type plan struct {
	sites  atomic.Pointer[dialplan.Sites]
	domain string

	mu        sync.Mutex                   // for a change of the state
	applied   map[string]map[string][]byte // the values by key and name
	userSites map[string]string            // the listing.Site of each IMPI that has one
}

func shardOf(prefix, name string, shards uint32) string {
	return fmt.Sprintf("%s%02x", prefix, crc32.ChecksumIEEE([]byte(name))%shards)
}

func isPlanKey(key string) bool {
	return strings.HasPrefix(strings.TrimPrefix(key, copiedPrefix), dialPrefix)
}

func routeKey(r *state.Route) (key, name string) {
	name = recordName("", r.ID())
	return shardOf(routesPrefix, name, routeShards), name
}

// DialPlan returns a state with the ring's dial plan as this PN has it, and the PN of each trunk.
func (dir *Directory) DialPlan() (*state.State, dialplan.Sites) {
	st := dir.State() // the sites change first
	return st, *dir.plan.sites.Load()
}

// loadPlan applies this PN's copies, and has their changes followed.
func (dir *Directory) loadPlan() {
	seen := state.New()
	dir.WatchShared(func(key string) {
		if isPlanKey(key) || strings.HasPrefix(key, directoryPrefix) {
			dir.refreshPlan(key)
		}
		now := dir.State()
		dir.reportConfined(seen, now)
		seen = now
	})
	dir.refreshPlan(slices.Concat(dir.SharedKeys(trunkPrefix), dir.SharedKeys(directoryPrefix), dir.SharedKeys(dialPrefix), dir.SharedKeys(copiedPrefix))...)
}

// applyCommands changes the state, and returns the first refusal. plan.mu is held.
func (dir *Directory) applyCommands(cmds ...state.Command) error {
	st := dir.State()
	st, results := st.Apply(st.Index()+1, cmds)
	dir.st.Store(st)
	for _, r := range results {
		if r.Err != nil {
			return r.Err
		}
	}
	return nil
}

// refreshPlan applies what has changed in the copies of some keys.
func (dir *Directory) refreshPlan(keys ...string) {
	dir.plan.mu.Lock()
	defer dir.plan.mu.Unlock()
	for _, key := range keys {
		before, now := dir.plan.applied[key], map[string][]byte{}
		for _, r := range dir.Shared(key) {
			now[r.Name] = r.Value
		}
		changed := maps.Clone(now) // nil for a record that is gone
		for name, value := range before {
			if changed[name] = now[name]; bytes.Equal(value, now[name]) {
				delete(changed, name)
			}
		}
		if dir.plan.applied[key] = now; len(changed) == 0 {
			continue
		}
		var err error
		switch {
		case key == locationsKey:
			dir.applyLocations()
		case key == dialSettingsKey:
			err = dir.applySettings(changed)
			dir.applyLocations()
		case strings.HasPrefix(key, trunkPrefix):
			err = dir.applyTrunk(key[len(trunkPrefix):], now[trunkName])
		case strings.HasPrefix(key, routesPrefix):
			err = dir.applyRoutes(before, changed)
		case strings.HasPrefix(key, callersPrefix), strings.HasPrefix(key, copiedPrefix+callersPrefix):
			err = dir.applyCallers(changed)
		case strings.HasPrefix(key, mmtelPrefix), strings.HasPrefix(key, copiedPrefix+mmtelPrefix):
			err = dir.applyMMTel(changed)
		case strings.HasPrefix(key, extensionsPrefix), strings.HasPrefix(key, copiedPrefix+extensionsPrefix):
			err = dir.applyExtensions(changed)
		case strings.HasPrefix(key, directoryPrefix):
			err = dir.applyDirectory(changed)
		}
		if err != nil {
			dir.cfg.Log.Warn("a part of the dial plan is not in force", "key", key, "err", err)
		}
	}
}

func (dir *Directory) applySettings(changed map[string][]byte) (err error) {
	for name, value := range changed {
		if strings.HasPrefix(name, "dial.") || strings.HasPrefix(name, "alarms.") || slices.Contains([]string{state.MediaDSCPSetting, state.MediaRelaySetting, state.MediaSRTPSetting}, name) {
			err = errors.Join(err, dir.applyCommands(state.Command{Set: &state.Set{Name: name, Value: string(value)}}))
		}
	}
	return err
}

func (dir *Directory) applyTrunk(name string, value []byte) error {
	st, sites := dir.DialPlan()
	_, existed := st.Trunk(name)
	if value == nil {
		if !existed {
			return nil
		}
		return errors.Join(dir.changeRoutes(dir.routesOf(name), nil), dir.applyCommands(state.Command{DialPlan: &state.DialPlanChange{RemoveTrunk: name}}))
	}
	var t storedTrunk
	if err := peers.Decoding.Unmarshal(value, &t); err != nil {
		return err
	}
	sites.Trunks = maps.Clone(sites.Trunks)
	sites.Trunks[name], t.Trunk.Name = t.Site, name
	dir.plan.sites.Store(&sites)
	if err := dir.applyCommands(state.PutTrunk(t.Trunk)); err != nil || existed {
		return err
	}
	return dir.changeRoutes(nil, dir.routesOf(name)) // which have come before it
}

// routesOf returns the stored routes that name a trunk. plan.mu is held.
func (dir *Directory) routesOf(trunk string) (routes []state.Route) {
	for key, records := range dir.plan.applied {
		if !strings.HasPrefix(key, routesPrefix) {
			continue
		}
		for _, value := range records {
			var r state.Route
			if bytes.Contains(value, []byte(trunk)) && peers.Decoding.Unmarshal(value, &r) == nil && (r.Trunk == trunk || r.From == trunk) {
				routes = append(routes, r)
			}
		}
	}
	return routes
}

func (dir *Directory) applyRoutes(before, changed map[string][]byte) error {
	var remove, put []state.Route
	for name, value := range changed {
		list := &put
		if value == nil {
			list, value = &remove, before[name]
		}
		if r := (state.Route{}); peers.Decoding.Unmarshal(value, &r) == nil {
			*list = append(*list, r)
		}
	}
	return dir.changeRoutes(remove, put)
}

// changeRoutes leaves out a route whose trunk is missing, or that the state refuses.
func (dir *Directory) changeRoutes(remove, put []state.Route) (err error) {
	for part := range slices.Chunk(remove, state.MaxRouteChanges) {
		err = errors.Join(err, dir.applyCommands(state.Command{DialPlan: &state.DialPlanChange{RemoveRoutes: part}}))
	}
	missing := func(trunk string) bool {
		_, ok := dir.State().Trunk(trunk)
		return !ok && trunk != ""
	}
	put = slices.DeleteFunc(put, func(r state.Route) bool { return missing(r.Trunk) || missing(r.From) })
	for part := range slices.Chunk(put, state.MaxRouteChanges) {
		if dir.applyCommands(state.PutRoutes(part...)) == nil {
			continue
		}
		for _, r := range part {
			if refusal := dir.applyCommands(state.PutRoutes(r)); refusal != nil {
				err = refusal
			}
		}
	}
	return err
}

// applyCallers leaves out those who are not in the directory yet.
func (dir *Directory) applyCallers(changed map[string][]byte) error {
	var cmds []state.Command
	for name := range changed {
		impi, _ := cutHolder(name)
		if _, ok := dir.State().Subscription(impi); ok {
			cmds = append(cmds, putCaller(dir.plan.caller(impi, dir.plan.listing(impi))))
		}
	}
	return dir.applyCommands(cmds...)
}

// caller returns the settings of a listing's holder. The networks that the cluster has for a user
// hold at the ring too. mu is held.
func (p *plan) caller(impi string, l listing) (c state.Caller) {
	key := shardOf(callersPrefix, impi, userShards)
	if value := p.applied[key][heldName(impi, l.Since)]; value != nil {
		_ = peers.Decoding.Unmarshal(value, &c) // a damaged one has no settings
	}
	if value := p.applied[copiedPrefix+key][impi]; value != nil {
		_ = peers.Decoding.Unmarshal(value, &c.Networks)
	}
	c.IMPI = impi
	return c
}

func putCaller(c state.Caller) state.Command {
	return state.Command{DialPlan: &state.DialPlanChange{PutCaller: &c}}
}

// changeSet is records to store, by key.
type changeSet map[string][]kv.Record

// add encodes a value; nil deletes the record.
func (c changeSet) add(key, name string, value any) {
	r := kv.Record{Name: name}
	if value != nil {
		r.Value, _ = cbor.Marshal(value) // its types always encode
	}
	c[key] = append(c[key], r)
}

func (c changeSet) remove(routes []state.Route) {
	for _, r := range routes {
		key, name := routeKey(&r)
		c.add(key, name, nil)
	}
}

// storePlan stores records, and returns when they are in force at this PN.
func (dir *Directory) storePlan(ctx context.Context, changes changeSet) error {
	puts, ctx := errgroup.WithContext(ctx)
	puts.SetLimit(storeWidth)
	for key, records := range changes {
		puts.Go(func() error { return dir.PutShared(ctx, key, records...) })
	}
	err := puts.Wait()
	dir.refreshPlan(slices.Collect(maps.Keys(changes))...)
	return err
}

// ChangeDialPlan stores what some commands change of trunks, routes, callers, users' services,
// extensions and the settings of the dial plan; new routes before removals. sites has the trunks
// that they put. After an error a part may be stored.
func (dir *Directory) ChangeDialPlan(ctx context.Context, cmds []state.Command, sites dialplan.Sites) error {
	leftovers, puts, removals, trunkRemovals := changeSet{}, changeSet{}, changeSet{}, changeSet{}
	for _, cmd := range cmds {
		if s := cmd.Set; s != nil && s.Value == "" {
			puts.add(dialSettingsKey, s.Name, nil)
		} else if s != nil {
			puts[dialSettingsKey] = append(puts[dialSettingsKey], kv.Record{Name: s.Name, Value: []byte(s.Value)})
		}
		d := cmd.DialPlan
		if d == nil {
			continue
		}
		if t := d.PutTrunk; t != nil {
			puts.add(trunkPrefix+t.Name, trunkName, storedTrunk{*t, sites.Trunks[t.Name]})
		}
		if d.PutTrunk != nil && d.New { // a former trunk of this name may have got routes during a partition
			dir.plan.mu.Lock()
			leftovers.remove(dir.routesOf(d.PutTrunk.Name))
			dir.plan.mu.Unlock()
		}
		for _, r := range d.PutRoutes {
			key, name := routeKey(&r)
			puts.add(key, name, r)
		}
		if removals.remove(d.RemoveRoutes); d.RemoveTrunk != "" {
			trunkRemovals.add(trunkPrefix+d.RemoveTrunk, trunkName, nil)
		}
		if err := dir.storeServices(ctx, d); err != nil {
			return err
		}
		if c := d.PutCaller; c != nil && *c == (state.Caller{IMPI: c.IMPI}) {
			puts.add(shardOf(callersPrefix, c.IMPI, userShards), heldName(c.IMPI, dir.listingNow(ctx, c.IMPI).Since), nil)
		} else if c != nil {
			puts.add(shardOf(callersPrefix, c.IMPI, userShards), heldName(c.IMPI, dir.listingNow(ctx, c.IMPI).Since), c)
		}
	}
	for _, changes := range []changeSet{leftovers, puts, removals, trunkRemovals} {
		if err := dir.storePlan(ctx, changes); err != nil {
			return fmt.Errorf("store the dial plan: %w", err)
		}
	}
	for _, cmd := range cmds {
		if d := cmd.DialPlan; d != nil && d.PutCaller != nil && d.PutCaller.Networks != "" {
			dir.deregisterOutside(ctx, *d.PutCaller)
		}
	}
	return nil
}

// State returns the PN as a cluster of one node with one P-CSCF group, for the parts that it shares with a cluster.
func (dir *Directory) State() *state.State { return dir.st.Load() }

// Sites returns the PN of each trunk, for a caller at this PN.
func (dir *Directory) Sites() dialplan.Sites { return *dir.plan.sites.Load() }

// ApplyHere changes the state of this PN alone, and stores nothing.
func (dir *Directory) ApplyHere(cmds ...state.Command) error {
	dir.plan.mu.Lock()
	defer dir.plan.mu.Unlock()
	return dir.applyCommands(cmds...)
}
