package bench

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/cscf/sipmsg"
)

// network takes what phones send and gives it back to them at once: a caller and
// a callee who reach each other directly. It answers what is for the network.
type network struct {
	*testing.T
	g     *generator
	lose  int                                     // message of that number, from 1, gets lost
	reply func(m *sipmsg.Message) *sipmsg.Message // to a request; nil: it is for the other phone
	seen  []string
}

func newNetwork(t *testing.T) *network {
	began := time.Now()
	return &network{T: t, g: &generator{socket: new(socket), tag: "-test", under: map[int]*operation{}, now: began, tally: newTally(began, began.Add(time.Hour))}}
}

// play lets one operation happen, in no time but what the phones wait for.
func (n *network) play(kind Kind) *tally {
	g := n.g
	o := &operation{kind: kind, phone: newPhone(1, 5060, nil), peer: newPhone(2, 5060, nil), planned: g.now}
	o.begin(g)
	for len(g.under) > 0 {
		next := g.expire()
		for len(g.socket.out) > 0 {
			b := g.socket.out[0].Buffers[0]
			g.socket.out = g.socket.out[1:]
			n.deliver(b)
			next = g.expire()
		}
		if len(g.under) == 0 {
			break
		}
		if g.now = next; g.now.Sub(g.tally.from) > 2*time.Minute {
			n.Fatalf("it does not end: %v", n.seen)
		}
	}
	return g.tally
}

func (n *network) deliver(b []byte) {
	m, err := sipmsg.Parse(b)
	if err != nil {
		n.Fatalf("a phone sent\n%s\n%v", b, err)
	}
	name := m.Method()
	if !m.IsRequest() {
		name = fmt.Sprint(m.Status())
	}
	n.seen = append(n.seen, name)
	if len(n.seen) == n.lose {
		return
	}
	if m.IsRequest() && n.reply != nil {
		if m = n.reply(m); m == nil {
			return
		}
	}
	n.g.receive(m.Append(nil), &net.UDPAddr{})
}

func TestOperationsSucceedWhateverGetsLost(t *testing.T) {
	for _, tt := range []struct {
		kind Kind
		want string
	}{
		{Call, "INVITE 180 200 ACK BYE 200"},
		{Message, "MESSAGE 200"},
	} {
		messages := len(strings.Fields(tt.want))
		for lose := range messages + 1 {
			t.Run(fmt.Sprintf("%s without message %d", tt.kind, lose), func(t *testing.T) {
				n := newNetwork(t)
				n.lose = lose
				y := n.play(tt.kind)
				if y.offered != 1 || y.done != 1 || y.within != 1 || len(y.failed) > 0 {
					t.Errorf("%d offered, %d done, %d within the time, %v failed", y.offered, y.done, y.within, y.failed)
				}
				slow := lose > 0 && n.seen[lose-1] != "180" && n.seen[lose-1] != "ACK"
				if got := ms(y.latency, 100); got < 500 == slow || got > 600 {
					t.Errorf("it took %v ms, which is to be half a second if the phone had to wait, else nothing", got)
				}
				if lose == 0 && (strings.Join(n.seen, " ") != tt.want || y.repeated > 0) {
					t.Errorf("%v was sent, want %s; %d repeated", n.seen, tt.want, y.repeated)
				}
				if lose > 0 && n.seen[lose-1] == "ACK" && strings.Count(strings.Join(n.seen, " "), "ACK") != 2 {
					t.Errorf("the answer is not confirmed again: %v", n.seen)
				}
				if repeated := lose > 0 && n.seen[lose-1] != "180"; repeated != (y.repeated > 0) {
					t.Errorf("%d repeated: %v", y.repeated, n.seen)
				}
			})
		}
	}
}

