package voicemail

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"bellwether/media/mediaserver/ivr"
	"bellwether/media/mediaserver/ivr/prompt"
	"bellwether/media/mediaserver/kv"
)

const (
	storeTimeout  = 10 * time.Second // of one operation with its retries
	retryInterval = 500 * time.Millisecond
)

// Service runs the dialogues. It is safe for concurrent use.
type Service struct {
	Store  kv.Store
	Domain string // of the mailbox numbers that callers enter
	Log    *slog.Logger

	recorded atomic.Uint64
}

// Recorded returns how many messages were stored.
func (s *Service) Recorded() uint64 { return s.recorded.Load() }

// retry repeats an operation that may be repeated, so that it outlasts a failover of the
// store. The end of the call does not cancel it.
func retry(op func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), storeTimeout)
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

// Deposit greets a caller and records a message. It returns when the message is stored,
// which may be after the end of the call.
func (s *Service) Deposit(c ivr.Call, b *Mailbox, caller Caller, busy bool) {
	log := s.Log.With("mailbox", b.User)
	if len(b.Messages) >= b.MaxMessages {
		log.Warn("voicemail refused: the mailbox is full", "messages", len(b.Messages))
		c.Say(stockGreeting(busy), prompt.Full, prompt.Goodbye)
		return
	}
	stored, err := s.deposit(c, b, caller, busy)
	switch {
	case err != nil:
		log.Error("voicemail not stored", "err", err)
		c.Say(prompt.NotSaved)
	case stored.ID == "":
		c.Say(prompt.NoSound)
	default:
		s.recorded.Add(1)
		log.Info("voicemail stored", "id", stored.ID, "seconds", ivr.Seconds(stored.Audio.Size))
		c.Say(prompt.Saved)
	}
	c.Say(prompt.Goodbye)
}

func (s *Service) deposit(c ivr.Call, b *Mailbox, caller Caller, busy bool) (Message, error) {
	retention := time.Duration(b.RetentionDays) * 24 * time.Hour
	upload := kv.NewUpload(s.Store, retention+time.Hour) // the audio outlives its entry

	// Most callers hang up after speaking, so a failing store must be known before the beep.
	probed := make(chan error, 1)
	go func() { probed <- retry(upload.Probe) }()
	c.Play("#", s.greeting(b, busy)...)
	if err := <-probed; err != nil {
		return Message{}, err
	}
	c.Say(prompt.Beep)

	audio, err := recordTo(c, upload)
	if err != nil || audio == nil {
		return Message{}, err
	}
	m := Message{Caller: caller, Received: time.Now().UTC()}
	if err := retry(func(ctx context.Context) (err error) { m.Audio, err = upload.Finish(ctx, audio); return err }); err != nil {
		return Message{}, err
	}
	m.ID = m.Audio.ID[:8]
	return m, retry(func(ctx context.Context) error { return b.put(ctx, record(messagePrefix+m.ID, m, retention)) })
}

// recordTo records, and stores the audio meanwhile. A failing store ends the recording.
func recordTo(c ivr.Call, upload *kv.Upload) ([]byte, error) {
	var err error
	recorded, stopped := make(chan []byte), make(chan struct{})
	go func() {
		defer close(stopped)
		for audio := range recorded {
			if err = retry(func(ctx context.Context) error { return upload.Append(ctx, audio) }); err != nil {
				return
			}
		}
	}()
	audio := c.Record(MaxMessage, func(audio []byte) bool {
		select {
		case <-stopped:
			return false
		case recorded <- audio:
		default: // the store is busy
		}
		return true
	})
	close(recorded)
	<-stopped
	return audio, err
}

func (s *Service) greeting(b *Mailbox, busy bool) []ivr.Clip {
	if b.Greeting.Size > 0 {
		own, err := s.read(b.Greeting)
		if err == nil {
			return []ivr.Clip{own}
		}
		s.Log.Warn("the stock greeting replaces the user's own", "mailbox", b.User, "err", err)
	}
	return []ivr.Clip{stockGreeting(busy), prompt.LeaveMessage}
}

func stockGreeting(busy bool) ivr.Clip {
	if busy {
		return prompt.Busy
	}
	return prompt.NoAnswer
}
