package directory

import (
	"context"
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/reach"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/attendant"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/options"
	"bellwether/media/mediaserver/voicemail"
)

// markInternalTargets adds the marks that the ring's records lack, as those do that version 0.2.0 has stored.
// It waits for the end of a partition, since its edit could replace one of the other side.
func (dir *Directory) markInternalTargets() {
	if !dir.peers.Ring.Complete() {
		return
	}
	var users []state.MMTel
	var extensions []state.Extension
	dir.plan.mu.Lock()
	for key, records := range dir.plan.applied {
		for stored := range records {
			if name, _ := cutHolder(stored); strings.HasPrefix(key, mmtelPrefix) {
				own, _ := dir.plan.services(name)
				users = append(users, own)
			} else if strings.HasPrefix(key, extensionsPrefix) {
				own, _ := dir.plan.extensions(name)
				extensions = append(extensions, own)
			}
		}
	}
	dir.plan.mu.Unlock()
	call := reach.Call{State: dir.State(), Domain: dir.cfg.Home.Domain}
	if cmds := call.MarkInternal(users, extensions); len(cmds) > 0 {
		_ = dir.ChangeDialPlan(dir.ctx, cmds, dialplan.Sites{}) // the next audit tries again
	}
	dir.markMediaTargets(call.State)
}

// markMediaTargets does the same for the menus, the mailboxes and the voicemail settings that this PN owns.
func (dir *Directory) markMediaTargets(st *state.State) {
	domain := dir.cfg.Home.Domain
	admin := mediaserver.Admin{
		Store: dir, Domain: domain,
		Holder: func(_ context.Context, aor string) state.Holder { return st.TargetHolder(aor) },
		Exists: func(_ context.Context, aor string) bool { return dialplan.Exists(st, aor) },
	}
	for _, r := range dir.peers.Ring.Select(func(key, name string) bool {
		return name == voicemail.MembersName || key == options.Key || strings.HasPrefix(name, attendant.Prefix)
	}) {
		if records, err := dir.Owned(r.Key); err == nil {
			_ = admin.AddMarks(dir.ctx, r.Key, records) // the next audit tries again
		}
	}
}

// goneFrom returns the marked targets that a cluster no longer has, or that have lapsed. Only these marks are copied
// to the ring, which does not know every number of the cluster.
func goneFrom(st *state.State, domain string, marked state.Names) state.Names {
	existing := func(mark string) bool {
		target := state.MarkedName(mark)
		h, internal := reach.Call{State: st, Domain: domain}.HolderOf(target)
		return (internal || h != 0) && !marked.Lapsed(target, h)
	}
	return state.NamesOf(slices.DeleteFunc(slices.Clone(marked), existing)...)
}

// Answers reports whether an identity is known to be a group, a room or an attendant, by the
// records of a PN or its client.
func Answers(ctx context.Context, ring kv.Records, aor string) bool {
	number := dialplan.UserOf(aor)
	for _, key := range []string{extensionKey(number), copiedPrefix + extensionKey(number)} {
		records, _ := ring.Get(ctx, key)
		if r, _ := kv.Find(records, number); decodeExtension(number, r.Value).Answers() {
			return true
		}
	}
	records, _ := ring.Get(ctx, aor)
	return attendant.Exists(records)
}

// IsGroup reports whether an identity is a ring group, by the records of a PN or its client.
func IsGroup(ctx context.Context, ring kv.Records, aor string) (bool, error) {
	number, _, _ := strings.Cut(strings.TrimPrefix(aor, "sip:"), "@")
	for _, key := range []string{extensionKey(number), copiedPrefix + extensionKey(number)} {
		records, err := ring.Get(ctx, key)
		if r, found := kv.Find(records, number); found || err != nil {
			return decodeExtension(number, r.Value).Group != nil, err
		}
	}
	return false, nil
}
