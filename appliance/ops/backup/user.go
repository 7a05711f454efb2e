package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/api"
	"bellwether/cscf/service/saveduser"
	"bellwether/media/mediaserver/voicemailworker"
)

// PlanUser returns what RestoreUser would do.
func (b Backup) PlanUser(ctx context.Context, node *api.Client, name string) (api.RestoredUsers, error) {
	_, r, err := b.sendUser(ctx, node, name, true)
	return r, err
}

func (b Backup) sendUser(ctx context.Context, node *api.Client, name string, dryRun bool) (u saveduser.User, r api.RestoredUsers, err error) {
	if u, err = saveduser.Find(b.State, name); err != nil {
		return u, r, err
	}
	encoded, _ := cbor.Marshal(u) // its types always encode
	r, err = node.RestoreUser(ctx, api.UserRestore{ClusterID: b.Manifest.ClusterID, User: encoded, DryRun: dryRun})
	if e, ok := errors.AsType[*api.Error](err); ok && e.Code == api.Unsupported {
		err = api.Errorf(api.Unsupported, "the node cannot restore a single user").Advise("run the command on the machine of a node that runs this version")
	}
	return u, r, err
}

// RestoreUser adds to a running cluster what it lacks of one user of its backup. It may be repeated.
func (b Backup) RestoreUser(ctx context.Context, node *api.Client, name string, progress Progress) error {
	u, _, err := b.sendUser(ctx, node, name, false)
	if err != nil {
		return err
	}
	now, err := node.Subscriber(ctx, u.Subscriber.IMPI) // who may have lost a number
	if err != nil {
		return err
	}
	to := Running{Store: voicemailworker.RemoteStore(node.AskVoicemailStore), Mailboxes: node, Theirs: map[string]bool{}, Only: []string{}}
	for _, id := range now.Identities {
		if b.State.HolderOf(id.URI) == u.Subscriber.Holder() {
			to.Theirs[id.URI], to.Only = true, append(to.Only, id.URI)
		}
	}
	if err := b.LoadVoicemail(ctx, to, progress); err != nil {
		return fmt.Errorf("restore the mailbox: %w", err)
	}
	return nil
}
