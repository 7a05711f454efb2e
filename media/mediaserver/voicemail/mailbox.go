// Package voicemail keeps mailboxes in a kv.Store, and has the dialogues in which a
// caller leaves a message and the owner retrieves it.
//
// It speaks no SIP; package mediaserver does.
//
// Invariants: each message, and each setting that a phone can change, is a record of its
// own under the user's key, so writers at different nodes do not overwrite each other.
// Audio is stored before the record that refers to it, and deleted after it. A message that is
// heard or mailed makes room for a new one, and ends with its retention. Any other stays, unless
// its mailbox is set aside; that has an alarm before it ends.
//
// Failure modes: the quota is checked before the greeting, so simultaneous callers can
// exceed it. A record that cannot be decoded is ignored.
package voicemail

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/media/mediaserver/kv"
)

// Prefix begins the names of a mailbox's records.
const Prefix = "voicemail/"

const (
	settingsName  = Prefix + "settings"
	pinName       = Prefix + "pin"
	greetingName  = Prefix + "greeting"
	messagePrefix = Prefix + "message/"
	heardPrefix   = Prefix + "heard/"
	mailedPrefix  = Prefix + "mailed/"
	attemptPrefix = Prefix + "attempt/"
)

// The longest recordings.
const (
	MaxMessage  = 2 * time.Minute
	MaxGreeting = time.Minute
)

// Settings are what the operator sets.
type Settings struct {
	RingSeconds   int `json:"ring_seconds"`
	MaxMessages   int `json:"max_messages"`
	RetentionDays int `json:"retention_days"`
}

// firstID is the ID of a mailbox of the first form.
const firstID = "0"

var defaults = Settings{RingSeconds: 20, MaxMessages: 20, RetentionDays: 30}

// DefaultSettings returns those of a new mailbox.
func DefaultSettings() Settings { return defaults }

// SettingsOf returns the settings among the records of a user; false if there is no mailbox.
func SettingsOf(records []kv.Record) (Settings, bool) {
	s, found := readSettings(records)
	return s.Settings, found
}

type storedSettings struct {
	Settings
	ID string `json:"id,omitempty"`
}

func readSettings(records []kv.Record) (storedSettings, bool) {
	r, found := kv.Find(records, settingsName)
	if !found {
		return storedSettings{}, false
	}
	s := storedSettings{Settings: defaults, ID: firstID}
	if json.Unmarshal(r.Value, &s) != nil {
		s.Settings = defaults
	}
	return s, true
}

// Message is an entry of a mailbox.
type Message struct {
	ID string `json:"-"`
	Caller
	Received time.Time `json:"received"`
	Audio    kv.Blob   `json:"audio"`
	Heard    bool      `json:"-"`
	Mailed   bool      `json:"-"` // to at least one address
	Delivery *Delivery `json:"-"` // nil: no e-mail is due

	ttl  time.Duration // of its record, when that was read
	left time.Duration // of its retention; negative once that has ended
}

// Caller is who left a message.
type Caller struct {
	From   string `json:"from"`             // for display
	Number string `json:"number,omitempty"` // to be spoken
}

// Mailbox is a user's mailbox as it was read. Its methods change the store, not the value.
type Mailbox struct {
	User    string // canonical SIP URI
	ID      string // tells the successive mailboxes of a user apart
	Enabled bool
	Settings
	Greeting  kv.Blob   // zero: the stock greeting
	Messages  []Message // the oldest first
	Members   []string  // canonical URIs
	Email     []string  // addresses
	EmailOnly bool      // a message is deleted once it is mailed

	store    kv.Store
	records  []kv.Record
	pin      *pinHash
	attempts [origins][]kv.Record // of failed logins
}

// Open reads the mailbox of a user, who need not have one.
func Open(ctx context.Context, store kv.Store, user string) (*Mailbox, error) {
	records, err := store.Get(ctx, user)
	if err != nil {
		return nil, fmt.Errorf("read the mailbox of %s: %w", user, err)
	}
	return Read(store, user, records), nil
}

// Read is Open for the records of a user's key.
func Read(store kv.Store, user string, records []kv.Record) *Mailbox {
	s, enabled := readSettings(records)
	b := &Mailbox{User: user, ID: s.ID, Enabled: enabled, Settings: s.Settings, store: store}
	b.Members, b.Email, b.EmailOnly = MembersOf(records), valueOf[[]string](records, addressesName), valueOf[bool](records, emailOnlyName)
	for _, r := range records {
		if !strings.HasPrefix(r.Name, Prefix) {
			continue
		}
		b.records = append(b.records, r)
		switch id, isMessage := strings.CutPrefix(r.Name, messagePrefix); {
		case isMessage:
			m := Message{ID: id, Delivery: valueOf[*Delivery](records, deliveryPrefix+id), ttl: r.TTL}
			m.readMarks(records)
			if json.Unmarshal(r.Value, &m) == nil {
				b.Messages = append(b.Messages, m)
			}
		case r.Name == greetingName:
			_ = json.Unmarshal(r.Value, &b.Greeting)
		case r.Name == pinName:
			b.pin = &pinHash{}
			_ = json.Unmarshal(r.Value, b.pin) // a damaged hash matches no PIN
		case strings.HasPrefix(r.Name, lockouts[outside].prefix):
			b.attempts[outside] = append(b.attempts[outside], r)
		case strings.HasPrefix(r.Name, attemptPrefix):
			b.attempts[inside] = append(b.attempts[inside], r)
		}
	}
	slices.SortFunc(b.Messages, func(x, y Message) int { return cmp.Or(x.Received.Compare(y.Received), cmp.Compare(x.ID, y.ID)) })
	return b
}

