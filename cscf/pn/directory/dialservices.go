package directory

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/state"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/service/dialplan"
	"bellwether/media/mediaserver/kv"
)

// Users' services and extensions are shared records of the dial plan. The owner of a key merges
// the edits of its records one at a time, since the proposer's copy may be stale.
const (
	mmtelPrefix      = dialPrefix + "mmtel/"      // and a shard: state.MMTel by the heldName of the IMPI
	extensionsPrefix = dialPrefix + "extensions/" // and a shard: state.Extension by number; see extensionHolder
)

func mmtelKey(impi string) string { return shardOf(mmtelPrefix, impi, userShards) }

func extensionKey(number string) string { return shardOf(extensionsPrefix, number, userShards) }

func userPart(impi string) string {
	user, _, _ := strings.Cut(impi, "@")
	return user
}

func decodeMMTel(impi string, value []byte) (u state.MMTel) {
	if peers.Decoding.Unmarshal(value, &u) != nil { // deleted or damaged
		u = state.MMTel{}
	}
	u.IMPI = impi
	return u
}

func decodeExtension(number string, value []byte) (e state.Extension) {
	if peers.Decoding.Unmarshal(value, &e) != nil { // deleted or damaged
		e = state.Extension{}
	}
	e.Number = number
	return e
}

// serviceRecord encodes services or an extension; empty ones are deleted.
func serviceRecord(name string, value interface{ Empty() bool }) kv.Record {
	r := kv.Record{Name: name}
	if !value.Empty() {
		r.Value, _ = cbor.Marshal(value) // its types always encode
	}
	return r
}

// storeServices stores the user's services and the extension of a change, and returns when they
// are in force at this PN.
func (dir *Directory) storeServices(ctx context.Context, d *state.DialPlanChange) error {
	if err := dir.checkOwnEdit(d); err != nil {
		return err
	}
	return errors.Join(dir.storeMMTel(ctx, d.PutMMTel, d.BaseMMTel), dir.storeExtension(ctx, d.PutExtension, d.BaseExtension))
}

func (dir *Directory) storeMMTel(ctx context.Context, u, base *state.MMTel) error {
	if u == nil {
		return nil
	}
	since := dir.listingNow(ctx, u.IMPI).Since
	return dir.storeEdit(ctx, mmtelKey(u.IMPI), since, state.DialPlanChange{PutMMTel: u, BaseMMTel: base})
}

func (dir *Directory) storeExtension(ctx context.Context, e, base *state.Extension) error {
	if e == nil {
		return nil
	}
	hadGroup := dir.hadGroup(e.Number, base)
	if !hadGroup && e.Group != nil {
		if err := dir.beginGroup(ctx, e.Number); err != nil {
			return err
		}
	}
	var l listing
	if !e.Answers() && !strings.HasPrefix(e.Number, "+") {
		l = dir.listingNow(ctx, e.Number+"@"+dir.cfg.Home.Domain)
	}
	dir.plan.mu.Lock()
	since := dir.plan.extensionHolder(e.Number, l)
	dir.plan.mu.Unlock()
	err := dir.storeEdit(ctx, extensionKey(e.Number), since, state.DialPlanChange{PutExtension: e, BaseExtension: base})
	if now, _ := dir.State().Extension(e.Number); err == nil && hadGroup && e.Group == nil && now.Group == nil {
		dir.endGroup(ctx, e.Number)
	}
	return err
}

func (dir *Directory) storeEdit(ctx context.Context, key string, since uint64, edit state.DialPlanChange) error {
	body, _ := cbor.Marshal(edit) // its types always encode
	err := dir.share(ctx, key)
	if err == nil {
		err = dir.askAsKeeper(ctx, peers.Query{Op: peers.MergeOp, Key: key, Body: body, Since: since})
	}
	if dir.refreshPlan(key); err != nil {
		return fmt.Errorf("store the dial plan: %w", err)
	}
	return nil
}

// extensionHolder returns the Since in the name of a number's record. A user's hours are the holder's.
// A group, a room, and the hours of an attendant or of a public number's route are nobody's. mu is held.
func (p *plan) extensionHolder(number string, l listing) uint64 {
	if l.Since == 0 || strings.HasPrefix(number, "+") {
		return 0
	}
	if e := decodeExtension(number, p.applied[extensionKey(number)][number]); e.Answers() || l.Attendant && !e.Empty() {
		return 0
	}
	return l.Since
}

