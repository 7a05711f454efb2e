package ua_test

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua"
	"bellwether/cscf/ua/dialog"
)

// world is a Session on a transaction layer in virtual time. The test plays its peer.
type world struct {
	*testing.T
	*ua.Session
	layer *transaction.Layer

	now    time.Time
	timers []*timer
	seen   []string          // messages and events since the last check
	sent   []*sipmsg.Message // all
	stored []byte
	remote string // the peer's description in force
	cseq   int
	begun  bool
}

type timer struct {
	at time.Time
	fn func()
}

var (
	account = dialog.Account{User: "ua", Domain: "ims.test", Password: "secret", Addr: netip.MustParseAddrPort("192.0.2.1:5060"), Transport: sipmsg.TCP}
	peer    = transaction.Peer{Flow: sipmsg.Flow{Transport: sipmsg.TCP, Remote: netip.MustParseAddrPort("192.0.2.2:5060")}}
)

func newWorld(t *testing.T) *world {
	w := &world{T: t, now: time.Unix(1e9, 0)}
	w.start()
	return w
}

func (w *world) start() {
	w.layer = transaction.New(transaction.Config{SentBy: func(transaction.Peer) string { return account.Addr.String() }}, below{w}, below{w})
	w.Session = ua.New(ua.Config{
		Account: account, Media: below{w},
		Transport: &ua.Layer{Layer: w.layer, NextHop: func(*sipmsg.Message) (transaction.Peer, bool) { return peer, true }},
		Save: func(saved func()) {
			if w.stored, _ = cbor.Marshal(w.State()); saved != nil {
				below{w}.Post(saved)
			}
		},
		Fallback:    func(refusals int) []byte { return map[int][]byte{1: []byte("other offer")}[refusals] },
		Established: func() { w.see("established") },
		Refer:       func(ua.Referral) int { return 202 },
		Referred:    func(err error) { w.see("referred: ", err) },
		Ended:       func(e ua.End) { w.see(e.Cause) },
		Closed:      func() { w.see("closed") },
	})
}

func (w *world) see(event ...any) { w.seen = append(w.seen, fmt.Sprint(event...)) }

// failOver continues with nothing but the stored form.
func (w *world) failOver() {
	var st ua.State
	if err := cbor.Unmarshal(w.stored, &st); err != nil {
		w.Fatal(err)
	}
	w.timers = nil
	w.start()
	w.Restore(st)
	w.Reinvite()
}

// below is the layer's Env and User, and Media that takes every description but "bad".
type below struct{ w *world }

func (b below) Now() time.Time { return b.w.now }
func (b below) Post(fn func()) { b.After(0, fn) }

func (b below) After(d time.Duration, fn func()) func() {
	b.w.timers = append(b.w.timers, &timer{b.w.now.Add(d), fn})
	return func() {} // a stopped callback may run
}

func (b below) Send(_ transaction.Peer, raw []byte) {
	m, err := sipmsg.Parse(raw)
	if err != nil {
		b.w.Fatalf("%v in\n%s", err, raw)
	}
	if b.w.sent = append(b.w.sent, m); m.Status() != 100 {
		b.w.see(kindOf(m))
	}
}

func kindOf(m *sipmsg.Message) string {
	if m.IsRequest() {
		return m.Method()
	}
	return fmt.Sprint(m.Status())
}

func (b below) Request(r *transaction.Request) {
	if b.w.begun {
		b.w.Handle(ua.Received(r))
	} else {
		b.w.begun = true
		b.w.Receive(ua.Received(r))
	}
}

func (b below) Ack(_ *transaction.Layer, m *sipmsg.Message, _ transaction.Peer) {
	b.w.Handle(dialog.Request{Message: m})
}
func (b below) Stray(*transaction.Layer, *sipmsg.Message, transaction.Peer) {}
func (b below) StraySuccess(_ *transaction.Layer, m *sipmsg.Message, _ transaction.Peer) {
	b.w.Stray(m)
}

