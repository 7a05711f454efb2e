package workerproc

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/report/trace"
	"bellwether/cscf/sipmsg"
	"bellwether/ha/lease"
)

// traceOf is what the process tells a front of a call: a line for each hop.
func (w *world) traceOf(callID string) (out []string) {
	w.t.Helper()
	var c *link.Conn
	w.at("n1", func(f *fakeFront) { c = f.conn })
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	b, err := c.Call(ctx, rpc.Trace, rpc.Encode(trace.Query{CallID: callID, Limit: 100, Bytes: 1 << 20}))
	if err != nil {
		w.t.Fatal(err)
	}
	r := decoded[rpc.TraceReply](w.t, b)
	if r.Node != "n1" || r.More {
		w.t.Errorf("the answer is of %q, more: %v", r.Node, r.More)
	}
	var last time.Time
	for _, m := range r.Messages {
		p, err := sipmsg.Parse(m.Raw)
		if err != nil {
			w.t.Fatal(err)
		}
		if m.At.Before(last) || time.Since(m.At) > time.Minute {
			w.t.Errorf("a message of %v follows one of %v", m.At, last)
		}
		last = m.At
		end := func(worker string) string {
			if worker == "" {
				return fmt.Sprint(m.Transport, " ", m.Remote)
			}
			return worker
		}
		what := p.Method()
		if !p.IsRequest() {
			what = fmt.Sprint(p.Status())
		}
		out = append(out, end(m.From)+" > "+end(m.To)+": "+what)
	}
	return out
}

// TestEachHopIsNotedOnce: also those that are function calls.
func TestEachHopIsNotedOnce(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		g := w.served(p)[state.PCSCF]
		flow := flowAt("n1", 5070)
		if resp := w.register(flow, g, "r"); resp.Status() != 200 {
			t.Fatalf("REGISTER was answered %s", resp.Bytes())
		}
		phone := "UDP " + flow.Remote.String()
		for callID, status := range map[string]string{"ra": "401", "rb": "200"} {
			want := []string{
				phone + " > p1: REGISTER", "p1 > i1: REGISTER", "i1 > s1: REGISTER",
				"s1 > i1: " + status, "i1 > p1: " + status, "p1 > " + phone + ": " + status,
			}
			if got := w.traceOf(callID); !slices.Equal(got, want) {
				t.Errorf("the trace of %s is\n%s\nwant\n%s", callID, strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
		}
	})
}

// TestWhatWasPutOffIsNotedOnce: what came over a connection, or is to leave by one,
// while the process had no lease, or no link to the node of the connection.
func TestWhatWasPutOffIsNotedOnce(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		g, there, _ := w.phones(p)
		options := func(callID string) {
			w.at("n1", func(f *fakeFront) { _ = f.conn.SendSIP(frame(g, there, "OPTIONS", callID)) })
			sleep(200 * time.Millisecond)
		}
		hops := func(when, callID string, want ...string) {
			t.Helper()
			if got := w.traceOf(callID); !slices.Equal(got, want) {
				t.Errorf("%s the trace is %q, want %q", when, got, want)
			}
		}
		phone := "TCP " + there.Remote.String()
		asked, answered := phone+" > p1: OPTIONS", "p1 > "+phone+": 200"

		w.grant(false)
		sleep(lease.Length)
		options("unleased")
		hops("without a lease", "unleased")
		w.grant(true)
		sleep(time.Second)
		hops("with the lease", "unleased", asked, answered)

		p.links.cut = func(node string) bool { return node == "n2" }
		w.at("n2", func(f *fakeFront) { f.down = true; f.conn.Close() })
		sleep(100 * time.Millisecond)
		options("unlinked")
		hops("without a link", "unlinked", asked)
		w.at("n2", func(f *fakeFront) { f.down = false })
		sleep(time.Second)
		hops("with the link", "unlinked", asked, answered)
	})
}
