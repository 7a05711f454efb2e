package state

import (
	"encoding/binary"
	"iter"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// SMSVersion is the first Version that has short messages.
const SMSVersion = 4

// Limits of the short messages that wait. Each part of a long text counts.
const (
	MaxSMSPerRecipient = 500
	MaxSMSPerSender    = 2000
	MaxSMS             = 50_000
	MaxSMSPerCommand   = 255
)

const (
	maxEndedSMS = 10_000
	maxTPDU     = 232 // TS 24.011 §8.2.5.3
	// smsRepeatWindow outlasts a handset's automatic retries.
	smsRepeatWindow = 5 * time.Minute
)

// The texts of the refusals of an SMSChange, whose code is Limit.
const (
	SMSRecipientFull = "too many short messages wait for this recipient"
	SMSSenderFull    = "too many short messages of this sender wait"
	SMSCentreFull    = "too many short messages wait in the SMS centre"
)

// SMSOutcome says why a short message waits no longer.
type SMSOutcome string

// The outcomes.
const (
	SMSDelivered SMSOutcome = "delivered"
	SMSExpired   SMSOutcome = "expired"
	SMSRejected  SMSOutcome = "rejected" // by the phone
	SMSRemoved   SMSOutcome = "removed"  // with its recipient
)

// SMS is one short message or status report. The latest ones stay after their end, without
// their content.
type SMS struct {
	ID     uint64 `cbor:"i,omitempty"` // ascending; set by Apply
	Queue  string `cbor:"q"`           // the recipient's IMPI, or a number that has no subscriber now
	Sender string `cbor:"s,omitempty"` // IMPI; "" for an operator
	From   string `cbor:"f,omitempty"` // URI
	To     string `cbor:"t,omitempty"` // URI
	At     int64  `cbor:"a,omitempty"` // Unix seconds
	Until  int64  `cbor:"u,omitempty"` // the end of its validity
	Key    string `cbor:"k,omitempty"` // the same for a repeated submission

	TPDU     Secret `cbor:"b,omitempty"`
	Report   []byte `cbor:"r,omitempty"` // the start of the status report that the sender wants
	IsReport bool   `cbor:"y,omitempty"`
	Part     uint8  `cbor:"p,omitempty"` // of a long text, from 1
	Parts    uint8  `cbor:"n,omitempty"`

	Outcome SMSOutcome `cbor:"o,omitempty"` // "": it waits
	Ended   int64      `cbor:"e,omitempty"`
}

// SMSChange submits one text, or ends short messages. The result's N is the ID of the text's
// first part, which for a repeat is the earlier one; or else the number that have ended.
type SMSChange struct {
	Submit []SMS    `cbor:"s,omitempty"` // the parts: all or none are stored
	End    []SMSEnd `cbor:"e,omitempty"`
}

// SMSEnd ends a short message and queues its status report, unless it has ended before.
type SMSEnd struct {
	ID          uint64     `cbor:"i"`
	Outcome     SMSOutcome `cbor:"o"`
	At          int64      `cbor:"a,omitempty"`
	Report      []byte     `cbor:"r,omitempty"` // a TPDU for the sender
	ReportUntil int64      `cbor:"u,omitempty"`
}

type smsStore struct {
	waiting, ended tree[*SMS] // by smsKey
	queues         tree[*SMS] // the waiting ones, by queue and smsKey
	submitted      tree[*SMS] // by Key
	to, from       tree[int]  // how many wait, by queue and by sender
	last           uint64
}

func smsKey(id uint64) string { return string(binary.BigEndian.AppendUint64(nil, id)) }

func (m *SMS) queueKey() string { return m.Queue + "\x00" + smsKey(m.ID) }

// SMS returns a short message, or nil. Neither it nor those below may be changed.
func (s *State) SMS(id uint64) *SMS {
	m, ok := valueAt(s.sms.waiting, smsKey(id))
	if !ok {
		m, _ = valueAt(s.sms.ended, smsKey(id))
	}
	return m
}

// LastSMS is the highest ID so far.
func (s *State) LastSMS() uint64 { return s.sms.last }

// SMSCount is the number of short messages that wait.
func (s *State) SMSCount() int { return s.sms.waiting.n }

// WaitingSMS goes through the waiting short messages after an ID, oldest first.
func (s *State) WaitingSMS(after uint64) iter.Seq[*SMS] {
	return smsOf(entriesFrom(s.sms.waiting, smsKey(after+1)))
}

// QueuedSMS goes through the waiting short messages of a queue, oldest first.
func (s *State) QueuedSMS(queue string) iter.Seq[*SMS] { return s.sms.queued(queue) }

// EndedSMS goes through the latest short messages that have ended, oldest first.
func (s *State) EndedSMS() iter.Seq[*SMS] { return valuesOf(s.sms.ended) }

func smsOf(entries iter.Seq2[string, *SMS]) iter.Seq[*SMS] {
	return func(yield func(*SMS) bool) {
		entries(func(_ string, m *SMS) bool { return yield(m) })
	}
}

func (s *smsStore) queued(queue string) iter.Seq[*SMS] {
	return smsOf(entriesUnder(s.queues, queue+"\x00"))
}

func (m *SMS) validate() error {
	for _, name := range []string{m.Queue, m.Sender, m.From, m.To, m.Key, string(m.Outcome)} {
		if len(name) > maxUser || !utf8.ValidString(name) || strings.ContainsRune(name, 0) {
			return invalid("a short message has a name that is too long, or not text")
		}
	}
	if m.Queue == "" || len(m.TPDU) > maxTPDU || len(m.Report) > maxTPDU {
		return invalid("a short message has no recipient, or more than %d bytes", maxTPDU)
	}
	return nil
}

func (c *SMSChange) validate() error {
	if len(c.Submit)+len(c.End) > MaxSMSPerCommand || len(c.Submit) > 0 && len(c.End) > 0 {
		return invalid("a command either submits or ends at most %d short messages", MaxSMSPerCommand)
	}
	for _, m := range c.Submit {
		if m.Queue != c.Submit[0].Queue || m.Sender != c.Submit[0].Sender || m.Outcome != "" {
			return invalid("the short messages of a command are not the parts of one new text")
		}
		if err := m.validate(); err != nil {
			return err
		}
	}
	for _, e := range c.End {
		if len(e.Report) > maxTPDU {
			return invalid("a status report has more than %d bytes", maxTPDU)
		}
		if err := checkName("outcome", string(e.Outcome)); err != nil {
			return err
		}
	}
	return nil
}

func (s *smsStore) change(c *SMSChange) (r Result) {
	if len(c.Submit) > 0 {
		return s.submit(c.Submit)
	}
	for _, e := range c.End {
		if m, waits := valueAt(s.waiting, smsKey(e.ID)); waits {
			s.end(*m, e)
			r.N++
		}
	}
	return r
}

func (s *smsStore) submit(parts []SMS) Result {
	first := parts[0]
	to, _ := valueAt(s.to, first.Queue)
	from, _ := valueAt(s.from, first.Sender)
	earlier, repeated := valueAt(s.submitted, first.Key)
	switch {
	case repeated && first.At-earlier.At < int64(smsRepeatWindow/time.Second):
		return Result{N: int(earlier.ID)}
	case to+len(parts) > MaxSMSPerRecipient:
		return refused(Limit, SMSRecipientFull)
	case from+len(parts) > MaxSMSPerSender && first.Sender != "":
		return refused(Limit, SMSSenderFull)
	case s.waiting.n+len(parts) > MaxSMS:
		return refused(Limit, SMSCentreFull)
	}
	if repeated { // a key has one message, or a snapshot would give another index
		m := *earlier
		if m.Key = ""; m.Outcome == "" {
			s.count(&m, -1)
		}
		s.store(&m)
	}
	id := s.last + 1
	for _, m := range parts {
		if m.ID = s.last + 1; m.ID != id {
			m.Key = ""
		}
		s.store(&m)
	}
	return Result{N: int(id)}
}

func (s *smsStore) store(m *SMS) {
	s.last = max(s.last, m.ID)
	if m.Key != "" {
		setOrRemove(&s.submitted, m.Key, m)
	}
	if m.Outcome != "" {
		setOrRemove(&s.ended, smsKey(m.ID), m)
		return
	}
	setOrRemove(&s.waiting, smsKey(m.ID), m)
	setOrRemove(&s.queues, m.queueKey(), m)
	s.count(m, 1)
}

func (s *smsStore) count(m *SMS, delta int) {
	to, _ := valueAt(s.to, m.Queue)
	from, _ := valueAt(s.from, m.Sender)
	setOrRemove(&s.to, m.Queue, to+delta)
	setOrRemove(&s.from, m.Sender, from+delta)
}

// end gives the message's place among those of its sender to the report, so no limit refuses that.
func (s *smsStore) end(m SMS, e SMSEnd) {
	setOrRemove(&s.waiting, smsKey(m.ID), nil)
	setOrRemove(&s.queues, m.queueKey(), nil)
	s.count(&m, -1)
	m.TPDU, m.Report, m.Outcome, m.Ended = nil, nil, e.Outcome, e.At
	if s.store(&m); s.ended.n > maxEndedSMS {
		key, oldest := firstEntry(s.ended)
		setOrRemove(&s.ended, key, nil)
		setOrRemove(&s.submitted, oldest.Key, nil)
	}
	if len(e.Report) > 0 && m.Sender != "" {
		s.store(&SMS{
			ID: s.last + 1, Queue: m.Sender, Sender: m.Sender, From: m.To, To: m.From,
			At: e.At, Until: e.ReportUntil, TPDU: e.Report, IsReport: true,
		})
	}
}

// removeUser keeps a subscriber's messages from the next one with that IMPI.
func (s *smsStore) removeUser(impi string) {
	for _, m := range slices.Collect(s.queued(impi)) {
		s.end(*m, SMSEnd{Outcome: SMSRemoved})
	}
}

// setOrRemove replaces a tree by one with a value, or without the key if that is zero.
func setOrRemove[T comparable](t *tree[T], key string, v T) {
	var zero T
	changed := open(*t)
	if v == zero {
		changed.remove(key)
	} else {
		changed.put(key, v)
	}
	*t = changed.fixed()
}

func (b *builder) sms(m *SMS) error {
	if b.c.s.Schema() < SMSVersion || m.ID == 0 || b.c.s.SMS(m.ID) != nil {
		return invalid("snapshot version %d cannot have short message %d here", b.c.s.Schema(), m.ID)
	}
	b.c.s.sms.store(m)
	return m.validate()
}
