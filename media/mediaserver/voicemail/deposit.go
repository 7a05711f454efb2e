package voicemail

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/media/mediaserver/ivr"
	"bellwether/media/mediaserver/ivr/prompt"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/options"
)

const (
	storeTimeout  = 10 * time.Second // of one operation with its retries
	retryInterval = 500 * time.Millisecond
	retryPause    = 5 * time.Second // between the rounds of retries for a message that waits
)

// Service runs the dialogues. It is safe for concurrent use.
type Service struct {
	Store   kv.Store
	Domain  string // of the mailbox numbers that callers enter
	Log     *slog.Logger
	Options func() options.Options             // may be nil
	Holder  func(identity string) state.Holder // may be nil

	recorded atomic.Uint64
}

// Recorded returns how many messages were stored.
func (s *Service) Recorded() uint64 { return s.recorded.Load() }

// retry repeats an operation that may be repeated, so that it outlasts a failover of the
// store. The end of the call does not cancel it.
func retry(c ivr.Call, op func(context.Context) error) error {
	if err := c.Context().Err(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.Context(), storeTimeout)
	defer cancel()
	first := op(ctx) // names the cause; the last error may be the timeout
	for err := first; err != nil; err = op(ctx) {
		if errors.Is(err, kv.ErrDiskFull) {
			return err
		}
		select {
		case <-ctx.Done():
			return first
		case <-time.After(retryInterval):
		}
	}
	return nil
}

// once runs an operation with the timeout of retry.
func once[T any](op func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(context.Background(), storeTimeout)
	defer cancel()
	return op(ctx)
}

// Open reads a mailbox.
func (s *Service) Open(user string) (*Mailbox, error) {
	return once(func(ctx context.Context) (*Mailbox, error) { return Open(ctx, s.Store, user) })
}

func (s *Service) read(b kv.Blob) (ivr.Audio, error) {
	return once(func(ctx context.Context) (ivr.Audio, error) { return b.Read(ctx, s.Store) })
}

// The names of the dialogues in a call's checkpoint. They are stored.
const (
	depositDialogue   = "deposit"
	retrievalDialogue = "retrieval"
)

// Resume continues the dialogue of a call that another server has begun, and reports false
// if the call was in none of this package.
func (s *Service) Resume(c ivr.Call) bool {
	d, r := deposit{Service: s, Call: c}, retrieval{Service: s, Call: c}
	switch {
	case c.Restore(depositDialogue, &d.at):
		d.run()
	case c.Restore(retrievalDialogue, &r.at):
		s.takeLeave(c, r.run())
	default:
		return false
	}
	return true
}

// depositPosition is how far a caller has got. It is stored.
type depositPosition struct {
	User     string    `json:"user"`
	Mailbox  string    `json:"mailbox"` // its ID
	Days     int       `json:"days"`    // of retention
	Caller   Caller    `json:"caller"`
	Busy     bool      `json:"busy,omitempty"`
	ID       string    `json:"id,omitempty"`      // of the message; set after the beep
	Received time.Time `json:"received,omitzero"` // set when the recording has ended
	Stored   bool      `json:"stored,omitempty"`
	Operator string    `json:"operator,omitempty"` // the target of a transfer in progress, or done
}

// deposit is the dialogue with a caller who leaves a message.
type deposit struct {
	*Service
	ivr.Call
	at depositPosition
}

// Deposit greets a caller and records a message. It returns when the message is stored,
// which may be after the end of the call.
func (s *Service) Deposit(c ivr.Call, b *Mailbox, caller Caller, busy bool) {
	if b.Full() {
		s.Log.Warn("voicemail refused: the mailbox is full", "mailbox", b.User, "messages", len(b.Messages))
		c.Say(stockGreeting(busy), prompt.Full, prompt.Goodbye)
		return
	}
	d := deposit{Service: s, Call: c, at: depositPosition{User: b.User, Mailbox: b.ID, Days: b.RetentionDays, Caller: caller, Busy: busy}}
	d.checkpoint()
	d.run()
}

func (d *deposit) checkpoint() { d.Checkpoint(depositDialogue, d.at) }

func (d *deposit) run() {
	switch err := d.take(); {
	case d.Context().Err() != nil, err == nil && d.at.Operator != "":
	case err != nil:
		d.Log.Error("voicemail not stored", "mailbox", d.at.User, "err", err)
		d.Say(prompt.NotSaved, prompt.Goodbye)
		d.Hangup(api.MessageNotSaved)
	case d.at.Stored:
		d.Say(prompt.Saved, prompt.Goodbye)
		d.Hangup("the message is stored")
		if err := retry(d.Call, d.makeRoom); err != nil && d.Context().Err() == nil {
			d.Log.Warn("the mailbox stays over its limit until the next message", "mailbox", d.at.User, "err", err)
		}
	default:
		d.Say(prompt.NoSound, prompt.Goodbye)
	}
}

