package export

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"time"

	"bellwether/controller/api"
)

// MenuFile is the name of the menu in an attendant's folder.
const MenuFile = "menu.yaml"

// requestTimeout bounds each request; an export has no bound.
const requestTimeout = 30 * time.Second

// Result counts what an export has written.
type Result struct {
	Folder     string `json:"folder"`
	Mailboxes  int    `json:"mailboxes"`
	Attendants int    `json:"attendants"`
	Recordings int    `json:"recordings"` // messages, greetings and prompts
	Bytes      int64  `json:"bytes"`
}

func (r Result) String() string {
	counted := func(n int, one, several string) string {
		if n == 1 {
			return "1 " + one
		}
		return fmt.Sprint(n, " ", several)
	}
	what := counted(r.Mailboxes, "mailbox", "mailboxes")
	if r.Attendants > 0 {
		what = counted(r.Attendants, "attendant", "attendants")
	}
	return fmt.Sprintf("exported %s with %s to %s", what, counted(r.Recordings, "recording", "recordings"), r.Folder)
}

// media is an export in progress. A recording that cannot be read does not end it.
type media struct {
	Result
	source     api.MediaCatalog
	begun      bool // the folder is made
	unreadable int
	cause      error // of the first unreadable file
}

// Mailboxes writes a user's mailbox, or with "" all, into a new folder: the recordings of each in a
// folder of its own, and the tables mailboxes.csv and messages.csv.
func Mailboxes(ctx context.Context, source api.MediaCatalog, user, folder string) (Result, error) {
	e := &media{Folder: folder, source: source}
	err := each(user, func(q api.MediaListQuery) (users []string, next string, err error) {
		page, err := ask(ctx, source.Mailboxes, q)
		for _, b := range page.Mailboxes {
			users = append(users, b.User)
		}
		return users, page.Next, err
	}, func(name string) error {
		b, err := ask(ctx, source.Mailbox, name)
		if err == nil && !b.Enabled && len(b.Messages) == 0 {
			err = api.Errorf(api.NotFound, "%s has no mailbox", b.User)
		}
		if err != nil {
			return err
		}
		return e.mailbox(ctx, b)
	})
	return e.end("mailbox", err)
}

func (e *media) mailbox(ctx context.Context, b api.Mailbox) (err error) {
	if err := e.begin(); err != nil {
		return err
	}
	dir, greeting, until := safeName(b.User), "", ""
	if b.OwnGreeting {
		if greeting, err = e.recording(ctx, filepath.Join(dir, "greeting.wav"), e.source.Greeting, b.User); err != nil {
			return err
		}
	}
	messages := [][]string{{"user", "id", "received", "from", "seconds", "heard", "file"}}
	for _, m := range b.Messages {
		fetch := func(ctx context.Context, user string) ([]byte, error) { return e.source.VoiceMessage(ctx, user, m.ID) }
		file, err := e.recording(ctx, filepath.Join(dir, m.Received.UTC().Format("20060102-150405-")+safeName(m.ID)+".wav"), fetch, b.User)
		if err != nil {
			return err
		}
		messages = append(messages, []string{
			b.User, m.ID, m.Received.UTC().Format(time.RFC3339), m.From, strconv.FormatFloat(m.Seconds, 'f', 1, 64), strconv.FormatBool(m.Heard), file,
		})
	}
	if e.Mailboxes++; !b.SetAsideUntil.IsZero() {
		until = b.SetAsideUntil.UTC().Format(time.RFC3339)
	}
	return cmp.Or(appendRows(filepath.Join(e.Folder, "messages.csv"), messages), appendRows(filepath.Join(e.Folder, "mailboxes.csv"), [][]string{
		{"user", "ring_seconds", "max_messages", "retention_days", "has_pin", "greeting", "set_aside_until"},
		{b.User, strconv.Itoa(b.RingSeconds), strconv.Itoa(b.MaxMessages), strconv.Itoa(b.RetentionDays), strconv.FormatBool(b.HasPIN), greeting, until},
	}))
}

