package pcscf_test

import (
	"slices"
	"testing"
	"time"

	. "bellwether/cscf/cscftest"
	"bellwether/cscf/routing/nexthop"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// disconnected returns a phone whose connection has ended, and a request for it.
func disconnected(b *bench, method string, headers ...string) (*Phone, *sipmsg.Message) {
	p := b.phone()
	p.Reconnect("192.0.2.1:40000")
	m := b.toPhone(method, b.path(p), headers...)
	m.SetRequestURI(behindNAT)
	b.Lose(func(to transaction.Peer, _ *sipmsg.Message) bool {
		lost := to.Group == 0 && to.Flow.Remote.Port() != 40001
		if lost {
			b.e.Lost(to)
		}
		return lost
	})
	return p, m
}

func reconnect(b *bench, p *Phone) {
	p.Reconnect("192.0.2.1:40001")
	b.register(p)
	b.Sleep(2 * time.Second)
}

func TestAnInviteWaitsForAPhoneWhoseConnectionTheClusterLost(t *testing.T) {
	run(t, "it rings a phone that is back after 11 s", func(t *testing.T, b *bench) {
		b.stale.Store(true)
		p, invite := disconnected(b, "INVITE")
		b.s.Send(b.e, invite)
		b.Sleep(11 * time.Second)
		p.Answer(comeBack(b, p), 486)
		if s := b.final(); s != 486 {
			t.Errorf("%d, want the phone's 486", s)
		}
	})
	for _, tt := range []struct {
		name           string
		stale, noQueue bool
		after          time.Duration
	}{
		{"it fails after 12 s", true, false, 13 * time.Second},
		{"it fails at once if the phone has closed the connection", false, false, 0},
		{"it fails at once if a phone with a lower q is next", true, true, 0},
	} {
		run(t, tt.name, func(t *testing.T, b *bench) {
			b.stale.Store(tt.stale)
			_, invite := disconnected(b, "INVITE")
			if tt.noQueue {
				nexthop.SetNoQueue(invite)
			}
			b.s.Send(b.e, invite)
			b.Sleep(tt.after)
			var got []int
			for b.s.Pending() > 0 {
				got = append(got, b.s.Next().Status())
			}
			if !slices.Contains(got, 430) {
				t.Errorf("responses: %v", got)
			}
		})
	}
}

func TestAByeWaitsTwoMinutesForItsPhone(t *testing.T) {
	for _, tt := range []struct {
		name              string
		away              time.Duration
		failover, arrives bool
	}{
		{"the phone is back at its refresh", 110 * time.Second, false, true},
		{"the P-CSCF fails over meanwhile", 110 * time.Second, true, true},
		{"the phone is too late", 125 * time.Second, false, false},
	} {
		run(t, tt.name, func(t *testing.T, b *bench) {
			p, bye := disconnected(b, "BYE", "To: <"+aliceURI+">;tag=x")
			b.s.Send(b.e, bye)
			b.Sleep(6500 * time.Millisecond)
			if s := b.final(); s != 200 {
				t.Errorf("the far end got %d", s)
			}
			if tt.failover {
				b.start(b.e.Group)
			}
			b.Sleep(tt.away + 100*time.Millisecond)
			reconnect(b, p)
			if tt.arrives {
				got := p.Expect(0, "BYE")
				if got.CallID() != bye.CallID() || got.ToTag() != "x" || got.FromTag() != bye.FromTag() {
					t.Errorf("the BYE is not that of the dialog:\n%s", got.Bytes())
				}
				p.Answer(got, 200)
			}
			b.Settle()
			b.start(b.e.Group) // a successor does not send it again
			b.Sleep(20 * time.Second)
			p.Silent()
		})
	}
}
