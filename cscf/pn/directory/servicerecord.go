package directory

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/machine/cadence"
	"bellwether/controller/state"
	"bellwether/cscf/pn/peers"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
)

// The PN that owns a key keeps the user's services in step with the mailbox and the attendant, as
// the voicemail worker does in a cluster.
const (
	servicesName     = "services"      // a state.UserServices
	clusterOwnerName = "cluster-owner" // a state.Owner: the cluster's subscriber who has the identity
)

// ServicesIn reads a user's services, also where no PN has written their record yet.
func ServicesIn(records []kv.Record) (u state.UserServices) {
	r, found := kv.Find(records, servicesName)
	if found {
		u, _ = state.DecodeUserServices(r.Value)
	}
	if u == (state.UserServices{}) {
		u = mediaserver.Services(records)
	}
	if u.Mailbox() && hasOtherOwner(u.Owner, records) {
		return state.UserServices{Attendant: u.Attendant, Vacated: true}
	}
	return u
}

func clusterOwner(records []kv.Record) (o state.Owner) {
	if r, found := kv.Find(records, clusterOwnerName); found {
		_ = peers.Decoding.Unmarshal(r.Value, &o) // a damaged one is nobody
	}
	return o
}

// hasOtherOwner reports whether the cluster has given the identity of a mailbox's owner to another
// subscriber: it could not see the mailbox during a partition.
func hasOtherOwner(o state.Owner, records []kv.Record) bool {
	current := clusterOwner(records)
	return o != state.Owner{} && current != state.Owner{} && o != current
}

// serviceChanges returns what brings the services and the mailbox's owner up to date.
func serviceChanges(records []kv.Record) (changes []kv.Record) {
	var nobody state.Owner
	u := mediaserver.Services(records)
	if current := clusterOwner(records); u.Mailbox() && u.Owner == nobody && current != nobody {
		u.Owner, changes = current, append(changes, voicemail.OwnerRecord(current))
	}
	want := kv.Record{Name: servicesName}
	if u != (state.UserServices{}) {
		want.Value = u.Encode()
	}
	if have, _ := kv.Find(records, servicesName); !bytes.Equal(have.Value, want.Value) {
		changes = append(changes, want)
	}
	return changes
}

// withServices adds to the changes of a key that this PN owns what follows from them.
func (dir *Directory) withServices(key string, changes []kv.Record) []kv.Record {
	if voicemail.IsSetAside(key) || !slices.ContainsFunc(changes, func(r kv.Record) bool { return kv.Listed(r.Name) || r.Name == clusterOwnerName }) {
		return changes
	}
	records, _ := dir.Owned(key) // the put fails alike
	for _, change := range changes {
		if records = slices.DeleteFunc(records, func(r kv.Record) bool { return r.Name == change.Name }); change.Value != nil {
			records = append(records, change)
		}
	}
	return slices.Concat(changes, serviceChanges(records))
}

// auditServices follows what earlier versions, and the other side of a partition, have written.
func (dir *Directory) auditServices() {
	for pause := time.Second; cadence.Sleep(dir.ctx, pause); pause = AuditInterval {
		dir.repairEdits()
		seen := map[string]bool{}
		for _, r := range dir.peers.Ring.Select(func(_, name string) bool {
			base, _ := cutHolder(name)
			return base == servicesName || base == formerName || base == holderName || kv.Listed(name)
		}) {
			if seen[r.Key] || voicemail.IsSetAside(r.Key) {
				continue
			}
			seen[r.Key] = true
			_ = dir.dropLeftovers(dir.ctx, r.Key) // the next audit repeats what fails
			records, err := dir.Owned(r.Key)
			if err != nil {
				continue
			}
			_ = dir.shareAttendant(dir.ctx, r.Key, records)
			if hasOtherOwner(voicemail.OwnerOf(records), records) {
				_ = voicemail.Read(dir, r.Key, records).SetAside(dir.ctx)
			} else if changes := serviceChanges(records); len(changes) > 0 {
				_ = dir.put(dir.ctx, r.Key, changes, listing{})
			}
		}
	}
}

// changeOwner comes before a user's password changes. It sets the mailbox aside unless that
// belongs to next, the cluster's subscriber, and returns the record of next.
func (dir *Directory) changeOwner(ctx context.Context, a Account, next state.Owner) (r kv.Record, _ error) {
	var nobody state.Owner
	if r.Name = clusterOwnerName; next != nobody {
		r.Value, _ = cbor.Marshal(next) // its types always encode
	}
	last := cmp.Or(voicemail.OwnerOf(a.Records), clusterOwner(a.Records))
	if last == nobody && a.Password != nil { // from a directory of format 1, or the cluster takes a user of the ring over
		last = next
	}
	if last.Keeps(next) {
		return r, nil
	}
	return r, voicemail.Read(dir, a.AOR, a.Records).SetAside(ctx)
}
