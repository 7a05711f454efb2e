package directory

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/fxamacker/cbor/v2"
	"golang.org/x/sync/errgroup"

	"bellwether/controller/api"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/pn/peers"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
)

const (
	provisionInterval = 250 * time.Millisecond
	// AuditInterval is how often the ring is compared with the cluster. It differs when
	// PNs come back, or when a change was missed or has failed.
	AuditInterval  = 30 * time.Second
	auditRetry     = 3 * time.Second
	auditPage      = 2000 // users in a reply
	provisionWidth = 32   // users that are written at a time
)

// deterministic makes equal values equal bytes.
var deterministic, _ = cbor.CoreDetEncOptions().EncMode()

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
		value, _ := deterministic.Marshal(password) // its types always encode
		for _, id := range sub.Identities {
			if !id.Barred && strings.HasPrefix(id.URI, "sip:") && strings.HasSuffix(id.URI, "@"+domain) {
				all[id.URI] = value
			}
		}
	}
	return all
}

// checksums has a checksum of each user with its password record.
type checksums map[string]uint64

func checksum(user string, password []byte) uint64 {
	sum := sha256.Sum256(append([]byte(user+"\x00"), password...))
	return binary.BigEndian.Uint64(sum[:])
}

func (c checksums) total() (sum uint64) {
	for _, one := range c {
		sum += one
	}
	return sum
}

// differences returns the users that are not the same in both, those that wanted lacks first.
func differences(have, wanted checksums) (users []string) {
	for user := range have {
		if _, ok := wanted[user]; !ok {
			users = append(users, user)
		}
	}
	for user, sum := range wanted {
		if have[user] != sum {
			users = append(users, user)
		}
	}
	return users
}

// newOwners returns the users with an unchanged password who may be other subscribers, or have other
// names, than in an earlier state; all of them if that is nil.
func newOwners(before, now *state.State, have, wanted checksums) (users []string) {
	if before != nil && before.SameSubscribers(now) {
		return nil
	}
	for user, sum := range wanted {
		if have[user] == sum && (before == nil || before.OwnerOf(user) != now.OwnerOf(user) || before.NameOf(user) != now.NameOf(user)) {
			users = append(users, user)
		}
	}
	return users
}

// Provision keeps a copy of the cluster's subscribers in the ring, and has the ring send
// call records here, until ctx ends. current is nil while the state may be stale. Every PN
// of the cluster does this; they write the same.
func (dir *Directory) Provision(ctx context.Context, current func() *state.State) {
	var last, copied *state.State // copied: the ring has its owners
	var passwords map[string][]byte
	var wanted checksums
	var audit time.Time // the next one
	for pause, failing := time.Duration(0), false; cadence.Sleep(ctx, pause); pause = provisionInterval {
		st := current()
		changed, due := st != nil && (last == nil || !st.SameSubscribers(last)), st != nil && time.Now().After(audit)
		if !changed && !due {
			continue
		}
		have := wanted
		if last = st; changed {
			passwords, wanted = clusterPasswords(st, dir.cfg.Home.Domain), checksums{}
			for user, password := range passwords {
				wanted[user] = checksum(user, password)
			}
		}
		var errAnnounce, errAudit error
		if due {
			errAnnounce = cmp.Or(dir.announce(ctx), dir.copyEmergencyNumbers(ctx, st))
			if have, errAudit = dir.audit(ctx, wanted); errAudit != nil {
				have = wanted
			}
			audit = time.Now().Add(AuditInterval)
		}
		var copies errgroup.Group
		copies.SetLimit(provisionWidth)
		for _, user := range append(differences(have, wanted), newOwners(copied, st, have, wanted)...) {
			copies.Go(func() error { return dir.copyPassword(ctx, user, passwords[user], cmp.Or(current(), st)) })
		}
		err := cmp.Or(errAudit, copies.Wait(), errAnnounce)
		if err != nil {
			if audit = time.Now().Add(auditRetry); !failing && ctx.Err() == nil {
				dir.cfg.Log.Warn("the cluster's subscribers are not all copied to the ring yet", "err", err)
			}
		}
		if failing = err != nil; !failing {
			copied = st
		}
	}
}

