package pn

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/media/mediaserver/kv"
)

// Users' services and extensions are shared records of the dial plan. The owner of a key merges
// the edits of its records one at a time, since the proposer's copy may be stale.
const (
	mmtelPrefix      = dialPrefix + "mmtel/"      // and a shard: state.MMTel by IMPI
	extensionsPrefix = dialPrefix + "extensions/" // and a shard: state.Extension by number
)

func mmtelKey(impi string) string { return shardOf(mmtelPrefix, impi, userShards) }

func extensionKey(number string) string { return shardOf(extensionsPrefix, number, userShards) }

func userPart(impi string) string {
	user, _, _ := strings.Cut(impi, "@")
	return user
}

func decodeMMTel(impi string, value []byte) (u state.MMTel) {
	if decoding.Unmarshal(value, &u) != nil { // deleted or damaged
		u = state.MMTel{}
	}
	u.IMPI = impi
	return u
}

func decodeExtension(number string, value []byte) (e state.Extension) {
	if decoding.Unmarshal(value, &e) != nil { // deleted or damaged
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
func (p *PN) storeServices(ctx context.Context, d *state.DialPlanChange) error {
	if err := p.checkOwnEdit(d); err != nil {
		return err
	}
	edits := map[string]state.DialPlanChange{}
	if u := d.PutMMTel; u != nil {
		edits[mmtelKey(u.IMPI)] = state.DialPlanChange{PutMMTel: u, BaseMMTel: d.BaseMMTel}
	}
	if e := d.PutExtension; e != nil {
		edits[extensionKey(e.Number)] = state.DialPlanChange{PutExtension: e, BaseExtension: d.BaseExtension}
	}
	for key, edit := range edits {
		body, _ := cbor.Marshal(edit) // its types always encode
		err := p.share(ctx, key)
		if err == nil {
			err = p.askAsKeeper(ctx, query{Op: mergeOp, Key: key, Body: body})
		}
		if p.refreshPlan(key); err != nil {
			return fmt.Errorf("store the dial plan: %w", err)
		}
	}
	return errors.Join(p.keepNightRight(ctx, d.PutExtension), p.keepLaterServices(ctx, d.PutMMTel))
}

// merge answers a mergeOp.
func (p *PN) merge(ctx context.Context, q query) error {
	var d state.DialPlanChange
	if err := decoding.Unmarshal(q.Body, &d); err != nil {
		return err
	}
	select {
	case p.copies.merging <- struct{}{}:
		defer func() { <-p.copies.merging }()
	case <-ctx.Done():
		return ctx.Err()
	}
	stored, err := p.get(q.Key)
	if err != nil {
		return err
	}
	if u := d.PutMMTel; u != nil {
		r, _ := kv.Find(stored, u.IMPI)
		q.Records = append(q.Records, serviceRecord(u.IMPI, state.Merge(decodeMMTel(u.IMPI, r.Value), d.BaseMMTel, *u)))
	}
	if e := d.PutExtension; e != nil {
		r, _ := kv.Find(stored, e.Number)
		merged := state.Merge(decodeExtension(e.Number, r.Value), d.BaseExtension, *e)
		if merged.Validate() != nil {
			return fmt.Errorf("%s has been changed at the same time", e.Number)
		}
		q.Records = append(q.Records, serviceRecord(e.Number, merged))
	}
	return p.put(ctx, q.Key, q.Records)
}

// serviceCommands returns what follows the listingCommands of an identity, which may drop its
// services and hours: only their records say whether it has any. plan.mu is held.
func (p *PN) serviceCommands(impi string, l listing) (cmds []state.Command) {
	if u := p.plan.mmtel(impi); l.Subscriber && !u.Empty() {
		cmds = append(cmds, u.Put())
	}
	if own, copied := p.plan.extensions(userPart(impi)); !own.Empty() || !copied.Empty() {
		cmds = append(cmds, extensionInForce(own, copied, l.Subscriber || l.Attendant).Put())
	}
	return cmds
}

// applyMMTel leaves the users who are not in the directory yet to applyDirectory.
func (p *PN) applyMMTel(changed map[string][]byte) error {
	var cmds []state.Command
	for impi := range changed {
		if _, ok := p.state().Subscription(impi); ok {
			cmds = append(cmds, p.plan.mmtel(impi).Put())
		}
		p.logOverride(impi)
	}
	return p.applyCommands(cmds...)
}

func (p *PN) applyExtensions(changed map[string][]byte) error {
	var cmds []state.Command
	for number := range changed {
		own, copied := p.plan.extensions(number)
		cmds = append(cmds, extensionInForce(own, copied, dialplan.HasUser(p.state(), "sip:"+number+"@"+p.cfg.Home.Domain)).Put())
		p.logOverride(number)
	}
	return p.applyCommands(cmds...)
}

// dropServices adds the deletion of what the dial plan has of a former subscriber to some changes.
// The hours of a public number are those of its route.
func (p *PN) dropServices(changes changeSet, aor string, withHours bool) {
	p.plan.mu.Lock()
	defer p.plan.mu.Unlock()
	impi := strings.TrimPrefix(aor, "sip:")
	for _, key := range []string{shardOf(callersPrefix, impi, userShards), mmtelKey(impi)} {
		if p.plan.applied[key][impi] != nil {
			changes.add(key, impi, nil)
		}
	}
	if e, _ := p.plan.extensions(userPart(impi)); withHours && e.Hours != nil && !e.Answers() && !strings.HasPrefix(e.Number, "+") {
		changes.replace(extensionKey(e.Number), kv.Record{Name: e.Number})
	}
	p.plan.dropNightRights(changes, impi)
}

// dropNightRights adds the extensions that name a subscriber for their night switch to some changes,
// without that subscriber. mu is held.
func (p *plan) dropNightRights(changes changeSet, impi string) {
	for key, records := range p.applied {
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

// Vacate comes before an identity gets a new subscriber. It deletes the services and hours that the
// last one has left, as in a branch that was cut off during the removal.
func (p *PN) Vacate(ctx context.Context, aor string) error {
	changes := changeSet{}
	p.dropServices(changes, aor, !listingIn(p.state(), aor).Attendant)
	if len(changes) == 0 || !p.ring.Complete() || p.servesAlone(aor) { // the subscriber may be with the PNs that are down
		return nil
	}
	return p.storePlan(ctx, changes)
}
