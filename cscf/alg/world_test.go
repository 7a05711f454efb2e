package alg

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/ha"
	"bellwether/media/relay/control"
	"bellwether/media/relay/session"
)

// world is an ALG at 198.51.100.1, with a phone behind a NAT, and a gateway without
// sockets that follows the ALG by package control.
type world struct {
	*cscftest.Cluster
	t      testing.TB
	group  state.GroupID
	edge   Edge
	callID string
	caller Direction
	callee string // tag
	branch string
	polls  atomic.Int32 // that wait in the ALG

	mu        sync.Mutex
	alg       *ALG
	sessions  map[string]session.Session
	report    session.Report
	changes   []session.Report
	keyed     chan struct{}
	stored    []string // the resume states that the gateway knows to be safe
	bound     []netip.AddrPort
	lose      int // so many replies
	stopFront func()
	totals    session.Totals
	hasAMR    bool
}

func newWorld(t testing.TB) *world {
	w := &world{Cluster: cscftest.New(t), t: t, callID: "call", callee: "b", branch: "1", keyed: make(chan struct{})}
	node, _ := w.State().Node("a")
	node.Service = netip.MustParseAddr("198.51.100.1")
	w.Apply(state.Command{PutNode: &node})
	w.group = w.AddGroup(state.PCSCF, "a")
	w.edge = Edge{ID: 1, User: "alice", NAT: true, Flow: sipmsg.Flow{Transport: sipmsg.UDP, Remote: netip.MustParseAddrPort("203.0.113.7:5060")}}
	w.failOver()
	t.Cleanup(func() { w.alg.Stop() })
	return w
}

func run(t *testing.T, name string, test func(w *world)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			w.startFront()
			defer func() { w.stopFront() }()
			test(w)
		})
	})
}

// failOver replaces the ALG by one that has only the records.
func (w *world) failOver() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.alg != nil {
		w.alg.Stop()
	}
	w.alg = New(Config{Group: w.group, State: w.State, Store: w.Store, Log: slog.New(slog.DiscardHandler)})
	w.alg.ports.next = -1
	w.Store.Range(w.group, func(r ha.Record) bool { w.alg.Load(r); return true })
}