// announce lists this PN among those that take call records.
func (dir *Directory) announce(ctx context.Context) error {
	pns, err := dir.Get(ctx, ClusterKey)
	if err != nil || slices.ContainsFunc(pns, func(r kv.Record) bool { return r.Name == string(dir.self) }) {
		return err
	}
	return dir.Put(ctx, ClusterKey, kv.Record{Name: string(dir.self), Value: []byte{1}})
}

// audit returns what the super nodes have of the cluster. While their totals add up to
// that of wanted, no list is fetched.
func (dir *Directory) audit(ctx context.Context, wanted checksums) (checksums, error) {
	supers, err := dir.superNodes(ctx)
	var total uint64
	for _, m := range supers {
		r, errAsk := dir.peers.Query(ctx, chord.Peer(m.Address), peers.Query{Op: peers.TotalOp})
		total, err = total+r.Total, cmp.Or(err, errAsk)
	}
	if err != nil || total == wanted.total() {
		return wanted, err
	}
	return dir.checksumsOf(ctx, supers, clusterPasswordName)
}

// checksumsOf returns the users of some PNs that have a record of a name.
func (dir *Directory) checksumsOf(ctx context.Context, pns []api.PN, name string) (checksums, error) {
	have := checksums{}
	for _, m := range pns {
		for q := (peers.Query{Op: peers.ChecksumsOp, Name: name}); ; {
			r, err := dir.peers.Query(ctx, chord.Peer(m.Address), q)
			if err != nil {
				return nil, err
			}
			if maps.Copy(have, r.Checksums); len(r.Checksums) < auditPage {
				break
			}
			q.Key = slices.Max(slices.Collect(maps.Keys(r.Checksums)))
		}
	}
	return have, nil
}

// ownChecksums returns those of this PN's users that have a record of a name: the first
// limit of them after a user.
func (dir *Directory) ownChecksums(name, after string, limit int) checksums {
	records := dir.peers.Ring.Select(func(key, stored string) bool { return isNamed(stored, name) && key > after })
	slices.SortFunc(records, func(a, b chord.Record) int { return cmp.Compare(a.Key, b.Key) })
	records = slices.CompactFunc(records, func(a, b chord.Record) bool { return a.Key == b.Key })
	own := checksums{}
	for _, r := range records[:min(limit, len(records))] {
		own[r.Key] = checksum(r.Key, r.Value)
	}
	return own
}

// copyPassword stores a user's password, and the holder and name that it has in a cluster's state.
// If the password is nil, the user's registrations end, too.
func (dir *Directory) copyPassword(ctx context.Context, user string, password []byte, st *state.State) error {
	records, err := dir.Get(ctx, user)
	a, owner, last, name := ReadAccount(user, records), st.OwnerOf(user), clusterOwner(records), st.NameOf(user)
	if err != nil || a.OfCluster && bytes.Equal(a.Password, password) && last == owner && a.name == name {
		return err
	}
	ownerRecord, err := dir.changeOwner(ctx, a, owner)
	if err != nil {
		return err
	}
	// A password that was set at the ring must not come back when the cluster's is removed.
	changes := append(deletions(records, func(name string) bool {
		return isNamed(name, passwordName) || password == nil && (strings.HasPrefix(name, ContactPrefix) || strings.HasPrefix(name, SubscriptionPrefix))
	}), ownerRecord, kv.Record{Name: clusterPasswordName, Value: password})
	// A user who is barred stays the same holder, and so does one of the ring whom the cluster takes over.
	same := last.Keeps(owner) || last == state.Owner{} && a.Password != nil && password != nil
	if !same && password == nil {
		return dir.succeed(ctx, user, succession{}, append(changes, nameRecord(a.Since, ""))...)
	}
	if same {
		return dir.Put(ctx, user, append(changes, nameRecord(a.Since, name))...)
	}
	return dir.succeed(ctx, user, succession{Next: &owner.Since}, append(changes, nameRecord(owner.Since, name))...)
}