// merge answers a mergeOp.
func (dir *Directory) merge(ctx context.Context, q peers.Query) error {
	var d state.DialPlanChange
	if err := peers.Decoding.Unmarshal(q.Body, &d); err != nil {
		return err
	}
	select {
	case dir.copies.merging <- struct{}{}:
		defer func() { <-dir.copies.merging }()
	case <-ctx.Done():
		return ctx.Err()
	}
	stored, err := dir.Owned(q.Key)
	if err != nil {
		return err
	}
	if u := d.PutMMTel; u != nil {
		name := heldName(u.IMPI, q.Since)
		r, _ := kv.Find(stored, name)
		q.Records = append(q.Records, serviceRecord(name, state.Merge(decodeMMTel(u.IMPI, r.Value), d.BaseMMTel, *u)))
	}
	if e := d.PutExtension; e != nil {
		name := heldName(e.Number, q.Since)
		r, _ := kv.Find(stored, name)
		merged := state.Merge(decodeExtension(e.Number, r.Value), d.BaseExtension, *e)
		if merged.Validate() != nil {
			return fmt.Errorf("%s has been changed at the same time", e.Number)
		}
		q.Records = append(q.Records, serviceRecord(name, merged))
	}
	return dir.put(ctx, q.Key, q.Records, listing{})
}

// serviceCommands returns what follows the listingCommands of an identity, which may drop its
// services and hours: only their records say whether it has any. plan.mu is held.
func (dir *Directory) serviceCommands(impi string, l listing) (cmds []state.Command) {
	if caller := dir.plan.caller(impi, l); l.Subscriber && caller != (state.Caller{IMPI: impi}) {
		cmds = append(cmds, putCaller(caller))
	}
	if u := dir.plan.mmtel(impi, l); l.Subscriber && !u.Empty() {
		cmds = append(cmds, u.Put())
	}
	_, had := dir.State().Extension(userPart(impi))
	if own, copied := dir.plan.extensionsOf(userPart(impi), l); had || !own.Empty() || !copied.Empty() {
		cmds = append(cmds, extensionInForce(own, copied, l.Subscriber || l.Attendant).Put())
	}
	return cmds
}

// applyMMTel leaves the users who are not in the directory yet to applyDirectory.
func (dir *Directory) applyMMTel(changed map[string][]byte) error {
	var cmds []state.Command
	for name := range changed {
		impi, _ := cutHolder(name)
		if _, ok := dir.State().Subscription(impi); ok {
			cmds = append(cmds, dir.plan.mmtel(impi, dir.plan.listing(impi)).Put())
		}
		dir.logOverride(impi)
	}
	return dir.applyCommands(cmds...)
}

func (dir *Directory) applyExtensions(changed map[string][]byte) error {
	var cmds []state.Command
	for name := range changed {
		number, _ := cutHolder(name)
		own, copied := dir.plan.extensions(number)
		cmds = append(cmds, extensionInForce(own, copied, dialplan.HasUser(dir.State(), "sip:"+number+"@"+dir.cfg.Home.Domain)).Put())
		dir.logOverride(number)
	}
	return dir.applyCommands(cmds...)
}

// dropServices adds the deletion of what the dial plan has of some former holders to some changes.
// The holder 0 shares the name of its hours with others, so those go only with withHours.
func (dir *Directory) dropServices(changes changeSet, aor string, ended []uint64, withHours bool) {
	dir.plan.mu.Lock()
	defer dir.plan.mu.Unlock()
	impi := strings.TrimPrefix(aor, "sip:")
	for _, since := range ended {
		for _, key := range []string{shardOf(callersPrefix, impi, userShards), mmtelKey(impi)} {
			if name := heldName(impi, since); dir.plan.applied[key][name] != nil {
				changes.replace(key, kv.Record{Name: name})
			}
		}
		number := userPart(impi)
		key, name := extensionKey(number), heldName(number, since)
		e := decodeExtension(number, dir.plan.applied[key][name])
		if e.Hours != nil && (since != 0 || withHours && !e.Answers() && !strings.HasPrefix(number, "+")) {
			changes.replace(key, kv.Record{Name: name})
		}
	}
}

// dropNightRights adds the extensions that name a subscriber for their night switch to some changes,
// without that subscriber.
func (dir *Directory) dropNightRights(changes changeSet, aor string) {
	dir.plan.mu.Lock()
	defer dir.plan.mu.Unlock()
	impi := strings.TrimPrefix(aor, "sip:")
	for key, records := range dir.plan.applied {
		if !strings.HasPrefix(key, extensionsPrefix) {
			continue
		}
		for number, value := range records {
			if !bytes.Contains(value, []byte(impi)) {
				continue
			}
			if i := changes.index(key, number); i >= 0 { // another subscriber leaves at the same time
				value = changes[key][i].Value
			}
			if e, named := decodeExtension(number, value).WithoutNightUser(impi); named {
				changes.replace(key, serviceRecord(number, e))
			}
		}
	}
}

func (c changeSet) index(key, name string) int {
	return slices.IndexFunc(c[key], func(r kv.Record) bool { return r.Name == name })
}

// replace adds a record in place of an earlier one of its name.
func (c changeSet) replace(key string, r kv.Record) {
	if i := c.index(key, r.Name); i >= 0 {
		c[key][i] = r
	} else {
		c[key] = append(c[key], r)
	}
}