func TestAPhoneAnswersTheChallenge(t *testing.T) {
	for _, tt := range []struct{ offered, want string }{
		{"SHA-256 MD5", "SHA-256"}, {"MD5", "MD5"}, {"SHA-512-256 MD5 SHA-256", "MD5"}, {"AKAv1-MD5", ""},
	} {
		n := newNetwork(t)
		n.reply = func(m *sipmsg.Message) *sipmsg.Message {
			credentials, answered := m.Value(sipmsg.Authorization)
			if answered && strings.Contains(credentials, "algorithm="+tt.want+",") {
				return m.Response(200, "", "")
			}
			r := m.Response(401, "", "")
			for _, a := range strings.Fields(tt.offered) {
				r.Add(sipmsg.WWWAuthenticate, `Digest realm="`+Domain+`", nonce="n", qop="auth", algorithm=`+a)
			}
			return r
		}
		y := n.play(Register)
		if want := map[bool]int{true: 1}[tt.want != ""]; y.done != want || y.done+len(y.failed) != 1 {
			t.Errorf("%s is offered: %d done, %v failed", tt.offered, y.done, y.failed)
		}
	}
}

func TestFailuresHaveTheirCause(t *testing.T) {
	refuse := func(status int) func(*sipmsg.Message) *sipmsg.Message {
		return func(m *sipmsg.Message) *sipmsg.Message {
			if m.Method() == "ACK" {
				return nil
			}
			return m.Response(status, "", "")
		}
	}
	silent := func(*sipmsg.Message) *sipmsg.Message { return nil }
	for _, tt := range []struct {
		kind  Kind
		reply func(*sipmsg.Message) *sipmsg.Message
		cause string
		sent  []string
		after time.Duration
	}{
		{Call, refuse(503), "INVITE: 503 Service Unavailable", []string{"INVITE", "ACK"}, 0},
		{Message, refuse(480), "MESSAGE: 480 Temporarily Unavailable", []string{"MESSAGE"}, 0},
		{Register, refuse(403), "REGISTER: 403 Forbidden", []string{"REGISTER"}, 0},
		{Call, silent, "INVITE: no answer", slices.Repeat([]string{"INVITE"}, 7), 32 * time.Second},
		{Call, refuse(100), "INVITE: no answer", []string{"INVITE"}, 32 * time.Second},
		{Message, silent, "MESSAGE: no answer", slices.Repeat([]string{"MESSAGE"}, 11), 32 * time.Second},
	} {
		n := newNetwork(t)
		n.reply = tt.reply
		y := n.play(tt.kind)
		for _, m := range n.g.socket.out { // an ACK that nobody waits for
			n.deliver(m.Buffers[0])
		}
		if y.done != 0 || len(y.failed) != 1 || y.failed[tt.cause] != 1 || !slices.Equal(n.seen, tt.sent) {
			t.Errorf("%d done, %v failed, %v was sent; want %q, %v", y.done, y.failed, n.seen, tt.cause, tt.sent)
		}
		if got := n.g.now.Sub(y.from); tt.after > 0 && got.Round(time.Second) != tt.after {
			t.Errorf("%s after %v, want %v", tt.cause, got, tt.after)
		}
	}
}

func TestOperationsBeginAtTheirTime(t *testing.T) {
	first := time.Now()
	begin := func(int) *operation { return new(operation) }
	open, closed := schedule{number: 100, rate: 200, first: first, begin: begin}, schedule{number: 100, atOnce: 2, begin: begin}
	g := &generator{now: first.Add(time.Minute), under: map[int]*operation{0: nil, 1: nil}}
	for n, want := range map[int]time.Duration{0: 0, 1: 5 * time.Millisecond, 99: 495 * time.Millisecond} {
		g.begun = n
		if o, _ := open.next(g); o.planned.Sub(first) != want {
			t.Errorf("number %d begins after %v, want %v whatever is under way", n, o.planned.Sub(first), want)
		}
	}
	if o, _ := closed.next(g); o != nil {
		t.Error("more than 2 at once")
	}
	g.pausing = 1
	if o, _ := closed.next(g); o == nil {
		t.Error("a call that rings keeps the next one waiting")
	}
}
