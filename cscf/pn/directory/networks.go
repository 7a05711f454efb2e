package directory

import (
	"context"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/service/registration"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
)

const (
	// refusalName is the record of a user that says why a phone was refused for the user's networks.
	refusalName     = "refusal"
	refusalLifetime = time.Hour
)

// Networks returns those from which a user may register and call.
func (dir *Directory) Networks(aor string) state.Networks {
	return dir.State().Caller(strings.TrimPrefix(aor, "sip:")).Networks
}

// Admitted returns the contacts of a user that were registered from the user's present networks.
func (dir *Directory) Admitted(aor string, contacts []registration.Contact) []registration.Contact {
	networks := dir.Networks(aor)
	if networks == "" {
		return contacts
	}
	return slices.DeleteFunc(slices.Clone(contacts), func(c registration.Contact) bool { return isOutside(c, networks) })
}

// WatchNetworks has fn called for each user who has got a list of networks, with a test for a route
// entry that leads to a phone outside them. It must precede Load, and fn must not block for long.
func (dir *Directory) WatchNetworks(fn func(aor string, outside func(entry string) bool)) {
	dir.confined = append(dir.confined, fn)
}

// reportConfined calls the functions of WatchNetworks for what has changed between two states.
func (dir *Directory) reportConfined(before, now *state.State) {
	for _, c := range now.ConfinedSince(before) {
		outside := func(entry string) bool {
			source := flowtoken.Read(entry).Remote.Addr()
			return source.IsValid() && !c.Networks.Contains(source)
		}
		for _, fn := range dir.confined {
			fn("sip:"+c.IMPI, outside)
		}
	}
}

func isOutside(c registration.Contact, networks state.Networks) bool {
	return !networks.Contains(flowtoken.Read(c.Path[0]).Remote.Addr())
}

// deregisterOutside removes the contacts that are outside a user's networks. One that stays,
// because the owner does not answer, gets no calls and expires.
func (dir *Directory) deregisterOutside(ctx context.Context, caller state.Caller) {
	aor := "sip:" + caller.IMPI
	records, err := dir.Get(ctx, aor)
	var changes []kv.Record
	for _, c := range registration.Normal(ReadAccount(aor, records).Contacts) {
		if isOutside(c, caller.Networks) {
			changes = append(changes, kv.Record{Name: contactName(c)})
		}
	}
	if len(changes) > 0 {
		err = dir.Put(ctx, aor, changes...)
	}
	if err != nil {
		dir.cfg.Log.Warn("remove the contacts outside a user's networks", "user", aor, "err", err)
	}
}

// NoteRefusal keeps a cause for the operator, if this PN owns the user. It does not block.
func (dir *Directory) NoteRefusal(aor, cause string) {
	dir.Write(aor, []chord.Record{{Name: refusalName, Value: []byte(cause), TTL: refusalLifetime}}, func(error) {}) // the call failures have it too
}

func refusalIn(records []kv.Record) *api.Refusal {
	r, found := kv.Find(records, refusalName)
	if !found {
		return nil
	}
	return &api.Refusal{At: time.Now().Add(r.TTL - refusalLifetime).Round(time.Second), Cause: string(r.Value)}
}
