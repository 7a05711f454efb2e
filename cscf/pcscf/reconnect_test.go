package pcscf_test

import (
	"testing"
	"time"

	. "bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// behindNAT is where nobody can open a connection to.
const behindNAT = "sip:alice@10.0.0.7:5060;transport=tcp"

// comeBack registers a phone over another connection, and returns what comes over
// that one beside the answer.
func comeBack(b *bench, p *Phone) (other *sipmsg.Message) {
	b.t.Helper()
	p.Reconnect("192.0.2.1:40001")
	p.Send(p.RegisterRequest())
	b.grant(b.i.Next(), p.Contact+";expires=3600")
	for range 2 {
		if m := p.Next(); m.IsRequest() || m.Status() != 200 {
			other = m
		}
	}
	return other
}

// A phone whose connection breaks while it rings comes back (RFC 5626 §4.5): the
// call finds it, or ends.
func TestACallThatRingsOverAConnectionThatBreaks(t *testing.T) {
	// ringing is a call that rings over a connection which then loses everything.
	ringing := func(b *bench, uri string) (p *Phone, path string, in *sipmsg.Message, invite *sipmsg.Message) {
		p = b.phone()
		p.Reconnect("192.0.2.1:40000")
		path = b.path(p)
		invite = b.toPhone("INVITE", path)
		invite.SetRequestURI(uri)
		b.s.Send(b.e, invite)
		in = p.Expect(0, "INVITE")
		p.Answer(in, 180)
		dead := p.Flow
		b.Lose(func(to transaction.Peer, m *sipmsg.Message) bool { return to.Flow == dead })
		return p, path, in, invite
	}
	branch := func(m *sipmsg.Message) string { v, _ := m.TopVia(); return v.Branch() }
	cancel := func(b *bench, invite *sipmsg.Message) {
		m := b.toPhone("CANCEL", "<sip:x>")
		m.Remove(sipmsg.Route)
		for _, h := range []sipmsg.Header{sipmsg.ViaHeader, sipmsg.Route, sipmsg.From, sipmsg.To, sipmsg.CallID} {
			m.Remove(h)
			v, _ := invite.Value(h)
			m.Add(h, v)
		}
		m.SetRequestURI(invite.RequestURI())
		b.s.Send(b.e, m)
	}
	for _, told := range []bool{true, false} {
		name := map[bool]string{true: "", false: ", before anybody notices"}[told]
		run(t, "it registers again: the same INVITE comes to it, and what it decides counts"+name, func(t *testing.T, b *bench) {
			p, _, in, _ := ringing(b, behindNAT)
			if told {
				b.gone(p.Flow)
			}
			b.Sleep(time.Minute / 2)
			again := comeBack(b, p)
			if branch(again) != branch(in) {
				t.Errorf("branch %s, before %s: it is another call to the phone", branch(again), branch(in))
			}
			p.Answer(again, 486)
			if s := b.final(); s != 486 {
				t.Errorf("%d, want 486", s)
			}
			p.Expect(0, "ACK")
		})
		run(t, "it was cancelled meanwhile: the CANCEL comes to it"+name, func(t *testing.T, b *bench) {
			p, _, in, invite := ringing(b, behindNAT)
			if told {
				b.gone(p.Flow)
			}
			cancel(b, invite)
			b.gone(p.Flow)
			b.Sleep(5 * time.Second)
			c := comeBack(b, p)
			if branch(c) != branch(in) {
				t.Errorf("branch %s, before %s", branch(c), branch(in))
			}
			p.Answer(c, 200)
			p.Answer(in, 487)
			for m := b.s.Next(); ; m = b.s.Next() {
				if _, of := m.CSeq(); of == "INVITE" && m.Status() >= 200 {
					if m.Status() != 487 {
						t.Errorf("%d, want 487", m.Status())
					}
					break
				}
			}
			p.Expect(0, "ACK")
		})
	}
	run(t, "it does not come back: 430 after 32 s", func(t *testing.T, b *bench) {
		p, _, _, _ := ringing(b, behindNAT)
		b.gone(p.Flow)
		b.Sleep(31 * time.Second)
		for b.s.Pending() > 0 {
			if m := b.s.Next(); m.Status() >= 200 {
				t.Fatalf("%d", m.Status())
			}
		}
		b.Sleep(2 * time.Second)
		if s := b.final(); s != 430 {
			t.Errorf("%d, want 430", s)
		}
	})
	run(t, "it listens at its contact: the INVITE comes to it there at once, and once", func(t *testing.T, b *bench) {
		p, _, in, _ := ringing(b, "sip:alice@192.0.2.1:5060")
		listener := b.NewPhone("a", "192.0.2.1:5060", "alice", aliceURI)
		b.gone(p.Flow)
		again := listener.Expect(0, "INVITE")
		if branch(again) != branch(in) {
			t.Errorf("branch %s, before %s", branch(again), branch(in))
		}
		listener.Answer(again, 486)
		if s := b.final(); s != 486 {
			t.Errorf("%d, want 486", s)
		}
		listener.Expect(0, "ACK")
		listener.Silent()
	})
	run(t, "nor can a connection to its contact be made: nothing is tried twice, and it is waited for", func(t *testing.T, b *bench) {
		p, _, _, _ := ringing(b, "sip:alice@192.0.2.1:5060")
		again := p.Flow
		again.Conn, again.Remote = 0, b.NewPhone("a", "192.0.2.1:5060", "x", "sip:x@ims.test").Flow.Remote
		dead, tries := p.Flow, 0
		b.Lose(func(to transaction.Peer, m *sipmsg.Message) bool {
			if to.Flow == again {
				tries++
			}
			return to.Flow == dead || to.Flow == again
		})
		b.gone(p.Flow)
		for range 3 {
			b.gone(again)
			b.gone(p.Flow)
		}
		if tries != 1 {
			t.Errorf("%d connections were tried, want 1", tries)
		}
		p.Answer(comeBack(b, p), 486)
		if s := b.final(); s != 486 {
			t.Errorf("%d, want 486", s)
		}
	})
}

// The answers to a caller whose connection broke go where the caller is by then
// (RFC 3261 §18.2.2, RFC 5626 §5.3).
func TestACallerWhoseConnectionBreaks(t *testing.T) {
	calling := func(b *bench) (p *Phone, sent, out *sipmsg.Message) {
		p = b.phone()
		p.Reconnect("192.0.2.1:40000")
		b.register(p)
		sent = p.Call("INVITE", "sip:bob@ims.test")
		return p, sent, b.s.Next()
	}
	lose := func(b *bench, p *Phone) {
		dead := p.Flow
		b.Lose(func(to transaction.Peer, m *sipmsg.Message) bool { return to.Flow == dead })
	}
	run(t, "registered again, it hears what comes, and before it what it may have missed", func(t *testing.T, b *bench) {
		p, _, out := calling(b)
		lose(b, p)
		b.s.Send(b.e, out.Response(180, "", "y"))
		p.Silent()
		if m := comeBack(b, p); m.Status() != 180 {
			t.Errorf("it heard %d, want the 180", m.Status())
		}
		b.s.Send(b.e, out.Response(486, "", "y"))
		p.Expect(486, "INVITE")
	})
	for name, listens := range map[string]bool{
		"it stays away: the callee stops ringing after 12 s": false, "it listens at its contact: the callee rings on": true,
	} {
		run(t, name, func(t *testing.T, b *bench) {
			p := b.phone()
			p.Reconnect("192.0.2.1:40000")
			p.Contact = "<sip:alice@192.0.2.1:5070;transport=tcp>"
			b.register(p)
			p.Call("INVITE", "sip:bob@ims.test")
			b.s.Send(b.e, b.s.Next().Response(180, "", "y"))
			listener := b.NewPhone("a", "192.0.2.1:5070", "alice", aliceURI)
			b.gone(p.Flow)
			b.Sleep(6 * time.Second)
			if asked := listener.Expect(0, "OPTIONS"); listens {
				listener.Answer(asked, 200)
			}
			if b.Sleep(5 * time.Second); b.s.Pending() > 0 {
				t.Fatalf("after 11 s the callee gets %s", b.s.Next().Bytes())
			}
			b.Sleep(2 * time.Second)
			if cancelled := b.s.Pending() > 0 && b.s.Next().Method() == "CANCEL"; cancelled == listens {
				t.Errorf("cancelled: %v", cancelled)
			}
		})
	}
	run(t, "a refusal that went into the dead connection comes again", func(t *testing.T, b *bench) {
		p, _, out := calling(b)
		lose(b, p)
		b.s.Send(b.e, out.Response(486, "", "y"))
		b.Sleep(3 * time.Second)
		if m := comeBack(b, p); m.Status() != 486 {
			t.Errorf("it heard %d, want the 486", m.Status())
		}
	})
	run(t, "it repeats its INVITE over another connection: the answers come there", func(t *testing.T, b *bench) {
		p, sent, out := calling(b)
		lose(b, p)
		b.s.Send(b.e, out.Response(180, "", "y"))
		p.Reconnect("192.0.2.1:40001")
		p.Send(sent)
		p.Expect(180, "INVITE")
		b.s.Send(b.e, out.Response(486, "", "y"))
		p.Expect(486, "INVITE")
		if b.s.Pending() > 1 { // the ACK
			t.Error("the INVITE went on twice")
		}
	})
	run(t, "it cancels over another connection, and hears the end there", func(t *testing.T, b *bench) {
		p, sent, out := calling(b)
		lose(b, p)
		b.s.Send(b.e, out.Response(180, "", "y"))
		p.Reconnect("192.0.2.1:40001")
		p.Cancel(sent)
		p.Expect(200, "CANCEL")
		b.s.Send(b.e, out.Response(487, "", "y"))
		p.Expect(487, "INVITE")
	})
	run(t, "another server takes over after it came back", func(t *testing.T, b *bench) {
		p, _, out := calling(b)
		lose(b, p)
		b.s.Send(b.e, out.Response(180, "", "y"))
		comeBack(b, p)
		b.start(b.e.Group)
		for b.s.Pending() > 0 {
			b.s.Next()
		}
		b.s.Send(b.e, out.Response(486, "", "y"))
		p.Expect(486, "INVITE")
	})
}

// So does baresip, which makes no new connection until it has something to say.
func TestAPhoneThatNamesThePortOfItsConnectionInADialog(t *testing.T) {
	for _, tt := range []struct {
		name   string
		deaf   time.Duration // for how long no connection can be made
		status int
	}{
		{"it is found at the contact that it registered", 0, 200},
		{"also where that cannot be dialled at first", 1200 * time.Millisecond, 200},
		{"the search has an end", time.Hour, 430},
	} {
		run(t, tt.name, func(t *testing.T, b *bench) {
			p := b.phone()
			p.Reconnect("192.0.2.1:40000")
			info := b.toPhone("INFO", b.path(p), "To: <"+aliceURI+">;tag=x")
			info.SetRequestURI("sip:alice@192.0.2.1:40000;transport=tcp")
			began := time.Now()
			b.Lose(func(to transaction.Peer, _ *sipmsg.Message) bool {
				lost := to.Group == 0 && (to.Flow.Remote == p.Addr || time.Since(began) < tt.deaf)
				if lost {
					b.e.Lost(to)
				}
				return lost
			})
			b.s.Send(b.e, info)
			b.Sleep(6 * time.Second)
			if m, ok := p.Take(); ok {
				p.Answer(m, 200)
			}
			if s := b.final(); s != tt.status {
				t.Errorf("%d, want %d", s, tt.status)
			}
		})
	}
}
