package mediaserver

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/attendant"
	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/ivr"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
)

// Admin manages the mailboxes and attendants in a store. It needs no Server.
// It does not check that a user is a
// subscriber. Its errors are *api.Error.
type Admin struct {
	Store  kv.Store
	Domain string // of a user who is given without one
	Email  email.Client

	Owner   state.Owner                                 // of a mailbox that SetMailbox makes; in a ring the PN adds it
	Storage func(context.Context) *api.VoicemailStorage // for the lists; may be nil
	// Vacant, if not nil, reports whether an identity has no subscriber and is no ring group. It then
	// stands for its mailbox that is set aside.
	Vacant func(ctx context.Context, aor string) bool
	// Exists, if not nil, reports whether an identity is a user, a group, a room or an attendant. A
	// transfer that is stored with such a target never goes to an outside number.
	Exists func(ctx context.Context, aor string) bool
	// Holder, if not nil, returns that of an identity. What names a user means no later holder.
	Holder func(ctx context.Context, aor string) state.Holder
	// DialPlan, if not nil, returns the state by which outside numbers are read.
	DialPlan func() *state.State
	// NameOf, if not nil, returns the name of a user, or "". A ring has it among the records of the user's key.
	NameOf func(aor string, records []kv.Record) string
}

// nameOf returns that of a mailbox's user. One that is set aside has none.
func (a Admin) nameOf(key string, records []kv.Record) string {
	if a.NameOf == nil || voicemail.IsSetAside(key) {
		return ""
	}
	return a.NameOf(key, records)
}

var _ api.MediaCatalog = Admin{}

// Resolve returns the canonical URI of "1001", "1001@domain" or a SIP URI.
func (a Admin) Resolve(user string) (string, error) {
	aor, err := attendant.Resolve(user, a.Domain)
	return aor, coded(api.Invalid, err)
}

// coded gives an error a code, unless it has one.
func coded(code api.Code, err error) error {
	if err == nil {
		return nil
	}
	if known, ok := errors.AsType[*api.Error](err); ok {
		return known
	}
	return api.Errorf(code, "%v", err)
}

func (a Admin) open(ctx context.Context, user string) (*voicemail.Mailbox, error) {
	user, id := api.CutSetAside(user)
	aor, err := a.Resolve(user)
	if err != nil {
		return nil, err
	}
	b, err := voicemail.Open(ctx, a.Store, api.JoinSetAside(aor, id))
	if err == nil && id == "" && !b.Exists() && a.Vacant != nil && a.Vacant(ctx, aor) {
		b, err = a.lastSetAside(ctx, aor)
	}
	return b, coded(api.Unavailable, err)
}

// Mailbox implements api.VoicemailSource.
func (a Admin) Mailbox(ctx context.Context, user string) (api.Mailbox, error) {
	b, err := a.open(ctx, user)
	if err != nil {
		return api.Mailbox{}, err
	}
	records, _ := a.Store.Get(ctx, b.User) // only for the name
	view := api.Mailbox{
		User: b.User, Enabled: b.Enabled, RingSeconds: b.RingSeconds, MaxMessages: b.MaxMessages, RetentionDays: b.RetentionDays,
		HasPIN: b.HasPIN(), OwnGreeting: b.Greeting.Size > 0, Messages: []api.VoiceMessage{}, SetAsideUntil: b.SetAsideUntil(),
		Email: b.Email, EmailOnly: b.EmailOnly, Members: b.CurrentMembers(a.holders(ctx)), Name: a.nameOf(b.User, records), Full: b.Full(),
	}
	view.LockedUntil, view.OutsideLockedUntil = b.LockedUntil()
	for _, m := range slices.Backward(b.Messages) {
		view.Messages = append(view.Messages, api.VoiceMessage{
			ID: m.ID, From: m.From, Received: m.Received, Seconds: ivr.Seconds(m.Audio.Size), Heard: m.Heard, Mailed: m.Mailed,
			EmailPending: m.Delivery != nil, EmailError: cmp.Or(m.Delivery, new(voicemail.Delivery)).Error,
		})
	}
	return view, nil
}

// CheckMailboxChange says what is wrong with a change, apart from its greeting.
func CheckMailboxChange(change api.MailboxChange) error {
	return coded(api.Invalid, mailboxChange(change).Check())
}

func mailboxChange(change api.MailboxChange) voicemail.Change {
	return voicemail.Change{
		Settings: voicemail.Settings{RingSeconds: change.RingSeconds, MaxMessages: change.MaxMessages, RetentionDays: change.RetentionDays},
		PIN:      change.PIN, NoPIN: change.NoPIN, LockPIN: change.LockPIN, StockGreeting: change.StockGreeting,
		Email: change.Email, EmailOnly: change.EmailOnly, Members: change.Members,
	}
}