func (b below) Offer() ([]byte, error)                  { return []byte("offer"), nil }
func (b below) Answer(d ua.Description) ([]byte, error) { return []byte("answer"), b.SetAnswer(d) }

func (b below) SetAnswer(d ua.Description) error {
	if d.SDP == nil || string(d.SDP) == "bad" {
		return errors.New("no audio")
	}
	b.w.remote = string(d.SDP)
	return nil
}

func (w *world) wait(d time.Duration) {
	end := w.now.Add(d)
	for len(w.timers) > 0 {
		next := slices.MinFunc(w.timers, func(a, b *timer) int { return a.at.Compare(b.at) })
		if next.at.After(end) {
			break
		}
		w.now, w.timers = next.at, slices.DeleteFunc(w.timers, func(t *timer) bool { return t == next })
		next.fn()
	}
	w.now = end
}

func (w *world) want(events ...string) {
	w.Helper()
	if !slices.Equal(w.seen, events) {
		w.Fatalf("got %q, want %q", w.seen, events)
	}
	w.seen = nil
}

func (w *world) wantRemote(description string) {
	if w.Helper(); w.remote != description {
		w.Fatalf("the media goes to %q, want %q", w.remote, description)
	}
}

// last returns the last message with a method or status, which must have the texts.
func (w *world) last(kind string, texts ...string) *sipmsg.Message {
	w.Helper()
	for _, m := range slices.Backward(w.sent) {
		if kindOf(m) != kind {
			continue
		}
		for _, text := range texts {
			if !strings.Contains(string(m.Bytes()), text) {
				w.Fatalf("no %q in\n%s", text, m.Bytes())
			}
		}
		return m
	}
	w.Fatalf("no %s was sent", kind)
	return nil
}

// deliver completes a message of the peer. A header replaces any earlier one.
func (w *world) deliver(m *sipmsg.Message, body string, headers ...string) {
	if m.Add(sipmsg.Contact, "<sip:peer@192.0.2.2>"); body != "" {
		m.SetBody("application/sdp", []byte(body))
	}
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		m.RemoveNamed(name)
		m.AddNamed(name, value)
	}
	if m, err := sipmsg.Parse(m.Bytes()); err == nil {
		w.layer.Receive(m, peer)
	}
	w.wait(0)
}

func (w *world) respond(method string, status int, body string, headers ...string) {
	w.Helper()
	w.deliver(w.last(method).Response(status, "", "peer"), body, headers...)
}

// request sends the peer's next request. An ACK has the last CSeq.
func (w *world) request(method, body string, headers ...string) {
	to := "To: <sip:ua@ims.test>"
	if w.begun {
		to += ";tag=" + w.State().Dialog.LocalTag
	}
	if method != "ACK" {
		w.cseq++
	}
	w.deliver(sipmsg.NewRequest(method, "sip:ua@ims.test"), body, append([]string{
		fmt.Sprint("Via: SIP/2.0/TCP 192.0.2.2;branch=z9hG4bK", method, w.cseq), "Max-Forwards: 70",
		"From: <sip:peer@ims.test>;tag=peer", to, "Call-ID: call", fmt.Sprint("CSeq: ", w.cseq, " ", method),
	}, headers...)...)
}

func (w *world) dial() {
	w.begun = true
	w.Dial(account.New("call", "", "sip:peer@ims.test"), []byte("first offer"))
	w.Start()
	w.want("INVITE")
}

// accept establishes a call of the peer.
func (w *world) accept(headers ...string) {
	w.request("INVITE", "phone", headers...)
	w.Answer()
	w.request("ACK", "")
	w.want("200", "established")
}

func run(t *testing.T, stories map[string]func(w *world)) {
	for name, story := range stories {
		t.Run(name, func(t *testing.T) { story(newWorld(t)) })
	}
}