func (w *world) startFront() {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	w.sessions, w.stopFront = map[string]session.Session{}, func() { cancel(); wg.Wait() }
	cfg := control.Config{
		Node: "a", Gateway: w, State: w.State, Query: w.query, Log: slog.New(slog.DiscardHandler),
		Bound: func() []netip.AddrPort { return w.bound },
		Wait: func(ctx context.Context, _ func(*state.State) bool) (*state.State, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		},
	}
	wg.Go(func() { control.Run(ctx, cfg) })
	synctest.Wait()
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) query(ctx context.Context, _ state.GroupID, query []byte) ([]byte, error) {
	var reply []byte
	done := make(chan error, 1)
	go func() {
		var err error
		reply, err = w.respond(ctx, query)
		done <- err
	}()
	select {
	case err := <-done:
		return reply, err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (w *world) respond(ctx context.Context, query []byte) ([]byte, error) {
	w.polls.Add(1)
	defer w.polls.Add(-1)
	var a *ALG
	w.locked(func() { a = w.alg })
	reply, err := a.Queries().Respond(ctx, query)
	w.locked(func() {
		if w.lose > 0 {
			w.lose, err = w.lose-1, errors.New("lost")
		}
	})
	return reply, err
}

func (w *world) Put(s session.Session) error {
	w.locked(func() { w.sessions[s.ID] = s })
	return nil
}

func (w *world) Delete(id string) (session.Report, bool) {
	w.locked(func() { delete(w.sessions, id) })
	return session.Report{}, true
}

func (w *world) Report(id string) (r session.Report, ok bool) {
	w.locked(func() { r = w.report })
	r.ID = id
	return r, true
}

func (*world) KeepAlive(string) {}

func (w *world) HasAMR() (has bool) {
	w.locked(func() { has = w.hasAMR })
	return has
}

func (w *world) CodecsDown() (down bool) {
	w.locked(func() { down = w.totals.CodecsDown })
	return down
}

func (w *world) CountRefusals(more session.Refusals) {
	w.locked(func() {
		w.totals.Refused.CPU += more.CPU
		w.totals.Refused.CodecProcess += more.CodecProcess
	})
}

func (w *world) Changes() (changes []session.Report) {
	w.locked(func() { changes, w.changes = w.changes, nil })
	return changes
}

func (w *world) Keyed() (keyed <-chan struct{}) {
	w.locked(func() { keyed = w.keyed })
	return keyed
}

// signalKeys ends a handshake, and lets a millisecond pass.
func (w *world) signalKeys(changes ...session.Report) {
	w.locked(func() {
		close(w.keyed)
		w.changes, w.keyed = changes, make(chan struct{})
	})
	w.Sleep(time.Millisecond)
}

func (w *world) Stored(_ string, resume []byte) {
	w.locked(func() { w.stored = append(w.stored, string(resume)) })
}

func (w *world) set(name, value string) {
	w.Apply(state.Command{Set: &state.Set{Name: name, Value: value}})
}

// installed checks the number of sessions at the gateway, and returns one of them.
func (w *world) installed(want int) (one session.Session) {
	w.t.Helper()
	w.Sleep(100 * time.Millisecond)
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.sessions) != want {
		w.t.Fatalf("the gateway has %d sessions, want %d", len(w.sessions), want)
	}
	for _, s := range w.sessions {
		one = s
	}
	return one
}

func (w *world) stream(i int) session.Stream {
	w.t.Helper()
	return w.installed(1).Streams[i]
}

// message makes a request, if status is 0, or a response. "1 INVITE" of the caller is the initial one.
func (w *world) message(from Direction, status int, cseq, body string) *sipmsg.Message {
	_, method, _ := strings.Cut(cseq, " ")
	first, fromTag, toTag := method+" sip:x@ims.test SIP/2.0", ";tag=a", ";tag="+w.callee
	if (from == w.caller) != (status == 0) {
		fromTag, toTag = toTag, fromTag
	} else if cseq == "1 INVITE" && status == 0 {
		toTag = ""
	}
	if status != 0 {
		first = fmt.Sprint("SIP/2.0 ", status, " X")
	}
	m, err := sipmsg.Parse(fmt.Appendf(nil, "%s\r\nVia: SIP/2.0/UDP %v;branch=z9hG4bK%s\r\nMax-Forwards: 70\r\nFrom: <sip:x@ims.test>%s\r\nTo: <sip:x@ims.test>%s\r\nCall-ID: %s\r\nCSeq: %s\r\n\r\n",
		first, w.edge.Flow.Remote, w.branch, fromTag, toTag, w.callID, cseq))
	if err != nil {
		w.t.Fatal(err)
	}
	m.SetBody("application/sdp", []byte(body))
	return m
}

// pass returns a message's body behind the ALG, and checks that a retransmission gets the same.
func (w *world) pass(from Direction, status int, cseq, body string) string {
	w.t.Helper()
	var out [2]string
	for i := range out {
		m := w.message(from, status, cseq, body)
		w.equal(w.alg.Pass(nil, m, from, w.edge), 0)
		out[i] = string(m.Body())
	}
	w.equal(out[1], out[0])
	return out[0]
}

// invite returns the refusal of an initial INVITE.
func (w *world) invite(callID, body string) int {
	w.callID = callID
	return w.alg.Pass(nil, w.message(w.caller, 0, "1 INVITE", body), w.caller, w.edge)
}

func (w *world) establish() {
	w.t.Helper()
	w.pass(access, 0, "1 INVITE", near(audio))
	w.pass(core, 200, "1 INVITE", far(audio))
}

func (w *world) equal(got, want any) {
	w.t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		w.t.Fatalf("got %v, want %v", got, want)
	}
}

// has checks that a text has each part, and none of those that begin with "!".
func (w *world) has(text string, parts ...string) {
	w.t.Helper()
	for _, part := range parts {
		if bare, absent := strings.CutPrefix(part, "!"); strings.Contains(text, bare) == absent {
			w.t.Fatalf("want %q in:\n%s", part, text)
		}
	}
}

const (
	audio   = "m=audio 4000 RTP/AVP 0"
	moved   = "m=audio 6000 RTP/AVP 0"
	video   = "m=video 4002 RTP/AVP 96"
	fax     = "m=image 4010 udptl t38"
	key     = "MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5"
	crypto  = "a=crypto:7 AES_CM_128_HMAC_SHA1_80 inline:" + key + "|2^31"
	srtp    = "m=audio 4000 RTP/SAVP 0\r\n" + crypto
	browser = "a=group:BUNDLE x\r\nm=audio 9 UDP/TLS/RTP/SAVPF 0\r\na=mid:x\r\na=rtcp-mux\r\na=ice-ufrag:them\r\na=fingerprint:sha-256 AB"
)

func sdpAt(addr string, lines ...string) string {
	connection := "c=" + sdp.Connection(netip.MustParseAddr(addr))
	return "v=0\r\no=- 1 1 " + connection[2:] + "\r\ns=-\r\n" + connection + "\r\nt=0 0\r\n" + strings.Join(lines, "\r\n") + "\r\n"
}

func near(lines ...string) string { return sdpAt("192.168.1.2", lines...) }
func far(lines ...string) string  { return sdpAt("192.0.2.9", lines...) }
