package alg

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/ha"
	"bellwether/media/relay/session"
)

func TestTheGatewayFollows(t *testing.T) {
	run(t, "a standby rewrites as the active worker did", func(w *world) {
		w.caller, w.edge.SDES = core, true
		offer := w.pass(core, 0, "1 INVITE", far(audio))
		w.failOver()
		w.equal(w.pass(core, 0, "1 INVITE", far(audio)), offer)
		w.edge.ID = 0 // as without a transaction
		w.has(w.pass(access, 200, "1 INVITE", near(srtp)), "audio 10002 RTP/AVP")
		w.edge.ID, w.callID = 1, "next"
		w.has(w.pass(core, 0, "1 INVITE", far(audio)), "audio 10004")
		w.installed(2)
	})
	run(t, "a new front gets the state that the old one reported", func(w *world) {
		w.establish()
		want := w.installed(1)
		want.Resume, want.Handovers = []byte("sources"), 1
		w.locked(func() { w.changes = []session.Report{{ID: want.ID, Resume: want.Resume}} })
		w.Sleep(2 * time.Second)
		w.stopFront()
		w.failOver()
		w.startFront()
		w.equal(w.installed(1), want)
	})
	run(t, "lost replies are made up for, also by a standby", func(w *world) {
		w.locked(func() { w.lose = 2 })
		w.establish()
		w.installed(1)
		w.locked(func() { w.lose = 2 })
		w.pass(access, 0, "2 BYE", "")
		w.failOver()
		w.installed(0)
	})
}

//test:long -run ^silence_ends_it,_and_packets_do_not$
func TestTheEndOfASession(t *testing.T) {
	run(t, "silence ends it, and packets do not", func(w *world) {
		w.establish()
		for range 2 {
			w.locked(func() { w.report.LastPacket = time.Now() })
			w.Sleep(silenceTimeout - time.Minute)
		}
		w.installed(1)
		w.Sleep(2 * time.Minute)
		w.installed(0)
	})
	run(t, "a hold outlasts that silence", func(w *world) {
		w.establish()
		w.pass(access, 0, "2 INVITE", near(audio, "a=inactive"))
		w.pass(core, 200, "2 INVITE", far(audio, "a=inactive"))
		w.Sleep(2 * silenceTimeout)
		w.installed(1)
	})
	run(t, "an INVITE without any response ends", func(w *world) {
		w.invite("call", near(audio))
		w.Sleep(ringingTimeout + time.Minute)
		w.installed(0)
	})
	run(t, "the 487 of an earlier INVITE does not end the next", func(w *world) {
		w.invite("call", near(audio))
		w.branch = "2"
		w.invite("call", near(audio))
		for i, branch := range []string{"1", "2"} {
			w.branch = branch
			w.alg.Pass(nil, w.message(core, 487, "1 INVITE", ""), core, w.edge)
			w.installed(1 - i)
		}
	})
	run(t, "nor does that 487 if it comes again", func(w *world) {
		w.invite("call", near(audio))
		w.branch = "2"
		w.invite("call", near(audio))
		w.branch = "1"
		for range 2 {
			w.alg.Pass(nil, w.message(core, 487, "1 INVITE", ""), core, w.edge)
			w.installed(1)
		}
	})
	run(t, "only the core gets the quality, and only ours", func(w *world) {
		quality := session.Quality{Packets: 500, Lost: 3, Jitter: 2 * time.Millisecond, MOS: 4.25}
		w.locked(func() { w.report = session.Report{Access: quality, Core: session.Quality{Silent: true}} })
		w.establish()
		w.Sleep(2 * time.Second)
		bye, ok := w.message(core, 0, "2 BYE", ""), w.message(access, 200, "2 BYE", "")
		bye.AddNamed("Bellwether-Media", "the other edge's")
		ok.AddNamed("bellwether-media", "forged")
		w.alg.Pass(nil, bye, core, w.edge)
		w.alg.Pass(nil, ok, access, w.edge)
		w.has(string(bye.Bytes()), "!Bellwether-Media")
		w.has(string(ok.Bytes()), "!forged")
		report, found := Quality(ok)
		w.equal([]any{report, found}, []any{w.report, true})
	})
	run(t, "nothing is left of 10,000 calls", func(w *world) {
		for i := range 10_000 {
			w.equal(w.invite(fmt.Sprint(i), near(audio)), 0)
			switch i % 3 {
			case 0:
				w.pass(core, 200, "1 INVITE", far(audio))
				w.pass(core, 0, "2 BYE", "")
			case 1:
				w.pass(core, 487, "1 INVITE", "")
			default:
				w.alg.Release(w.callID, w.edge)
			}
		}
		w.installed(0)
		w.Sleep(time.Minute)
		w.Store.Range(w.group, func(r ha.Record) bool { w.t.Errorf("record %s is left", r.Key); return false })
		a := w.alg
		a.mu.Lock()
		defer a.mu.Unlock()
		w.equal(len(a.calls)+len(a.live)+len(a.own.changes)+len(a.ports.used)+len(a.ports.streams), 0)
	})
}

func TestPorts(t *testing.T) {
	run(t, "a user gets a quarter, and then the range runs out", func(w *world) {
		w.set(state.MediaPortsSetting, "10000-10031")
		for user := range 4 {
			w.equal(w.alg.Stats().Exhausted, false)
			w.edge.User = fmt.Sprint(user)
			for call, want := range []int{0, 0, 503} {
				w.equal(w.invite(fmt.Sprint(user, "-", call), near(audio)), want)
			}
		}
		w.equal(w.alg.Stats(), Stats{Sessions: 8, Exhausted: true})
		w.Sleep(time.Minute)
		w.equal(w.alg.Stats().Exhausted, false)
	})
	run(t, "a port of another program is skipped", func(w *world) {
		w.stopFront()
		w.bound = []netip.AddrPort{netip.MustParseAddrPort("0.0.0.0:10003"), netip.MustParseAddrPort("192.0.2.1:10004")}
		w.startFront()
		w.has(w.pass(access, 0, "1 INVITE", near(audio)), "audio 10006")
	})
	run(t, "a second group at the address has the second half", func(w *world) {
		w.group = w.AddGroup(state.PCSCF, "a")
		w.failOver()
		w.has(w.pass(access, 0, "1 INVITE", near(audio)), "audio 15002")
	})
}

func BenchmarkCallThatIsNotRelayed(b *testing.B) {
	w := newWorld(b)
	w.edge.NAT = false
	invite, ok, bye := w.message(access, 0, "1 INVITE", far(audio)), w.message(core, 200, "1 INVITE", far(audio)), w.message(access, 0, "2 BYE", "")
	b.ReportAllocs()
	for b.Loop() {
		w.alg.Pass(nil, invite, access, w.edge)
		w.alg.Pass(nil, ok, core, w.edge)
		w.alg.Pass(nil, bye, access, w.edge)
	}
}