// Exists reports whether there is a mailbox, or a message that came after its removal.
func (b *Mailbox) Exists() bool { return b.Enabled || len(b.Messages) > 0 }

// Count returns the numbers of new and of heard messages.
func (b *Mailbox) Count() (unheard, heard int) {
	for _, m := range b.Messages {
		if m.Heard {
			heard++
		}
	}
	return len(b.Messages) - heard, heard
}

func (b *Mailbox) put(ctx context.Context, records ...kv.Record) error {
	key, err := b.keyFor(ctx, records)
	if err == nil {
		err = b.store.Put(ctx, key, records...)
	}
	if err != nil {
		return fmt.Errorf("change the mailbox of %s: %w", b.User, err)
	}
	return nil
}

func record(name string, value any, ttl time.Duration) kv.Record {
	data, _ := json.Marshal(value) // the types of this package cannot fail
	return kv.Record{Name: name, Value: data, TTL: ttl}
}

func deletions(names ...string) (records []kv.Record) {
	for _, name := range names {
		records = append(records, kv.Record{Name: name})
	}
	return records
}

// Change is a change of a mailbox. A zero field changes nothing.
type Change struct {
	Settings
	PIN           string
	NoPIN         bool   // removes it
	LockPIN       bool   // stores one that nothing matches
	Greeting      []byte // mu-law
	StockGreeting bool
	Owner         state.Owner // of a new mailbox

	Members, Email []string // an empty list that is not nil removes all
	MemberMarks    state.Names
	EmailOnly      *bool
}

// Check says what is wrong with a change.
func (c Change) Check() error {
	for _, s := range []struct {
		name       string
		value, max int
	}{{"ring time in seconds", c.RingSeconds, 170}, {"number of messages", c.MaxMessages, 100}, {"retention in days", c.RetentionDays, 365}} {
		if s.value < 0 || s.value > s.max {
			return fmt.Errorf("the %s is %d; give 1 to %d", s.name, s.value, s.max)
		}
	}
	if c.PIN != "" && !validPIN(c.PIN) {
		return errPIN
	}
	if c.Greeting != nil && c.StockGreeting {
		return errors.New("both a greeting and the stock greeting are given; give one")
	}
	return c.checkRecipients()
}

// Apply makes a change that has passed Check, and the mailbox if there is none. A new PIN
// ends a lockout. A new retention holds for later messages.
func (b *Mailbox) Apply(ctx context.Context, c Change) error {
	var records []kv.Record
	if !b.Enabled && b.ID == "" {
		if err := b.SetAside(ctx); err != nil { // what is left of an earlier mailbox
			return err
		}
		if b = Read(b.store, b.User, nil); c.Owner != (state.Owner{}) {
			records = append(records, OwnerRecord(c.Owner))
		}
	}
	if !b.Enabled || c.Settings != (Settings{}) {
		records = append(records, record(settingsName, storedSettings{ID: cmp.Or(b.ID, strings.ToLower(rand.Text()[:6])), Settings: Settings{
			RingSeconds:   cmp.Or(c.RingSeconds, b.RingSeconds, defaults.RingSeconds),
			MaxMessages:   cmp.Or(c.MaxMessages, b.MaxMessages, defaults.MaxMessages),
			RetentionDays: cmp.Or(c.RetentionDays, b.RetentionDays, defaults.RetentionDays),
		}}, 0))
	}
	records = append(records, c.recipientRecords()...)
	switch {
	case c.PIN != "":
		records = slices.Concat(records, []kv.Record{record(pinName, hashPIN(c.PIN), 0)}, b.unlock(inside), b.unlock(outside))
	case c.LockPIN:
		records = append(records, record(pinName, pinHash{}, 0))
	case c.NoPIN:
		records = append(records, deletions(pinName)...)
	}
	if c.StockGreeting {
		records = append(records, deletions(greetingName)...)
	} else if c.Greeting != nil {
		greeting, err := kv.Write(ctx, b.store, c.Greeting)
		if err != nil {
			return err
		}
		records = append(records, record(greetingName, greeting, 0))
	}
	if len(records) == 0 {
		return nil
	}
	if err := b.put(ctx, records...); err != nil {
		return err
	}
	if c.StockGreeting || c.Greeting != nil {
		kv.Discard(ctx, b.store, b.Greeting)
	}
	return nil
}

// Remove deletes the mailbox with its messages.
func (b *Mailbox) Remove(ctx context.Context) error {
	if err := b.deleteRecords(ctx); err != nil {
		return err
	}
	blobs := []kv.Blob{b.Greeting}
	for _, m := range b.Messages {
		blobs = append(blobs, m.Audio)
	}
	kv.Discard(ctx, b.store, blobs...)
	return nil
}

// Delete deletes a message.
func (b *Mailbox) Delete(ctx context.Context, m Message) error {
	if err := b.put(ctx, deletions(append(m.recordNames(), deliveryPrefix+m.ID)...)...); err != nil {
		return err
	}
	kv.Discard(ctx, b.store, m.Audio)
	return nil
}

func (b *Mailbox) markHeard(ctx context.Context, m Message) error {
	return b.put(ctx, m.mark(heardPrefix))
}