// SetMailbox implements api.VoicemailSource. A change that is refused changes nothing.
func (a Admin) SetMailbox(ctx context.Context, user string, change api.MailboxChange) (api.Mailbox, error) {
	c := mailboxChange(change)
	if change.Greeting != nil {
		pcm, err := wav.Decode(change.Greeting, voicemail.MaxGreeting)
		if err != nil {
			return api.Mailbox{}, api.Errorf(api.Invalid, "greeting: %v", err)
		}
		c.Greeting = g711.PCMU.Encode(nil, pcm)
	}
	if err := c.Check(); err != nil {
		return api.Mailbox{}, coded(api.Invalid, err)
	}
	members, err := a.resolveMembers(ctx, c.Members)
	if err != nil {
		return api.Mailbox{}, err
	}
	c.Members, c.MemberMarks, c.Owner, a.Vacant = members, a.memberMarks(ctx, nil, members), a.Owner, nil
	aside, err := a.openAside(ctx, change.Restore)
	if err != nil {
		return api.Mailbox{}, err
	}
	b, err := a.open(ctx, user)
	if err == nil {
		err = b.Apply(ctx, c)
	}
	if err == nil && aside != nil {
		if b, err = a.open(ctx, user); err == nil {
			err = b.Take(ctx, aside)
		}
	}
	if err != nil {
		return api.Mailbox{}, coded(api.Unavailable, err)
	}
	view, err := a.Mailbox(ctx, user)
	view.TrivialPIN = c.PIN != "" && voicemail.IsTrivialPIN(c.PIN, b.User)
	return view, err
}

// openAside opens a mailbox that is set aside. It is nil for "".
func (a Admin) openAside(ctx context.Context, name string) (*voicemail.Mailbox, error) {
	if name == "" {
		return nil, nil
	}
	b, err := a.open(ctx, name)
	if err == nil && (!voicemail.IsSetAside(b.User) || !b.Exists()) {
		err = api.Errorf(api.NotFound, "%.80q is no mailbox that is set aside", name)
	}
	return b, err
}

// RemoveMailbox implements api.VoicemailSource.
func (a Admin) RemoveMailbox(ctx context.Context, user string) error {
	b, err := a.open(ctx, user)
	if err != nil {
		return err
	}
	if !b.Exists() {
		return api.Errorf(api.NotFound, "%s has no mailbox", b.User)
	}
	return coded(api.Unavailable, b.Remove(ctx))
}

func (a Admin) message(ctx context.Context, user, id string) (*voicemail.Mailbox, voicemail.Message, error) {
	b, err := a.open(ctx, user)
	if err != nil {
		return nil, voicemail.Message{}, err
	}
	for _, m := range b.Messages {
		if m.ID == id {
			return b, m, nil
		}
	}
	return nil, voicemail.Message{}, api.Errorf(api.NotFound, "%s has no message %.40q", b.User, id)
}

// VoiceMessage implements api.VoicemailSource. The message stays new.
func (a Admin) VoiceMessage(ctx context.Context, user, id string) ([]byte, error) {
	_, m, err := a.message(ctx, user, id)
	if err != nil {
		return nil, err
	}
	return a.asWAV(ctx, m.Audio)
}

// DeleteVoiceMessage implements api.VoicemailSource.
func (a Admin) DeleteVoiceMessage(ctx context.Context, user, id string) error {
	b, m, err := a.message(ctx, user, id)
	if err != nil {
		return err
	}
	return coded(api.Unavailable, b.Delete(ctx, m))
}

// Attendant implements api.AttendantSource.
func (a Admin) Attendant(ctx context.Context, number string) (api.Attendant, error) {
	aor, err := a.Resolve(number)
	if err != nil {
		return api.Attendant{}, err
	}
	stored, err := attendant.Load(ctx, a.Store, aor)
	if err != nil {
		return api.Attendant{}, attendantError(aor, err)
	}
	view := api.Attendant{Number: aor, Menu: stored.Text, Open: stored.Open(time.Now()), Prompts: []api.AttendantPrompt{}}
	view.Transfers, view.Warnings = stored.TransferTargets(), a.menuProblems(ctx, aor, stored)
	for _, name := range slices.Sorted(maps.Keys(stored.Prompts)) {
		view.Prompts = append(view.Prompts, api.AttendantPrompt{Name: name, Seconds: ivr.Seconds(stored.Prompts[name].Size)})
	}
	return view, nil
}

// SetAttendant implements api.AttendantSource.
func (a Admin) SetAttendant(ctx context.Context, number string, change api.AttendantChange) (api.Attendant, error) {
	aor, err := a.Resolve(number)
	if err != nil {
		return api.Attendant{}, err
	}
	draft, err := attendant.NewDraft(change.Menu, change.Files)
	if err != nil {
		return api.Attendant{}, coded(api.Invalid, err)
	}
	if err := a.checkMenu(ctx, aor, change); err != nil {
		return api.Attendant{}, coded(api.Invalid, err)
	}
	draft.MarkInternal(a.finder(ctx))
	if err := draft.Save(ctx, a.Store, aor); err != nil {
		return api.Attendant{}, coded(api.Unavailable, err)
	}
	return a.Attendant(ctx, aor)
}

// RemoveAttendant implements api.AttendantSource.
func (a Admin) RemoveAttendant(ctx context.Context, number string) error {
	aor, err := a.Resolve(number)
	if err != nil {
		return err
	}
	return attendantError(aor, attendant.Remove(ctx, a.Store, aor))
}

func attendantError(aor string, err error) error {
	if errors.Is(err, attendant.ErrNone) {
		return api.Errorf(api.NotFound, "%s has no attendant", aor)
	}
	return coded(api.Unavailable, err)
}
