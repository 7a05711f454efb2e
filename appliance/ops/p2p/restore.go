package p2p

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"

	"golang.org/x/sync/errgroup"

	"bellwether/appliance/ops/backup"
	"bellwether/appliance/ops/p2p/pnadmin"
	"bellwether/controller/api"
	"bellwether/media/mediaserver/kv"
)

// The paths of the socket for what a restore cannot do by the admin API. Both take ?name=.
const (
	restorePath       = "/restore/"
	restoreSharedPath = restorePath + "shared" // the records of a key, as JSON
	restoreCallsPath  = restorePath + "calls"  // a file of call records
)

// restoreWidth is how many shared keys are written at a time.
const restoreWidth = 16

func restore(r *http.Request, source *pnadmin.Source) error {
	switch name := r.URL.Query().Get("name"); r.URL.Path {
	case restoreCallsPath:
		return source.RestoreCallRecords(name, r.Body)
	case restoreSharedPath:
		var records []kv.Record
		if err := json.NewDecoder(io.LimitReader(r.Body, 4*kv.MaxKeySize)).Decode(&records); err != nil {
			return err
		}
		return source.RestoreShared(r.Context(), name, records)
	}
	return errors.New("the PN does not support the operation")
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
	send := func(path, name string, body io.Reader) error {
		_, err := post[any](ctx, c, path+"?name="+url.QueryEscape(name), body)
		return err
	}
	var writes errgroup.Group
	writes.SetLimit(restoreWidth)
	for key, records := range b.Ring.Shared {
		body, _ := json.Marshal(records) // its types always encode
		writes.Go(func() error { return send(restoreSharedPath, key, bytes.NewReader(body)) })
	}
	if err := writes.Wait(); err != nil {
		return fmt.Errorf("restore the dial plan: %w", err)
	}
	if err := b.LoadVoicemail(ctx, c, progress); err != nil {
		return fmt.Errorf("restore the voicemail: %w", err)
	}
	return b.EachCallFile(func(name string, content io.Reader) error { return send(restoreCallsPath, name, content) })
}
