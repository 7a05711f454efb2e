package call

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/ua"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/webcall/agents"
	"bellwether/media/webcall/bridge"
	"bellwether/media/webcall/protocol"
)

const (
	alice = "sip:alice@pbx.test"
	bob   = "sip:bob@pbx.test"
)

func accountAt(addr string) dialog.Account {
	return dialog.Account{User: "web", Domain: "pbx.test", Password: "secret", Addr: netip.MustParseAddrPort(addr), Transport: sipmsg.UDP}
}

// media accepts every description but "bad".
type media struct {
	ssrc uint32
	activity
	talking, early, noPorts, stale, prompting bool
	peer                                      string

	events bool   // the peer has telephone-event
	queued string // the keys for it
}

func (m *media) SetPage(p bridge.Page) (bool, error) {
	if p.SDP == "bad" {
		return false, bridge.ErrNotAcceptable
	}
	m.stale = m.peer != "" && p.SDP == ""
	return m.stale, nil
}

func (m *media) Offer() ([]byte, error) {
	if m.noPorts {
		return nil, bridge.ErrNoPorts
	}
	return []byte("offer"), nil
}

func (m *media) SetAnswer(sdp []byte, _ bridge.Source) error {
	if len(sdp) == 0 || string(sdp) == "bad" {
		return bridge.ErrNotAcceptable
	}
	m.peer, m.stale = string(sdp), false
	return nil
}

func (m *media) Answer(sdp []byte, from bridge.Source) ([]byte, error) {
	return []byte("answer"), m.SetAnswer(sdp, from)
}

func (m *media) AnswerDuringOffer(sdp []byte, from bridge.Source) ([]byte, error) {
	return m.Answer(sdp, from)
}
func (m *media) PageAnswer() string         { return "answer for " + m.peer }
func (m *media) NeedsOffer() bool           { return m.stale }
func (m *media) OtherProfile([]byte) []byte { return []byte("other offer") }
func (m *media) Widen([]byte) []byte        { return nil }
func (m *media) Detach()                    { m.peer, m.prompting = "", false }
func (m *media) TalkEarly()                 { m.early = true }
func (m *media) Prompt(on bool)             { m.prompting = on }
func (m *media) PeerSSRC() uint32           { return m.ssrc }
func (m *media) Talk()                      { m.talking = true }
func (m *media) DropDTMF()                  { m.queued = "" }
func (m *media) State() []byte              { return []byte(m.peer) }

func (m *media) SendDTMF(key byte, _ time.Duration) bool {
	if m.events {
		m.queued += string(key)
	}
	return m.events
}

// sent is a request of the call.
type sent struct {
	*sipmsg.Message
	respond func(dialog.Response)
}

type pendingTimer struct {
	at time.Time
	fn func()
}

// world is the Env of a call, in virtual time. It writes down what the page and the
// agents see.
type world struct {
	*testing.T
	call  *Call
	media *media

	now      time.Time
	timers   []*pendingTimer
	seen     []string
	page     []protocol.Message
	requests []sent
	answers  []*sipmsg.Message
	record   []byte
	saves    []func()
	slow     bool // saves wait for flush
	ended    []cdr.Record
	cseq     int
	route    string
	source   netip.Addr // of requests

	answersFirst bool
	actor        string // in the Contact of each 2xx
	host         string // of that Contact
}

func newWorld(t *testing.T) *world { return &world{T: t, media: &media{}, now: time.Unix(1e9, 0)} }

// start returns a world whose call waits for an agent.
func start(t *testing.T) *world { return startWith(t, Params{}) }

func startWith(t *testing.T, p Params) *world {
	w := newWorld(t)
	p.ID, p.Group, p.Ring, p.MaxWait = cmp.Or(p.ID, "c0ffee"), "sales", 20*time.Second, 10*time.Minute
	w.call = Start(w, w.media, accountAt("192.0.2.1:7060"), p, protocol.Message{SDP: "page", Audio: true})
	w.want("page Media")
	return w
}

// ringing returns a world in which alice's phone rings.
func ringing(t *testing.T) *world {
	w := start(t)
	w.assign(alice)
	w.respond("INVITE", alice, 180, "")
	w.want("INVITE alice", "page Wait 180")
	return w
}

// established returns a world in which the visitor talks to alice.
func established(t *testing.T) *world {
	w := ringing(t)
	w.respond("INVITE", alice, 200, "alice")
	w.send(protocol.Message{Type: protocol.ACK})
	w.want("page OK", "ACK alice")
	return w
}

// failOver continues the call at another node.
func (w *world) failOver() *world {
	next := newWorld(w.T)
	next.now = w.now
	var err error
	next.call, err = Restore(next, func(state []byte) (Media, error) {
		next.media.peer = string(state)
		return next.media, nil
	}, accountAt("192.0.2.2:7060"), w.record)
	if err != nil {
		w.Fatal(err)
	}
	return next
}

func (w *world) Now() time.Time { return w.now }

func (w *world) After(d time.Duration, fn func()) func() {
	timer := &pendingTimer{w.now.Add(d), fn}
	w.timers = append(w.timers, timer)
	return func() { w.timers = slices.DeleteFunc(w.timers, func(t *pendingTimer) bool { return t == timer }) }
}

func (w *world) Page(m protocol.Message) {
	w.page = append(w.page, m)
	w.seen = append(w.seen, strings.TrimSuffix(fmt.Sprint("page ", m.Type, " ", m.Code), " 0"))
}

