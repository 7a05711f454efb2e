package attendant

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/kv"
)

// Prefix begins the names of an attendant's records.
const Prefix = "attendant/"

const recordName = Prefix + "menu"

// MaxPrompt is the duration of the longest prompt.
const MaxPrompt = 2 * time.Minute

const (
	maxAudio = 10 * time.Minute // of all prompts
	maxFiles = 50
)

// ErrNone means that a number has no attendant.
var ErrNone = errors.New("no attendant")

// Exists reports whether the records of a key have an attendant.
func Exists(records []kv.Record) bool {
	_, found := kv.Find(records, recordName)
	return found
}

// stored is the value of the record.
type stored struct {
	Menu    []byte             `json:"menu"`
	Prompts map[string]kv.Blob `json:"prompts"`
	Written string             `json:"written,omitempty"` // the operator's text, if Menu has its ranges written out
	// Internal has the marks of the targets.
	Internal state.Names `json:"internal,omitempty"`
}

func load(ctx context.Context, store kv.Store, number string) (stored, error) {
	records, err := store.Get(ctx, number)
	if err != nil {
		return stored{}, fmt.Errorf("read the attendant %s: %w", number, err)
	}
	r, found := kv.Find(records, recordName)
	if !found {
		return stored{}, ErrNone
	}
	var s stored
	_ = json.Unmarshal(r.Value, &s) // a damaged record fails in Parse, and can be replaced
	return s, nil
}

// Attendant is a stored plan.
type Attendant struct {
	*Plan
	Number  string // canonical SIP URI
	Prompts map[string]kv.Blob

	internal state.Names // as in stored
}

// Load reads the attendant of a number.
func Load(ctx context.Context, store kv.Store, number string) (*Attendant, error) {
	s, err := load(ctx, store, number)
	if err != nil {
		return nil, err
	}
	plan, err := Parse(s.Menu)
	if err != nil {
		return nil, fmt.Errorf("read the attendant %s: %w", number, err)
	}
	plan.Text = cmp.Or(s.Written, plan.Text)
	return &Attendant{Plan: plan, Number: number, Prompts: s.Prompts, internal: s.Internal}, nil
}

// Draft is a plan with its audio that was checked, and is not stored yet.
type Draft struct {
	menu    []byte
	written string
	audio   map[string][]byte

	targets []string // of transfers and mailboxes
	find    Finder
}

// NewDraft reads a menu file and converts its WAV files. Plan.Check has the checks that depend on what is stored.
func NewDraft(menu []byte, files map[string][]byte) (*Draft, error) {
	plan, err := Parse(menu)
	if err != nil {
		return nil, err
	}
	names, err := plan.Files()
	if err != nil {
		return nil, err
	}
	d, samples := &Draft{menu: menu, audio: map[string][]byte{}, targets: plan.targets(transfer, mailbox)}, 0
	if len(plan.ranges) > 0 || plan.respelt != "" {
		d.written = plan.Text
		if d.menu, err = plan.withoutRanges(); err != nil {
			return nil, err
		}
	}
	for _, name := range names {
		file, given := files[name]
		if !given {
			return nil, fmt.Errorf("prompt %s: the file is missing", quote(name))
		}
		pcm, err := wav.Decode(file, MaxPrompt)
		if err != nil {
			return nil, fmt.Errorf("prompt %s: %w", quote(name), err)
		}
		if samples += len(pcm); float64(samples) > maxAudio.Seconds()*g711.Rate {
			return nil, fmt.Errorf("the prompts last more than %.0f minutes together; shorten them", maxAudio.Minutes())
		}
		d.audio[name] = g711.PCMU.Encode(nil, pcm)
	}
	return d, nil
}

// Save replaces the attendant of a number.
func (d *Draft) Save(ctx context.Context, store kv.Store, number string) error {
	old, err := load(ctx, store, number)
	if err != nil && !errors.Is(err, ErrNone) {
		return err
	}
	s := stored{Menu: d.menu, Written: d.written, Prompts: map[string]kv.Blob{}, Internal: d.internalAfter(old)}
	for name, audio := range d.audio {
		if s.Prompts[name], err = kv.Write(ctx, store, audio); err != nil {
			s.discard(ctx, store)
			return err
		}
	}
	value, _ := json.Marshal(s) // bytes and numbers
	return old.replace(ctx, store, number, value)
}

// Remove deletes the attendant of a number.
func Remove(ctx context.Context, store kv.Store, number string) error {
	old, err := load(ctx, store, number)
	if err != nil {
		return err
	}
	return old.replace(ctx, store, number, nil)
}

// replace keeps all audio after an error, since the Put may have taken effect.
func (s stored) replace(ctx context.Context, store kv.Store, number string, value []byte) error {
	if err := store.Put(ctx, number, kv.Record{Name: recordName, Value: value}); err != nil {
		return fmt.Errorf("change the attendant %s: %w", number, err)
	}
	s.discard(ctx, store)
	return nil
}

func (s stored) discard(ctx context.Context, store kv.Store) {
	kv.Discard(ctx, store, slices.Collect(maps.Values(s.Prompts))...)
}

// Blobs returns the prompts of an attendant's record; none for any other or a damaged record.
func Blobs(r kv.Record) []kv.Blob {
	var s stored
	if r.Name != recordName || json.Unmarshal(r.Value, &s) != nil {
		return nil
	}
	return slices.SortedFunc(maps.Values(s.Prompts), func(a, b kv.Blob) int { return cmp.Compare(a.ID, b.ID) })
}
