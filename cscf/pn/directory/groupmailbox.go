package directory

import (
	"context"
	"fmt"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/media/mediaserver/voicemail"
)

// The mailbox of a ring group is set aside when the group ends. That can fail, and earlier versions
// have left the mailbox, so it is done again before a new group gets the number.

func (dir *Directory) identityOf(number string) string {
	return "sip:" + number + "@" + dir.cfg.Home.Domain
}

// beginGroup frees the mailbox of a number that is to become a ring group, unless it is one already.
func (dir *Directory) beginGroup(ctx context.Context, number string) error {
	aor := dir.identityOf(number)
	isGroup, err := IsGroup(ctx, dir, aor) // this PN's copy may be behind
	if err == nil && !isGroup {
		err = dir.vacateGroup(ctx, aor)
	}
	if err != nil && dir.State().UserServices(aor).Mailbox() {
		return api.Errorf(api.Unavailable, "%s still has the mailbox of a removed group: %v", number, err).
			Advise("choose another number, or try again when 'bellwether status' shows the ring whole")
	}
	return nil
}

// endGroup frees the mailbox of a number whose ring group is removed.
func (dir *Directory) endGroup(ctx context.Context, number string) {
	if err := dir.vacateGroup(ctx, dir.identityOf(number)); err != nil {
		dir.cfg.Log.Warn("the mailbox of a removed group stays until the number has a new holder", "group", number, "err", err)
	}
}

// vacateGroup sets the mailbox of an identity aside, unless that is a subscriber's.
func (dir *Directory) vacateGroup(ctx context.Context, aor string) error {
	l := dir.listed(aor)
	records, err := dir.Get(ctx, aor)
	if err != nil || l.Subscriber || ReadAccount(aor, records).Password != nil {
		return err
	}
	box := voicemail.Read(dir, aor, records)
	if !box.Exists() && l.RingSeconds > 0 && !dir.peers.Ring.Complete() {
		return fmt.Errorf("%s is stored at PNs that are not reached now", numberIn(aor))
	}
	if err := box.SetAside(ctx); err != nil {
		return err
	}
	changes := changeSet{}
	l.RingSeconds = 0
	dir.list(changes, aor, l) // its owner does so a moment later
	return dir.storePlan(ctx, changes)
}

// groupsEnding returns the numbers whose only ring group is one of the cluster that some changes of the copy end.
func (dir *Directory) groupsEnding(changes changeSet) (numbers []string) {
	dir.plan.mu.Lock()
	defer dir.plan.mu.Unlock()
	for key, records := range changes {
		if !strings.HasPrefix(key, copiedPrefix+extensionsPrefix) {
			continue
		}
		for _, r := range records {
			own, copied := dir.plan.extensions(r.Name)
			if own.Group == nil && copied.Group != nil && decodeExtension(r.Name, r.Value).Group == nil {
				numbers = append(numbers, r.Name)
			}
		}
	}
	return numbers
}

// hadGroup reports whether an edit began with a ring group. base may be nil.
func (dir *Directory) hadGroup(number string, base *state.Extension) bool {
	if base != nil {
		return base.Group != nil
	}
	stored, _ := dir.State().Extension(number)
	return stored.Group != nil
}
