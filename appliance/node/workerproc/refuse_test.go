package workerproc

import (
	"bytes"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/link"
	"bellwether/controller/state"
	"bellwether/cscf/eventrouter"
	"bellwether/cscf/eventrouter/admission"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// stuffed has strangers send so much that the event router takes no more of it: all
// its executors are busy until release. That must not last: a router that does
// nothing for 5 s costs the process its lease.
func (w *world) stuffed(p *process, n int, message func(flow sipmsg.Flow, i int) *link.SIP) (release func()) {
	gate := make(chan struct{})
	for shard := range eventrouter.Shards {
		p.router.Post(shard, event{fn: func() { <-gate }})
	}
	for i := range n {
		if err := w.fronts["n2"].conn.SendSIP(message(flowAt("n2", uint16(1+i)), i)); err != nil {
			w.t.Fatal(err)
		}
		if i%500 == 0 {
			synctest.Wait()
		}
	}
	sleep(0)
	return func() { close(gate); sleep(time.Second) }
}

// answers are the responses that went to the wire, by Call-ID: their status, and
// what they say of when to come again.
func (w *world) answers() map[string]string {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := map[string]string{}
	for _, f := range w.fronts {
		for _, s := range f.wire {
			m, err := sipmsg.Parse(s.Raw)
			if err != nil {
				w.t.Fatal(err)
			}
			if m.IsRequest() {
				continue
			}
			what := strconv.Itoa(m.Status())
			if _, there := m.Value(sipmsg.RetryAfter); there {
				what += " Retry-After"
			}
			if via, _ := m.TopVia(); via.Params.Has("oc") {
				what += " oc"
			}
			out[m.CallID()] = what
		}
	}
	return out
}

func TestWhatFindsNoRoomIsAnswered(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		groups := w.served(p)
		g := groups[state.PCSCF]
		release := w.stuffed(p, 7000, func(flow sipmsg.Flow, i int) *link.SIP {
			return frame(g, flow, "INVITE", fmt.Sprint("fill", i))
		})
		defer release()
		w.at("n1", func(f *fakeFront) { f.wire = nil })
		w.at("n2", func(f *fakeFront) { f.wire = nil })
		shed := func() uint64 {
			p.countMu.Lock()
			defer p.countMu.Unlock()
			return p.counts["shed"]
		}
		before := shed()
		// Two of the strangers may have the place of one that is to come.
		clear(p.overload.recent[:])
		waiting, _ := sipmsg.Parse(request(flowAt("n2", 1), "INVITE", "fill0"))
		p.overload.recent.Look(waiting, time.Now()).Admit()
		offer := `;oc;oc-algo="loss"`
		elsewhere := frame(g, flowAt("n3", 1), "INVITE", "elsewhere")
		elsewhere.From, elsewhere.Epoch, elsewhere.Flow = groups[state.SCSCF], 1, sipmsg.Flow{}
		for _, s := range []*link.SIP{
			frame(g, flowAt("n1", 1), "INVITE", "call"),
			frame(g, flowAt("n1", 1), "MESSAGE", "message"),
			frame(g, flowAt("n1", 1), "MESSAGE", "knowing"),
			frame(g, flowAt("n1", 1), "ACK", "ack"),
			frame(g, flowAt("n2", 1), "INVITE", "fill0"), // the repeat of one that waits
			elsewhere,
		} {
			if strings.Contains(string(s.Raw), "knowing") {
				s.Raw = bytes.Replace(s.Raw, []byte(";rport"), []byte(";rport"+offer), 1)
			}
			if err := w.fronts["n1"].conn.SendSIP(s); err != nil {
				t.Fatal(err)
			}
		}
		sleep(100 * time.Millisecond)
		want := map[string]string{"call": "503 Retry-After", "message": "503 Retry-After", "knowing": "503 Retry-After oc"} // oc=0 yet
		if got := w.answers(); !maps.Equal(got, want) {
			t.Errorf("answered %v, want %v", got, want)
		}
		if n := shed() - before; n != 4 {
			t.Errorf("%d messages are refused, want all but the repeat and the call that another engine had let in", n)
		}
	})
}

func TestCallsGoBeforeRegistrations(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		g := w.served(p)[state.PCSCF]
		known := flowAt("n1", 5060)
		if resp := w.register(known, g, "r"); resp.Status() != 200 {
			t.Fatalf("REGISTER was answered %s", resp.Bytes())
		}
		for _, tt := range []struct {
			name string
			raw  []byte
			port uint16
			want eventrouter.Class
		}{
			{"its registration again", request(known, "REGISTER", "c"), 5060, eventrouter.Register},
			{"that of a stranger", request(known, "REGISTER", "c"), 5061, eventrouter.Register},
			{"an emergency call", bytes.Replace(request(known, "INVITE", "c"), []byte("sip:ims.test "), []byte("urn:service:sos.fire "), 1), 5061, eventrouter.Emergency},
			{"a call", request(known, "INVITE", "c"), 5060, eventrouter.Invite},
		} {
			m, err := sipmsg.Parse(tt.raw)
			if err != nil {
				t.Fatal(err)
			}
			if got := admission.ClassOf(m, p.engine(g).proof(m, peerAt(flowAt("n1", tt.port)), admission.Entry{})); got != tt.want {
				t.Errorf("%s: class %v, want %v", tt.name, got, tt.want)
			}
		}
	})
}

func peerAt(flow sipmsg.Flow) transaction.Peer { return transaction.Peer{Flow: flow} }
