package phone

import (
	"errors"
	"io"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/cscf/sipmsg"
)

// withHabit returns a phone that is registered for an hour, and its connection.
func (b *switchboard) withHabit(h Habit, seed uint64) (*Phone, *line) {
	p, err := New(Config{
		AOR: "sip:alice@ims.test", Domain: domain, Proxy: netip.MustParseAddrPort("192.0.2.8:5060"),
		LocalIP: netip.MustParseAddr("192.0.2.1"), Transport: sipmsg.TCP, Habit: h, Seed: seed, dial: b.dial,
	})
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(p.Close)
	done := make(chan error, 1)
	go func() { done <- p.Register(b.t.Context()) }()
	l := b.answer()
	m := l.next()
	if contact, _ := m.Value(sipmsg.Contact); strings.Contains(contact, "192.0.2.1:") {
		b.t.Errorf("the Contact %s can be dialled", contact)
	}
	l.reply(m, 200)
	if err := <-done; err != nil {
		b.t.Fatal(err)
	}
	return p, l
}

func TestAHabitTimesTheRedial(t *testing.T) {
	const s = time.Second
	for h, want := range map[Habit]struct{ first, next [2]time.Duration }{
		Linphone: {[2]time.Duration{0, 0}, [2]time.Duration{60 * s, 60 * s}},
		JsSIP:    {[2]time.Duration{2 * s, 2 * s}, [2]time.Duration{2 * s, 4 * s}},
		PJSUA:    {[2]time.Duration{0, 10 * s}, [2]time.Duration{300 * s, 300 * s}},
		Baresip:  {[2]time.Duration{3240 * s, 3240 * s}, [2]time.Duration{30 * s, 60 * s}},
	} {
		for name, fail := range map[string]func(*switchboard){
			"the SYN is refused": func(b *switchboard) {
				refused := make(chan struct{})
				b.refuse(func() error { b.refuse(nil); close(refused); return syscall.ECONNREFUSED })
				<-refused
			},
			"the connection is closed": func(b *switchboard) { b.answer().hangUp() },
			"the REGISTER is refused":  func(b *switchboard) { l := b.answer(); l.reply(l.next(), 503); l.hangUp() },
		} {
			t.Run(h.String()+": "+name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					b := board(t)
					_, l := b.withHabit(h, 1)
					go func() { synctest.Wait(); _ = l.Close() }()
					fail(b)
					first := time.Since(b.began)
					b.answer()
					next := time.Since(b.began) - first
					if first < want.first[0] || first > want.first[1] || next < want.next[0] || next > want.next[1] {
						t.Errorf("it dialled after %v and then after %v, want %v and %v", first, next, want.first, want.next)
					}
				})
			})
		}
	}
}

func TestNoHabitNoticesASilentPeerBeforeItsRefresh(t *testing.T) {
	for _, h := range Habits() {
		synctest.Test(t, func(t *testing.T) {
			b := board(t)
			_, l := b.withHabit(h, 1)
			go func() { _, _ = io.Copy(io.Discard, l) }()
			if time.Sleep(50 * time.Minute); b.attempts() != 1 {
				t.Errorf("%v dialled %d times", h, b.attempts())
			}
		})
	}
}

func TestTheSeedRepeatsThePauses(t *testing.T) {
	pauses := func(seed uint64) (all []time.Duration) {
		synctest.Test(t, func(t *testing.T) {
			b := board(t)
			_, l := b.withHabit(PJSUA, seed)
			for range 3 {
				l.hangUp()
				l = b.answer()
				l.reply(l.next(), 200)
				all = append(all, time.Since(b.began))
			}
		})
		return all
	}
	if one, again, other := pauses(1), pauses(1), pauses(2); !slices.Equal(one, again) || slices.Equal(one, other) {
		t.Errorf("seed 1 gives %v and %v, seed 2 gives %v", one, again, other)
	}
}

func TestAHabitGivesAnInviteUpWithItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, l := board(t).withHabit(JsSIP, 1)
		p.cfg.listen = newNetwork().listen // for its audio
		ended := make(chan error, 1)
		go func() {
			_, err := p.Call(t.Context(), "sip:bob@ims.test", CallOptions{})
			ended <- err
		}()
		l.nextInvite()
		synctest.Wait()
		l.hangUp()
		if err := <-ended; !errors.Is(err, ErrConnectionLost) {
			t.Errorf("the call ended with %v", err)
		}
	})
}
