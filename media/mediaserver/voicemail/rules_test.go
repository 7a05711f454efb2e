package voicemail

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/api"
	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/ivr"
	"bellwether/media/mediaserver/ivr/ivrtest"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/options"
	"bellwether/packaging/soak"
)

// host runs the Mailer and the Sweeper of an office, as a worker or a PN does.
type host struct {
	*office
	kv.Audio
	mailer  *Mailer
	sweeper *Sweeper
	stop    func()

	mu       sync.Mutex
	mailDown bool
	mailed   []string // the callers' numbers, of the mails that were accepted with a recording
}

func newHost(o *office) *host {
	h := &host{office: o, Audio: &o.store}
	h.start()
	o.Store = h
	o.Cleanup(func() { h.stop() })
	return h
}

func (h *host) start() {
	keys := func() []string {
		return slices.DeleteFunc(h.store.AllKeys(), func(key string) bool { return !strings.HasPrefix(key, "sip:") })
	}
	h.mailer = NewMailer(MailerConfig{
		Store: h, Log: h.Log, Pending: keys, Send: h.send, NameOf: func(string) string { return "" },
		Options: func() options.Options { return options.Options{SMTP: email.Server{Address: "smtp.test:587"}} },
	})
	h.sweeper = NewSweeper(h, h.Log, keys)
	ctx, cancel := context.WithCancel(h.Context())
	var running sync.WaitGroup
	running.Go(func() { h.mailer.Run(ctx) })
	running.Go(func() { h.sweeper.Run(ctx) })
	h.stop = func() {
		cancel()
		running.Wait()
	}
}

// outage stops the host for a time, during which the records age.
func (h *host) outage(d time.Duration) {
	h.stop()
	time.Sleep(d)
	h.start()
	time.Sleep(5 * time.Second)
}

func (h *host) Keys(ctx context.Context, after string, limit int) ([]string, error) {
	return h.store.Keys(ctx, after, limit)
}

func (h *host) Get(ctx context.Context, key string) ([]kv.Record, error) {
	return h.store.Get(ctx, key)
}

func (h *host) Put(ctx context.Context, key string, records ...kv.Record) error {
	defer h.mailer.Written(records)
	defer h.sweeper.Written(key, records)
	return h.store.Put(ctx, key, records...)
}

func (h *host) send(_ context.Context, _ email.Server, m email.Mail) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.mailDown {
		return errors.New("down")
	}
	if len(m.WAV) > 0 {
		h.mailed = append(h.mailed, m.Subject[strings.LastIndexByte(m.Subject, ' ')+1:])
	}
	return nil
}

func (h *host) setMailDown(down bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.mailDown = down
}

func (h *host) mails() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.mailed)
}

