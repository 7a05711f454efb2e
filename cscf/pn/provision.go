package pn

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/fxamacker/cbor/v2"
	"golang.org/x/sync/errgroup"

	"bellwether/controller/state"
	"bellwether/cscf/digest"
	"bellwether/cscf/hss"
	"bellwether/ha"
	"bellwether/media/kv"
)

const (
	provisionInterval = 250 * time.Millisecond
	provisionRetry    = 2 * time.Second
	// auditInterval is how often all subscribers are compared with the ring, which may
	// have lost some with three PNs.
	auditInterval = time.Hour
	// provisionedGroup has a key for each user that this PN may have copied to the ring.
	provisionedGroup = 2
	provisionWidth   = 32 // users at a time
)

// passwordEncoding makes equal passwords equal bytes.
var passwordEncoding, _ = cbor.CoreDetEncOptions().EncMode()

// clusterPasswords returns the password records of a cluster's subscribers, by user.
func clusterPasswords(st *state.State, domain string) map[string][]byte {
	all := map[string][]byte{}
	for sub := range st.Subscribers() {
		if sub.Realm != "" && sub.Realm != domain || len(sub.HA1)+len(sub.ShortHA1) == 0 {
			continue
		}
		short, _, _ := strings.Cut(sub.IMPI, "@")
		password, secrets := Password{}, hss.MultimediaAuthAnswer{IMPI: sub.IMPI, HA1: sub.HA1, ShortHA1: sub.ShortHA1}
		for _, a := range digest.Algorithms {
			for _, name := range []string{sub.IMPI, short} {
				if ha1 := secrets.Secret(name, string(a)); ha1 != "" {
					password.set(a, name, ha1)
				}
			}
		}
		value, _ := passwordEncoding.Marshal(password) // its types always encode
		for _, id := range sub.Identities {
			if !id.Barred && strings.HasPrefix(id.URI, "sip:") && strings.HasSuffix(id.URI, "@"+domain) {
				all[id.URI] = value
			}
		}
	}
	return all
}

// Provision keeps a copy of the cluster's subscribers in the ring, and has the ring send
// call records here, until ctx ends. current is nil while the state may be stale. Every PN
// of the cluster does this; they write the same.
func (p *PN) Provision(ctx context.Context, current func() *state.State) {
	copied := map[string][]byte{} // what the ring is known to have; nil: not known
	p.cfg.Accounts.Range(provisionedGroup, func(r ha.Record) bool { copied[r.Key] = nil; return true })
	var last *state.State
	var audited time.Time
	for pause, failing := time.Duration(0), false; sleep(ctx, pause); {
		pause = provisionInterval
		st, audit := current(), time.Since(audited) > auditInterval
		if st == nil || !audit && last != nil && st.SameSubscribers(last) {
			continue
		}
		var err error
		if audit {
			for user := range copied {
				copied[user] = nil
			}
			if err = p.Put(ctx, clusterKey, kv.Record{Name: string(p.self), Value: []byte{1}}); err == nil {
				audited = time.Now()
			}
		}
		if last = nil; err == nil {
			err = p.copyPasswords(ctx, clusterPasswords(st, p.cfg.Home.Domain), copied)
		}
		if err == nil {
			last = st
		} else if pause = provisionRetry; !failing && ctx.Err() == nil {
			p.cfg.Log.Warn("the cluster's subscribers are not all copied to the ring yet", "err", err)
		}
		failing = err != nil
	}
}

// copyPasswords makes the ring have the wanted passwords, and brings copied up to date.
func (p *PN) copyPasswords(ctx context.Context, wanted, copied map[string][]byte) error {
	var changed []string
	for user, value := range wanted {
		if !bytes.Equal(value, copied[user]) {
			changed = append(changed, user)
		}
	}
	for user := range copied {
		if wanted[user] == nil {
			changed = append(changed, user)
		}
	}
	for users := range slices.Chunk(changed, provisionWidth) {
		var g errgroup.Group
		for _, user := range users {
			_, noted := copied[user]
			copied[user] = nil
			g.Go(func() error { return p.copyPassword(ctx, user, wanted[user], noted) })
		}
		if err := g.Wait(); err != nil {
			return err
		}
		for _, user := range users {
			if copied[user] = wanted[user]; wanted[user] == nil {
				delete(copied, user)
				p.cfg.Accounts.Delete(provisionedGroup, user, nil)
			}
		}
	}
	return nil
}

// copyPassword stores a user's password, or removes it if that is nil. The user is noted
// on disk first, so that a removal is not missed while this PN is down.
func (p *PN) copyPassword(ctx context.Context, user string, password []byte, noted bool) error {
	if !noted {
		durable := make(chan error, 1)
		p.cfg.Accounts.Put(provisionedGroup, user, []byte{1}, time.Time{}, func(err error) { durable <- err })
		if err := <-durable; err != nil {
			return err
		}
	}
	records, err := p.Get(ctx, user)
	if err != nil || slices.ContainsFunc(records, func(r kv.Record) bool { return r.Name == clusterPasswordName && bytes.Equal(r.Value, password) }) {
		return err
	}
	// A password that was set at the ring must not come back when the cluster's is removed.
	return p.Put(ctx, user, kv.Record{Name: clusterPasswordName, Value: password}, kv.Record{Name: passwordName})
}
