package mediaserver

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"bellwether/controller/api"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/attendant"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
)

// listWidth is how many keys are read at a time: in a ring each is a round trip.
const listWidth = 32

// Mailboxes implements api.MediaCatalog.
func (a Admin) Mailboxes(ctx context.Context, q api.MediaListQuery) (api.MailboxPage, error) {
	rows, next, err := list(ctx, a.Store, q, func(key string, records []kv.Record) (api.MailboxSummary, bool) {
		b := voicemail.Read(a.Store, key, records)
		s := api.MailboxSummary{
			User: key, Name: a.nameOf(key, records), Messages: len(b.Messages), MaxMessages: b.MaxMessages, Bytes: int64(b.Greeting.Size),
			HasPIN: b.HasPIN(), OwnGreeting: b.Greeting.Size > 0, SetAsideUntil: b.SetAsideUntil(), Full: b.Full(), NearlyFull: b.NearlyFull(),
		}
		s.New, _ = b.Count()
		for _, m := range b.Messages {
			s.Bytes += int64(m.Audio.Size)
		}
		return s, b.Exists()
	})
	return api.MailboxPage{Mailboxes: rows, Next: next, Storage: a.storage(ctx)}, err
}

// Attendants implements api.MediaCatalog.
func (a Admin) Attendants(ctx context.Context, q api.MediaListQuery) (api.AttendantPage, error) {
	rows, next, err := list(ctx, a.Store, q, func(key string, records []kv.Record) (s api.AttendantSummary, _ bool) {
		if !attendant.Exists(records) {
			return s, false
		}
		stored, err := attendant.Load(ctx, a.Store, key)
		if err != nil {
			return api.AttendantSummary{Number: key, Error: err.Error()}, !errors.Is(err, attendant.ErrNone)
		}
		s = api.AttendantSummary{Number: key, Open: stored.Open(time.Now()), Prompts: len(stored.Prompts), Warnings: a.menuProblems(ctx, key, stored)}
		for _, prompt := range stored.Prompts {
			s.Bytes += int64(prompt.Size)
		}
		return s, true
	})
	return api.AttendantPage{Attendants: rows, Next: next, Storage: a.storage(ctx)}, err
}

func (a Admin) storage(ctx context.Context) *api.VoicemailStorage {
	if a.Storage == nil {
		return nil
	}
	return a.Storage(ctx)
}

// list returns the rows of a page, among the next api.MaxPage keys.
func list[T any](ctx context.Context, store kv.Store, q api.MediaListQuery, row func(key string, records []kv.Record) (T, bool)) (rows []T, next string, _ error) {
	keys, err := store.Keys(ctx, q.After, api.MaxPage)
	if err != nil {
		return nil, "", coded(api.Unavailable, err)
	}
	if len(keys) == api.MaxPage {
		next = keys[len(keys)-1]
	}
	keys = slices.DeleteFunc(keys, func(key string) bool { return !strings.Contains(strings.ToLower(key), strings.ToLower(q.Match)) })
	rows = []T{}
	for part := range slices.Chunk(keys, listWidth) {
		records := make([][]kv.Record, len(part))
		var reads errgroup.Group
		for i, key := range part {
			reads.Go(func() (err error) { records[i], err = store.Get(ctx, key); return err })
		}
		if err := reads.Wait(); err != nil {
			return nil, "", coded(api.Unavailable, err)
		}
		for i, key := range part {
			if r, ok := row(key, records[i]); ok {
				rows = append(rows, r)
			}
			if len(rows) == cmp.Or(q.Limit, api.PageDefault) && key != keys[len(keys)-1] {
				return rows, key, nil
			}
		}
	}
	return rows, next, nil
}

// Greeting implements api.MediaCatalog.
func (a Admin) Greeting(ctx context.Context, user string) ([]byte, error) {
	b, err := a.open(ctx, user)
	if err != nil {
		return nil, err
	}
	if b.Greeting.Size == 0 {
		return nil, api.Errorf(api.NotFound, "%s has no own greeting", b.User)
	}
	return a.asWAV(ctx, b.Greeting)
}

// Prompt implements api.MediaCatalog.
func (a Admin) Prompt(ctx context.Context, number, name string) ([]byte, error) {
	aor, err := a.Resolve(number)
	if err != nil {
		return nil, err
	}
	stored, err := attendant.Load(ctx, a.Store, aor)
	if err != nil {
		return nil, attendantError(aor, err)
	}
	prompt, ok := stored.Prompts[name]
	if !ok {
		return nil, api.Errorf(api.NotFound, "the attendant %s has no prompt %.140q", aor, name)
	}
	return a.asWAV(ctx, prompt)
}

func (a Admin) asWAV(ctx context.Context, b kv.Blob) ([]byte, error) {
	audio, err := b.Read(ctx, a.Store)
	if err != nil {
		return nil, coded(api.Unavailable, err)
	}
	return wav.Encode(g711.PCMU.Decode(nil, audio)), nil
}

// lastSetAside opens the mailbox of a user that is set aside and expires last, if there is one.
func (a Admin) lastSetAside(ctx context.Context, aor string) (*voicemail.Mailbox, error) {
	page, err := a.Mailboxes(ctx, api.MediaListQuery{Match: aor, After: aor})
	if err != nil {
		return nil, err
	}
	name, until := aor, time.Time{}
	for _, b := range page.Mailboxes {
		if user, _ := api.CutSetAside(b.User); user == aor && b.SetAsideUntil.After(until) {
			name, until = b.User, b.SetAsideUntil
		}
	}
	return voicemail.Open(ctx, a.Store, name)
}