// take does the steps that are left.
func (d *deposit) take() error {
	switch {
	case d.at.Stored:
		return nil
	case !d.at.Received.IsZero():
		return d.deliver(d.Call.Recorded(MaxMessage))
	case d.at.ID == "":
		if err := d.greet(); err != nil || d.at.Operator != "" {
			return err
		}
		d.at.ID = kv.NewBlobID()[:8]
		d.checkpoint()
	}
	audio := d.Record(MaxMessage)
	d.at.Received = time.Now().UTC()
	d.checkpoint()
	return d.deliver(audio)
}

func (d *deposit) greet() error {
	// Most callers hang up after speaking, so a failing store must be known before the beep.
	probed := make(chan error, 1)
	probe := func() error { return retry(d.Call, func(ctx context.Context) error { return kv.Probe(ctx, d.Store) }) }
	go func() { probed <- probe() }()
	b, err := d.Open(d.at.User)
	if err == nil {
		if d.playGreeting(b) {
			return nil
		}
		if err = <-probed; errors.Is(err, kv.ErrDiskFull) { // its standby may have taken over during the greeting
			err = probe()
		}
	}
	if err == nil {
		d.Say(prompt.Beep)
	}
	return err
}

// deliver makes a message of a recording. If the store fails, the recording waits for it in
// the call's records: a caller who has hung up believes that the message was left.
func (d *deposit) deliver(audio []byte) error {
	if audio == nil {
		return nil
	}
	blob := kv.NewBlobID() // not a predecessor's, whose audio may differ by a late packet
	store := func(ctx context.Context) error { return d.store(ctx, blob, audio) }
	err := retry(d.Call, store)
	for first := true; err != nil && d.Context().Err() == nil; err, first = retry(d.Call, store), false {
		if first {
			d.Log.Error("voicemail not stored yet; the recording is kept, and stored as soon as possible", "mailbox", d.at.User, "err", err)
			d.Say(prompt.NotSaved, prompt.Goodbye)
			d.Hangup("the store has failed")
		}
		select {
		case <-d.Context().Done():
		case <-time.After(retryPause):
		}
	}
	if err != nil {
		return err
	}
	d.at.Stored = true
	d.checkpoint()
	d.Erase()
	d.recorded.Add(1)
	d.Log.Info("voicemail stored", "mailbox", d.at.User, "id", d.at.ID, "seconds", ivr.Seconds(len(audio)))
	return nil
}

// store puts the message into the mailbox, also if that was set aside. Every server writes the
// same record, so there is one message however often this is repeated.
func (d *deposit) store(ctx context.Context, blob string, audio []byte) error {
	b, err := Open(ctx, d.Store, d.at.User)
	if err != nil {
		return err
	}
	mailed := len(b.Email) > 0 && b.ID == d.at.Mailbox
	b.ID = d.at.Mailbox // not that of the number's next holder
	m, retention := Message{Caller: d.at.Caller, Received: d.at.Received}, time.Duration(d.at.Days)*day
	if i := slices.IndexFunc(b.Messages, func(m Message) bool { return m.ID == d.at.ID }); i >= 0 {
		m, mailed = b.Messages[i], false // its record may not be safe yet
	} else if m.Audio, err = kv.WriteBlob(ctx, d.Store, blob, audio, hold+retention+time.Hour); err != nil { // the audio outlives its entry
		return err
	}
	var records []kv.Record
	if mailed { // first, so that no message is stored without it
		records = append(records, record(deliveryPrefix+d.at.ID, Delivery{}, retention))
	}
	return b.put(ctx, append(records, record(messagePrefix+d.at.ID, m, hold+retention))...)
}

func (s *Service) greeting(b *Mailbox, busy bool) []ivr.Clip {
	if b.Greeting.Size > 0 {
		own, err := s.read(b.Greeting)
		if err == nil {
			return []ivr.Clip{own}
		}
		s.Log.Warn("the stock greeting replaces the user's own", "mailbox", b.User, "err", err)
	}
	if s.operator(b.User) != "" {
		return []ivr.Clip{stockGreeting(busy), prompt.ReachOperator, prompt.LeaveMessage}
	}
	return []ivr.Clip{stockGreeting(busy), prompt.LeaveMessage}
}

func stockGreeting(busy bool) ivr.Clip {
	if busy {
		return prompt.Busy
	}
	return prompt.NoAnswer
}
