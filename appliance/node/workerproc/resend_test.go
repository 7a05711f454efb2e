package workerproc

import (
	"bytes"
	"testing"
	"time"

	"bellwether/controller/link"
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// phones registers one of alice's phones at a connection of n2, and one at n1,
// and returns their flows.
func (w *world) phones(p *process) (group uint32, there, here sipmsg.Flow) {
	w.t.Helper()
	group, there, here = w.served(p)[state.PCSCF], connection("n2", 40000, 7), flowAt("n1", 5070)
	for flow, call := range map[sipmsg.Flow]string{there: "r", here: "r2"} {
		if resp := w.register(flow, group, call); resp.Status() != 200 {
			w.t.Fatalf("REGISTER was answered %s", resp.Bytes())
		}
	}
	return group, there, here
}

// messages returns the MESSAGEs that went out over a flow.
func (w *world) messages(flow sipmsg.Flow) (out []*sipmsg.Message) {
	for _, m := range w.sentOver(flow) {
		if m.IsRequest() && m.Method() == "MESSAGE" {
			out = append(out, m)
		}
	}
	return out
}

// TestWhatALinkMayHaveLostIsGivenToTheNext: nobody else repeats a request over a
// connection.
func TestWhatALinkMayHaveLostIsGivenToTheNext(t *testing.T) {
	for _, tt := range []struct {
		name string
		age  time.Duration // of the request when the link ends
		says int           // the phone's answer before that; 0: none
		want int           // copies of it
	}{
		{"given to the link just before", 300 * time.Millisecond, 0, 2},
		{"given so long ago that it has arrived", 3 * time.Second, 0, 1},
		{"answered: the phone would show it twice", 300 * time.Millisecond, 200, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			in(t, func(t *testing.T, w *world) {
				p := w.begin(configuration(w.dir))
				g, there, here := w.phones(p)
				w.at("n1", func(f *fakeFront) { _ = f.conn.SendSIP(toAlice(g, here)) }) // she writes to herself
				sleep(tt.age)
				first := w.messages(there)
				if tt.says != 0 && len(first) == 1 {
					answer := first[0].Response(tt.says, "", "b").Bytes()
					w.at("n2", func(f *fakeFront) { _ = f.conn.SendSIP(&link.SIP{To: g, Entry: 'p', Flow: there, Raw: answer}) })
					sleep(0)
				}
				w.at("n2", func(f *fakeFront) { f.conn.Close() })
				sleep(500 * time.Millisecond)
				got := w.messages(there)
				if len(first) != 1 || len(got) != tt.want {
					t.Fatalf("%d copies before the end of the link, %d in all; want 1, %d", len(first), len(got), tt.want)
				}
				for _, m := range got {
					if !bytes.Equal(m.Bytes(), first[0].Bytes()) {
						t.Errorf("a copy is not the same:\n%s", m.Bytes())
					}
				}
			})
		})
	}
}

// TestAnAnswerIsGivenToTheNextLinkToo: the caller would hear ringing for minutes.
func TestAnAnswerIsGivenToTheNextLinkToo(t *testing.T) {
	for _, tt := range []struct {
		name string
		down time.Duration // how long before the answer the link ended; 0: it ends after it
		want int
	}{
		{"given to the link just before its end", 0, 2},
		{"made while there is none", 100 * time.Millisecond, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			in(t, func(t *testing.T, w *world) {
				p := w.begin(configuration(w.dir))
				g, there, _ := w.phones(p)
				p.links.cut = func(node string) bool { return node == "n2" }
				if tt.down != 0 {
					w.at("n2", func(f *fakeFront) { f.down = true; f.conn.Close() })
					sleep(tt.down)
				}
				// The question comes round by another node.
				w.at("n1", func(f *fakeFront) { _ = f.conn.SendSIP(frame(g, there, "OPTIONS", "asked")) })
				sleep(100 * time.Millisecond)
				w.at("n2", func(f *fakeFront) { f.down = false; f.conn.Close() })
				sleep(500 * time.Millisecond)
				got := 0
				for _, m := range w.sentOver(there) {
					if !m.IsRequest() && m.CallID() == "asked" {
						got++
					}
				}
				if got != tt.want {
					t.Errorf("%d copies of the answer left, want %d", got, tt.want)
				}
			})
		})
	}
}

// TestARequestWaitsForTheLinkOfACutWay: for a moment.
func TestARequestWaitsForTheLinkOfACutWay(t *testing.T) {
	for _, tt := range []struct {
		name  string
		after time.Duration // until the link is back
		want  int
	}{
		{"that comes back", 200 * time.Millisecond, 1},
		{"that does not", time.Hour, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			in(t, func(t *testing.T, w *world) {
				p := w.begin(configuration(w.dir))
				g, there, here := w.phones(p)
				p.links.cut = func(node string) bool { return node == "n2" }
				w.at("n2", func(f *fakeFront) { f.down = true; f.conn.Close() })
				sleep(10 * time.Millisecond)
				w.at("n1", func(f *fakeFront) { _ = f.conn.SendSIP(toAlice(g, here)) })
				sleep(min(tt.after, 1500*time.Millisecond))
				w.at("n2", func(f *fakeFront) { f.down = tt.after == time.Hour })
				sleep(1500 * time.Millisecond)
				if got := w.messages(there); len(got) != tt.want {
					t.Errorf("%d copies arrived, want %d", len(got), tt.want)
				}
				if got := doubted(p.Process, "n2"); got != 0 && tt.want == 0 {
					t.Errorf("%d requests still wait", got)
				}
			})
		})
	}
}

// doubted is how many requests wait for a link to a node's front.
func doubted(p *Process, node string) int {
	p.doubts.mu.Lock()
	defer p.doubts.mu.Unlock()
	return len(p.doubts.of(node).given)
}

func TestAByeOutlastsALinkThatReturnsLate(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		g, there, here := w.phones(w.begin(configuration(w.dir)))
		send := func(from sipmsg.Flow, raw []byte) {
			w.at(from.Node, func(f *fakeFront) { _ = f.conn.SendSIP(&link.SIP{To: g, Entry: 'p', Flow: from, Raw: raw}) })
			sleep(200 * time.Millisecond)
		}
		send(here, bytes.Replace(twoPhones{alice: here}.invite("call"), []byte("sip:bob@"), []byte("sip:alice@"), 1))
		invite := find(w.sentOver(there), "INVITE", 0)
		ok := invite.Response(200, "", "b")
		for r := range invite.Values(sipmsg.RecordRoute) {
			ok.Add(sipmsg.RecordRoute, r)
		}
		ok.Add(sipmsg.Contact, "<"+invite.RequestURI()+">")
		send(there, ok.Bytes())
		k := talk{nil, here, find(w.sentOver(here), "INVITE", 200)}
		send(here, k.request("ACK"))
		sleep(5 * time.Second)
		if send(here, k.request("BYE")); find(w.sentOver(there), "BYE", 0) == nil {
			t.Fatal("the link did not get the BYE")
		}
		w.at("n2", func(f *fakeFront) { f.down, f.wire = true, nil; f.conn.Close() })
		sleep(2 * time.Second)
		w.at("n2", func(f *fakeFront) { f.down = false })
		if sleep(10 * time.Second); find(w.sentOver(there), "BYE", 0) == nil {
			t.Error("the BYE was lost with the link")
		}
	})
}