// Attendants writes the menu and the prompts of a number into a new folder, or with "" those of
// each number into a folder below it.
func Attendants(ctx context.Context, source api.MediaCatalog, number, folder string) (Result, error) {
	e := &media{Folder: folder, source: source}
	err := each(number, func(q api.MediaListQuery) (numbers []string, next string, err error) {
		page, err := ask(ctx, source.Attendants, q)
		for _, a := range page.Attendants {
			if a.Error != "" {
				e.skip(errors.New(a.Error))
			} else {
				numbers = append(numbers, a.Number)
			}
		}
		return numbers, page.Next, err
	}, func(name string) error {
		a, err := ask(ctx, source.Attendant, name)
		switch {
		case err != nil:
			return err
		case number != "":
			return e.attendant(ctx, a, "")
		}
		return e.attendant(ctx, a, safeName(a.Number))
	})
	return e.end("attendant", err)
}

func (e *media) attendant(ctx context.Context, a api.Attendant, dir string) error {
	if err := e.begin(); err != nil {
		return err
	}
	written := map[string]bool{} // a.wav may also be named as ./a.wav
	for _, p := range a.Prompts {
		if file := filepath.Join(dir, p.Name); !written[file] {
			written[file] = true
			fetch := func(ctx context.Context, number string) ([]byte, error) { return e.source.Prompt(ctx, number, p.Name) }
			if _, err := e.recording(ctx, file, fetch, a.Number); err != nil {
				return err
			}
		}
	}
	e.Attendants++
	return createBelow(e.Folder, filepath.Join(dir, MenuFile), []byte(a.Menu))
}

// recording writes a file of a user, and returns its name; "" if it is deleted or cannot be read.
func (e *media) recording(ctx context.Context, file string, fetch func(context.Context, string) ([]byte, error), user string) (string, error) {
	audio, err := ask(ctx, fetch, user)
	switch {
	case err == nil:
		e.Recordings, e.Bytes = e.Recordings+1, e.Bytes+int64(len(audio))
		return file, createBelow(e.Folder, file, audio)
	case hasCode(err, api.NotFound):
		return "", nil
	case hasCode(err, api.Unavailable):
		e.skip(fmt.Errorf("%s: %w", file, err))
		_, err = ask(ctx, e.source.Mailbox, user) // fails if the whole source is down
	}
	return "", err
}

func (e *media) skip(cause error) { e.unreadable, e.cause = e.unreadable+1, cmp.Or(e.cause, cause) }

func (e *media) begin() (err error) {
	if !e.begun {
		err = createFolder(e.Folder)
		e.begun = err == nil
	}
	return err
}

func (e *media) end(what string, err error) (Result, error) {
	switch {
	case err != nil && e.begun:
		err = fmt.Errorf("the export in %s is incomplete: %w", e.Folder, err)
	case err != nil:
	case e.unreadable > 0:
		err = fmt.Errorf("%v, but %d could not be read; the first is %v", e.Result, e.unreadable, e.cause)
	case !e.begun:
		err = api.Errorf(api.NotFound, "there is no %s to export", what)
	}
	return e.Result, err
}

// each visits one name, or with "" those of all pages. One of them may be removed meanwhile.
func each(only string, page func(api.MediaListQuery) (names []string, next string, err error), visit func(string) error) error {
	if only != "" {
		return visit(only)
	}
	for q := (api.MediaListQuery{Limit: api.MaxPage}); ; {
		names, next, err := page(q)
		for _, name := range names {
			if err := visit(name); err != nil && !hasCode(err, api.NotFound) {
				return err
			}
		}
		if q.After = next; err != nil || next == "" {
			return err
		}
	}
}

func ask[Q, A any](ctx context.Context, request func(context.Context, Q) (A, error), q Q) (A, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return request(ctx, q)
}

func hasCode(err error, code api.Code) bool {
	e, ok := errors.AsType[*api.Error](err)
	return ok && e.Code == code
}