// alarms returns the conditions that are reported, each with its mailboxes.
func (h *host) alarms() string {
	u := h.sweeper.Report(api.VoicemailStorage{})
	var all []string
	for name, keys := range map[string][]string{
		"full": u.FullMailboxes, "filling": u.FillingMailboxes, "unheard": u.UnheardMailboxes, "expiring": u.ExpiringMailboxes,
	} {
		for _, key := range keys {
			all = append(all, name+" "+key)
		}
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

// callers returns the numbers of those whose messages are stored, the oldest first.
func (h *host) callers() (numbers []string) {
	for _, m := range h.mailbox().Messages {
		if _, err := h.read(m.Audio); err != nil {
			h.Errorf("the message from %s: %v", m.Number, err)
		}
		numbers = append(numbers, m.Number)
	}
	return numbers
}

func (h *host) dial(number string) *ivrtest.Caller {
	b := h.mailbox()
	return ivrtest.Dial(h.T, func(c ivr.Call) { h.Deposit(c, b, Caller{Number: number}, false) })
}

// listenOnce plays the first message that the owner is offered.
func (h *host) listenOnce() {
	c := h.retrieve(user, "1")
	c.Expect("[440 Hz")
	c.HangUp()
}

// ledger is what the callers, the owner and the mail server know of a mailbox.
type ledger struct {
	*host
	limit     int
	retention time.Duration
	callCount int
	stored    []string             // at the last check
	left      map[string]time.Time // when a caller has left a message
	heard     map[string]bool
	delivered map[string]time.Time // by when a message was last heard or mailed for the first time
	mailsSeen int
}

func (l *ledger) isDelivered(number string) bool { return !l.delivered[number].IsZero() }

// settle notes the mails until none has come for 5 s. The report follows a change within a second.
func (l *ledger) settle() {
	for {
		time.Sleep(5 * time.Second)
		synctest.Wait()
		mails := l.mails()[l.mailsSeen:]
		if len(mails) == 0 {
			return
		}
		for _, number := range mails {
			l.delivered[number] = time.Now()
		}
		l.mailsSeen += len(mails)
	}
}

// call lets some callers dial at once. With failOver, the first is moved to another server while speaking.
func (l *ledger) call(n int, failOver bool) (admitted int) {
	before := l.alarms()
	hasRoom := len(l.stored) < l.limit || slices.ContainsFunc(l.stored, l.isDelivered)
	var calls []*ivrtest.Caller
	for range n {
		l.callCount++
		calls = append(calls, l.dial(strconv.Itoa(l.callCount)))
		if hasRoom {
			l.left[strconv.Itoa(l.callCount)] = time.Now()
		}
	}
	if b := l.mailbox(); b.Full() == hasRoom {
		l.Fatalf("the ledger has %v, delivered %v, and the mailbox %+v", l.stored, l.delivered, b.Messages)
	}
	if !hasRoom {
		l.equal(before, "full "+user)
		for _, c := range calls {
			c.Expect("the mailbox is full")
			c.HangUp()
		}
		return 0
	}
	for _, c := range calls {
		c.Speak(440, time.Second)
	}
	if failOver {
		calls[0] = calls[0].FailOver(func(c ivr.Call) { l.Resume(c) })
	}
	var ending sync.WaitGroup
	for _, c := range calls {
		ending.Go(c.HangUp)
	}
	ending.Wait()
	return n
}

func (l *ledger) listen() {
	if len(l.stored) == 0 {
		return
	}
	number := l.stored[max(0, slices.IndexFunc(l.stored, func(number string) bool { return !l.heard[number] }))]
	l.listenOnce()
	if !l.heard[number] {
		l.heard[number], l.delivered[number] = true, time.Now()
	}
}

// check compares the mailbox with the ledger after a step in which some callers have left a message.
func (l *ledger) check(admitted int) {
	earlier := slices.DeleteFunc(slices.Clone(l.stored), func(number string) bool { return !l.isDelivered(number) })
	l.settle()
	now := l.callers()
	undelivered := 0
	for number, at := range l.left {
		age, kept := time.Since(at), slices.Contains(now, number)
		switch {
		case !l.isDelivered(number) && !kept:
			l.Fatalf("the message from %s is deleted, and nobody has it", number)
		case !l.isDelivered(number):
			undelivered++
			if age > l.retention+2*sweepInterval && l.alarms() == "" {
				l.Fatalf("the message from %s is unheard after %v, without an alarm", number, age)
			}
		case kept && age > l.retention+2*sweepInterval && time.Since(l.delivered[number]) > day+2*sweepInterval:
			l.Fatalf("the message from %s stays after %v", number, age)
		case !kept && slices.Contains(l.stored, number) && age < l.retention:
			older := earlier[:max(0, slices.Index(earlier, number))]
			if admitted == 0 || len(now) < l.limit || slices.ContainsFunc(older, func(o string) bool { return slices.Contains(now, o) }) {
				l.Fatalf("the message from %s is deleted without need, or before an older one: %v became %v", number, l.stored, now)
			}
		}
	}
	if grown := len(now) - max(len(l.stored), l.limit); grown > max(0, admitted-1) {
		l.Fatalf("%v became %v, at a limit of %d", l.stored, now, l.limit)
	}
	if alarms := l.alarms(); undelivered >= l.limit-1 && !strings.HasPrefix(alarms, "f") || undelivered == 0 && alarms != "" {
		l.Fatalf("with %d of %d unheard the alarms are %q", undelivered, l.limit, alarms)
	}
	l.stored = now
}

// TestNoCallerIsTurnedAwayAndNoMessageLostUnnoticed holds, whatever callers, owner, mail server and time do:
// a caller is refused only while every message is unheard and an alarm says so, and only a message that
// was heard or mailed is deleted.
//
//test:long -run ^0$
func TestNoCallerIsTurnedAwayAndNoMessageLostUnnoticed(t *testing.T) {
	seed := soak.Seed(t)
	for run := range uint64(6) {
		t.Run(fmt.Sprint(run), func(t *testing.T) {
			inOffice(t, func(o *office) {
				draw := rand.New(rand.NewPCG(seed, run))
				l := &ledger{
					host: newHost(o), limit: 2 + draw.IntN(4), retention: 2 * day,
					left: map[string]time.Time{}, heard: map[string]bool{}, delivered: map[string]time.Time{},
				}
				o.must(o.mailbox().Apply(o.Context(), Change{MaxMessages: l.limit, RetentionDays: 2, NoPIN: true}))
				for range 50 {
					admitted := 0
					switch step := draw.IntN(20); {
					case step < 9:
						admitted = l.call(1+draw.IntN(5)/3, draw.IntN(4) == 0)
					case step < 12:
						l.listen()
					case step < 14:
						l.setMailDown(draw.IntN(2) == 0)
					case step < 16:
						o.must(o.mailbox().Apply(o.Context(), Change{Email: []string{"a@example.org"}[:draw.IntN(2)]}))
					case step < 18:
						time.Sleep(time.Duration(draw.Int64N(int64(3 * time.Hour))))
					default:
						l.outage(time.Duration(draw.Int64N(int64(4 * day))))
					}
					l.check(admitted)
				}
			})
		})
	}
}