func (w *world) Send(m *sipmsg.Message, respond func(dialog.Response)) {
	m, err := sipmsg.Parse(m.Bytes())
	if err != nil {
		w.Fatalf("the call sent a malformed request: %v", err)
	}
	w.requests = append(w.requests, sent{m, respond})
	w.seen = append(w.seen, m.Method()+" "+userOf(m.RequestURI()))
}

func (w *world) Save(record []byte, saved func()) {
	if w.record = record; saved != nil {
		w.saves = append(w.saves, saved)
	}
}

func (w *world) Failed(string, int, string) {}
func (w *world) Ended(r cdr.Record)         { w.ended = append(w.ended, r) }

func (w *world) AnswersFirst(string) bool { return w.answersFirst }
func (w *world) Release(string)           {}
func (w *world) Route(callID string)      { w.route = callID }

func (w *world) AgentOf(p ua.Party, dialled string) string {
	return new(agents.Directory).Find(p, dialled, []string{alice, bob})
}

func userOf(uri string) string {
	u, _ := sipmsg.ParseURI(uri)
	return u.User
}

func (w *world) flush() {
	for len(w.saves) > 0 && !w.slow {
		saved := w.saves[0]
		w.saves = w.saves[1:]
		saved()
	}
}

// want checks what was seen since the last check.
func (w *world) want(events ...string) {
	w.Helper()
	if !slices.Equal(w.seen, events) {
		w.Fatalf("got %q, want %q", w.seen, events)
	}
	w.seen = nil
}

func (w *world) wantHolds(holds ...string) {
	w.Helper()
	if got := w.call.Snapshot().Holds; !slices.Equal(got, holds) {
		w.Fatalf("the call holds %q, want %q", got, holds)
	}
}

// wantEnd checks the call's record, and that nothing of the call is left.
func (w *world) wantEnd(outcome, by string, status int) {
	w.Helper()
	if len(w.ended) != 1 || w.ended[0].Outcome != outcome || w.ended[0].EndedBy != by || w.ended[0].Status != status {
		w.Fatalf("the records are %+v, want one: %s by %q with %d", w.ended, outcome, by, status)
	}
	if w.wantHolds(); len(w.timers) > 0 {
		w.Fatalf("%d timers are left", len(w.timers))
	}
}

func (w *world) wait(d time.Duration) {
	end := w.now.Add(d)
	for len(w.timers) > 0 {
		next := slices.MinFunc(w.timers, func(a, b *pendingTimer) int { return a.at.Compare(b.at) })
		if next.at.After(end) {
			break
		}
		w.now, w.timers = next.at, slices.DeleteFunc(w.timers, func(t *pendingTimer) bool { return t == next })
		next.fn()
		w.flush()
	}
	w.now = end
}

func (w *world) assign(uris ...string) {
	w.call.Assign(agents.Assignment{Agents: uris})
	w.flush()
}

func (w *world) send(m protocol.Message) {
	w.call.Receive(m)
	w.flush()
}

// last returns the last request of a method to an agent.
func (w *world) last(method, agent string) sent {
	w.Helper()
	for _, r := range slices.Backward(w.requests) {
		if r.Method() == method && userOf(r.RequestURI()) == userOf(agent) {
			return r
		}
	}
	w.Fatalf("no %s was sent to %s", method, agent)
	return sent{}
}

// respond answers the last request of a method to an agent. Headers are "Name: value".
func (w *world) respond(method, agent string, status int, sdp string, headers ...string) {
	w.Helper()
	w.respondAs(userOf(agent), w.last(method, agent), status, sdp, headers...)
}

func (w *world) respondAs(user string, r sent, status int, sdp string, headers ...string) {
	m := r.Response(status, "", user+"-tag")
	addHeaders(m, sdp, headers)
	if status < 300 {
		m.Add(sipmsg.Contact, "<sip:"+user+"@"+cmp.Or(w.host, "192.0.2.9")+">"+w.actor)
		m.Add(sipmsg.RecordRoute, "<sip:far.test;lr>, <sip:near.test;lr>")
	}
	if r.respond != nil {
		r.respond(dialog.Response{Message: m, Source: netip.MustParseAddr("192.0.2.5")})
	}
	w.flush()
}

func addHeaders(m *sipmsg.Message, body string, headers []string) {
	if body != "" {
		m.SetBody(sdp.ContentType, []byte(body))
	}
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		m.RemoveNamed(name)
		m.AddNamed(name, value)
	}
}

// request has alice send a request inside her dialog. An ACK has the last CSeq.
func (w *world) request(method, body string, headers ...string) {
	w.Helper()
	invite := w.last("INVITE", alice)
	from, _ := invite.Value(sipmsg.From)
	if method != "ACK" {
		w.cseq++
	}
	m := sipmsg.NewRequest(method, "sip:web@192.0.2.1")
	addHeaders(m, body, append([]string{
		"Via: SIP/2.0/UDP 192.0.2.9;branch=z9hG4bK1", "Max-Forwards: 70", "From: <" + alice + ">;tag=alice-tag", "To: " + from,
		"Call-ID: " + invite.CallID(), fmt.Sprint("CSeq: ", w.cseq, " ", method),
	}, headers...))
	m, err := sipmsg.Parse(m.Bytes())
	if err != nil {
		w.Fatal(err)
	}
	handle := w.call.Request
	if m.ToTag() == "" {
		handle = w.call.Replace
	}
	handle(dialog.Request{Message: m, Source: w.source, Respond: func(r *sipmsg.Message) {
		w.answers, w.seen = append(w.answers, r), append(w.seen, fmt.Sprint(r.Status()))
	}})
	w.flush()
}
