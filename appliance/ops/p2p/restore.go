package p2p

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"bellwether/appliance/ops/backup"
	"bellwether/appliance/ops/p2p/pnadmin"
	"bellwether/controller/admin"
	"bellwether/controller/api"
	"bellwether/cscf/pn/directory"
	"bellwether/media/mediaserver/kv"
)

// The routes by which a restore adds what no other route takes.
const (
	restoreRingPath   = "/restore/ring"   // a ringRestore; a pn.Restoration
	restoreSharedPath = "/restore/shared" // ?name= ; the records of a key, as JSON
	restoreCallsPath  = "/restore/calls"  // ?name= ; a file of call records
)

// maxRingRestore bounds a ringRestore, in bytes.
const maxRingRestore = 512 << 20

type ringRestore struct {
	Domain string          `json:"domain"`
	Saved  directory.Saved `json:"saved"`
	DryRun bool            `json:"dry_run,omitempty"`
}

func restoreRoutes(source *pnadmin.Source, domain string) []admin.Route {
	return []admin.Route{
		admin.NewRoute(http.MethodPost, restoreRingPath, admin.Receive(maxRingRestore, func(r *http.Request, q ringRestore) (any, error) {
			if q.Domain != domain {
				return nil, api.Errorf(api.Conflict, "the backup is of the ring %s, and this ring has the domain %s", q.Domain, domain).
					Advise("restore it into a ring of its own domain, since passwords are stored for that")
			}
			return source.Restore(r.Context(), q.Saved, q.DryRun)
		})),
		admin.NewRoute(http.MethodPost, restoreCallsPath, func(r *http.Request) (any, error) {
			return none{}, withCode(source.RestoreCallRecords(r.URL.Query().Get("name"), r.Body))
		}),
		admin.NewRoute(http.MethodPost, restoreSharedPath, admin.Receive(4*kv.MaxKeySize, func(r *http.Request, records []kv.Record) (any, error) {
			_, err := source.Restore(r.Context(), directory.Saved{Shared: map[string][]kv.Record{r.URL.Query().Get("name"): records}}, false)
			return none{}, err
		})),
	}
}

func (c Client) restoreRing(ctx context.Context, b backup.Backup, user string, dryRun bool) (directory.Restoration, error) {
	q := ringRestore{b.Ring.Domain, directory.Saved{Users: b.Ring.Users, Shared: b.Ring.Shared, Only: user, OldCredentials: b.OldCredentials}, dryRun}
	return post[directory.Restoration](ctx, c, restoreRingPath, nil, q)
}

// PlanRestore returns what Restore would do to users, or RestoreUser if a user is given.
func (c Client) PlanRestore(ctx context.Context, b backup.Backup, user string) (api.RestoredUsers, error) {
	r, err := c.restoreRing(ctx, b, user, true)
	return r.RestoredUsers, err
}

// RestoreUser adds to the PN's ring what it lacks of one user of a ring's backup. It may be repeated.
func (c Client) RestoreUser(ctx context.Context, b backup.Backup, user string, progress backup.Progress) error {
	r, err := c.restoreRing(ctx, b, user, false)
	if err != nil {
		return err
	}
	to := backup.Running{Store: c, Mailboxes: pnadmin.NewMedia(c, b.Ring.Domain), Theirs: r.Theirs}
	if user != "" {
		to.Only = []string{r.Only}
	}
	if err := b.LoadVoicemail(ctx, to, progress); err != nil {
		return fmt.Errorf("restore the voicemail: %w", err)
	}
	return nil
}

// Restore is RestoreUser for all of a backup.
func (c Client) Restore(ctx context.Context, b backup.Backup, progress backup.Progress) error {
	if err := c.RestoreUser(ctx, b, "", progress); err != nil {
		return err
	}
	return b.EachCallFile(func(name string, content io.Reader) error {
		_, err := send[none](ctx, c, http.MethodPost, restoreCallsPath, url.Values{"name": {name}}, content)
		return err
	})
}
