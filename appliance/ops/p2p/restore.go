package p2p

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"

	"golang.org/x/sync/errgroup"

	"bellwether/appliance/ops/backup"
	"bellwether/appliance/ops/p2p/pnadmin"
	"bellwether/controller/admin"
	"bellwether/controller/api"
	"bellwether/media/mediaserver/kv"
)

// The routes by which a restore adds what no other route takes. Both take ?name=.
const (
	restoreSharedPath = "/restore/shared" // the records of a key, as JSON
	restoreCallsPath  = "/restore/calls"  // a file of call records
)

// restoreWidth is how many shared keys are written at a time.
const restoreWidth = 16

func restoreRoutes(source *pnadmin.Source) []admin.Route {
	return []admin.Route{
		admin.NewRoute(http.MethodPost, restoreCallsPath, func(r *http.Request) (any, error) {
			return none{}, withCode(source.RestoreCallRecords(r.URL.Query().Get("name"), r.Body))
		}),
		admin.NewRoute(http.MethodPost, restoreSharedPath, admin.Receive(4*kv.MaxKeySize, func(r *http.Request, records []kv.Record) (any, error) {
			return none{}, withCode(source.RestoreShared(r.Context(), r.URL.Query().Get("name"), records))
		})),
	}
}

// MissingSubscribers returns those of a backup that the ring lacks. It fails unless all of the ring answers.
func MissingSubscribers(ctx context.Context, admin *api.Client, b backup.Backup) ([]api.NewSubscriber, error) {
	st, err := admin.Status(ctx)
	if err != nil {
		return nil, err
	}
	if st.Domain != b.Ring.Domain {
		return nil, api.Errorf(api.Conflict, "the backup is of the ring %s, and this ring has the domain %s", b.Ring.Domain, st.Domain).
			Advise("restore it into a ring of its own domain, since passwords are stored for that")
	}
	present := map[string]bool{}
	for q := (api.SubscriberQuery{Limit: api.MaxPage}); ; { // the cluster's, too
		page, err := admin.Subscribers(ctx, q)
		if err != nil {
			return nil, err
		}
		for _, s := range page.Subscribers {
			present[s.IMPI] = true
		}
		if q.After = page.Next; q.After == "" {
			break
		}
	}
	err = admin.ExportSubscribers(ctx, func(s api.Subscriber) error { present[s.IMPI] = true; return nil })
	return slices.DeleteFunc(slices.Clone(b.Ring.Subscribers), func(s api.NewSubscriber) bool { return present[s.IMPI] }), err
}

// Restore adds to the PN's ring what it lacks of a ring's backup. It may be repeated.
func (c Client) Restore(ctx context.Context, b backup.Backup, progress backup.Progress) error {
	admin, err := c.Admin(ctx)
	if err != nil {
		return err
	}
	defer admin.Close()
	missing, err := MissingSubscribers(ctx, admin, b)
	if err != nil {
		return err
	}
	for part := range slices.Chunk(missing, api.MaxImport) {
		if _, err := admin.ImportSubscribers(ctx, part); err != nil {
			return fmt.Errorf("restore the subscribers: %w", err)
		}
	}
	var writes errgroup.Group
	writes.SetLimit(restoreWidth)
	for key, records := range b.Ring.Shared {
		writes.Go(func() error {
			_, err := post[none](ctx, c, restoreSharedPath, url.Values{"name": {key}}, records)
			return err
		})
	}
	if err := writes.Wait(); err != nil {
		return fmt.Errorf("restore the dial plan: %w", err)
	}
	if err := b.LoadVoicemail(ctx, c, progress); err != nil {
		return fmt.Errorf("restore the voicemail: %w", err)
	}
	return b.EachCallFile(func(name string, content io.Reader) error {
		_, err := send[none](ctx, c, http.MethodPost, restoreCallsPath, url.Values{"name": {name}}, content)
		return err
	})
}
