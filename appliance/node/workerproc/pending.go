package workerproc

import (
	"errors"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/eventrouter"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha"
)

// pendingPrefix begins the keys of INVITEs in progress in a group's records.
const pendingPrefix = "pending/"

// keepingEnv is a shardEnv whose INVITEs are records of the group, so that
// whoever serves it next goes on with them.
type keepingEnv struct{ *shardEnv }

var _ transaction.Keeper = keepingEnv{}

// Keep stores a record. What has to wait for it waits for the standby, not for
// the disk.
func (v keepingEnv) Keep(key string, record []byte, until time.Time, done func(error)) {
	e := v.e
	if done != nil {
		e.unacknowledged.add(e.p.clock())
	}
	e.store().PutVolatile(e.group.ID, pendingPrefix+key, record, until, func(err error) {
		if done == nil {
			return
		}
		switch e.unacknowledged.remove(e.p.clock()); {
		case errors.Is(err, ha.ErrNotServing):
			err = transaction.ErrDeposed
		case err != nil:
			e.p.count("invite_not_kept")
		}
		v.Post(func() { done(err) })
	})
}

// Drop removes a record.
func (v keepingEnv) Drop(key string) {
	if e := v.e; !e.stopped.Load() {
		e.p.store.DeleteVolatile(e.group.ID, pendingPrefix+key, nil)
	}
}

// heritage is an INVITE that was in progress, and what was noted of it later.
type heritage struct {
	key           string
	whole, update []byte
}

// inherit finds the INVITEs that were in progress when the group was last
// served, by the shard of their Call-ID.
func (e *engine) inherit() {
	now := time.Now()
	found := map[string]heritage{}
	e.p.store.Range(e.group.ID, func(r ha.Record) bool {
		if !strings.HasPrefix(r.Key, pendingPrefix) || r.Expired(now) {
			return true
		}
		key, isUpdate := strings.CutSuffix(r.Key, transaction.UpdateSuffix)
		h := found[key]
		if r.Value = transaction.Rebase(r.Value, r.Expires); isUpdate {
			h.update = r.Value
		} else {
			h.whole = r.Value
		}
		found[key] = h
		return true
	})
	if len(found) == 0 {
		return
	}
	e.inherited = make([][]heritage, eventrouter.Shards)
	for key, h := range found {
		if h.key = key; h.whole == nil { // it was about to be removed
			e.forget(h)
			continue
		}
		callID, err := transaction.RecordCallID(h.whole)
		if err != nil {
			e.p.log.Error("load a record", "group", e.group.ID, "key", key, "err", err)
			e.forget(h)
			continue
		}
		shard := e.p.router.Shard(eventrouter.Key(callID))
		if e.inherited[shard] == nil {
			e.heirs = append(e.heirs, shard)
		}
		e.inherited[shard] = append(e.inherited[shard], h)
	}
}

// forget removes what nobody can go on with.
func (e *engine) forget(h heritage) {
	e.store().Delete(e.group.ID, h.key, nil)
	if h.update != nil {
		e.store().Delete(e.group.ID, h.key+transaction.UpdateSuffix, nil)
	}
}

// goOn lets the shards go on with what they inherited, once everybody of this
// process who may take part is there.
func (e *engine) goOn() {
	for _, shard := range e.heirs {
		e.goOnIn(shard)
	}
}

func (e *engine) goOnIn(shard int) {
	e.p.router.Post(shard, event{eng: e, fn: func() {
		switch {
		case e.stopped.Load():
		case !e.speaks(): // nothing would leave
			time.AfterFunc(silentAgain, func() { e.goOnIn(shard) })
		default:
			e.layer(shard)
		}
	}})
}

// recoverIn gives a new layer what its shard inherited, before anything else
// reaches it.
func (e *engine) recoverIn(shard int, l *transaction.Layer) {
	if e.inherited == nil {
		return
	}
	list := e.inherited[shard]
	e.inherited[shard] = nil
	for _, h := range list {
		if err := l.Recover(h.whole, h.update); err != nil {
			e.p.log.Error("resume a call", "group", e.group.ID, "key", h.key, "err", err)
			e.forget(h)
		}
	}
}

// settleIn is what a group's new server needs to be there.
const settleIn = 150 * time.Millisecond

// tellMoved lets all layers send again, to groups that have another server or
// another epoch than before, what may have been lost on the way to the last one.
func (p *Process) tellMoved(before, now *state.State) {
	for n := range now.Nodes() {
		if holder := now.Holder(n.Name); holder != before.Holder(n.Name) {
			p.reconnected(holder)
		}
	}
	var moved []uint32
	for g := range now.Groups() {
		if old, ok := before.Group(g.ID); ok && old.Epoch != g.Epoch && g.Serving != "" {
			moved = append(moved, g.ID)
		}
	}
	if len(moved) == 0 {
		return
	}
	p.afterInLayers(settleIn, func(l *transaction.Layer) {
		for _, g := range moved {
			l.Moved(g)
		}
	})
}

// servesWithin is what a front that is back needs to serve its addresses, with an election.
const servesWithin = 2 * time.Second

// reconnected tells all layers that the flows at a node's front may have lost messages.
func (p *Process) reconnected(node string) {
	p.afterInLayers(servesWithin, func(l *transaction.Layer) {
		l.Reconnected(func(f sipmsg.Flow) bool { return p.owner(f) == node })
	})
}

// afterInLayers calls fn later for each layer, in its shard.
func (p *Process) afterInLayers(d time.Duration, fn func(*transaction.Layer)) {
	time.AfterFunc(d, func() {
		for shard := range eventrouter.Shards {
			p.router.Post(shard, event{fn: func() {
				for _, e := range *p.engines.Load() {
					if l := e.layers[shard]; l != nil {
						fn(l)
					}
				}
			}})
		}
	})
}
