package workerproc

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"bellwether/controller/link"
	"bellwether/controller/state"
	"bellwether/cscf/report/failure"
	"bellwether/cscf/report/trace"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/virtualtime"
)

func TestAShedRequestIsRecordedAsOverload(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		g := w.served(p)[state.PCSCF]
		defer w.stuffed(p, 7000, func(flow sipmsg.Flow, i int) *link.SIP { return frame(g, flow, "INVITE", fmt.Sprint("fill", i)) })()
		clear(p.overload.recent[:])
		if err := w.fronts["n1"].conn.SendSIP(frame(g, flowAt("n1", 1), "MESSAGE", "one-too-many")); err != nil {
			t.Fatal(err)
		}
		sleep(100 * time.Millisecond)
		got := p.failures.Find(failure.Query{Match: "ONE-too", Limit: 10}).Records
		if len(got) != 1 {
			t.Fatalf("the records are %+v, want one", got)
		}
		if _, cause := failure.Cause(got[0]); got[0].Status != 503 || got[0].Method != "MESSAGE" || cause != "overload of P-CSCF p1" {
			t.Errorf("the record is %+v, with the cause %q", got[0], cause)
		}
	})
}

func TestTheMessagesOfAFailureOutliveTheTraceBuffer(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		buffer := trace.New(1)
		r := newRetained(buffer)
		add := func(method, callID string) {
			sleep(time.Millisecond)
			buffer.Add(&trace.Message{At: time.Now(), To: method, Raw: request(flowAt("n1", 1), method, callID)})
		}
		want := func(callID string, limit int, methods ...string) {
			t.Helper()
			var got []string
			found, _ := r.find(trace.Query{CallID: callID, Limit: limit, Bytes: 1 << 20})
			for _, m := range found {
				got = append(got, m.To)
			}
			if !slices.Equal(got, methods) {
				t.Errorf("%s has %v, want %v", callID, got, methods)
			}
		}
		add("INVITE", "successful")
		for _, method := range []string{"INVITE", "UPDATE"} { // two failures of one call
			add(method, "failed")
			r.add("failed")
			sleep(time.Second)
		}
		want("failed", 10, "INVITE", "UPDATE")
		for range 10 {
			buffer.Add(&trace.Message{At: time.Now(), Raw: make([]byte, 600<<10)})
		}
		add("BYE", "failed")
		want("successful", 10)
		want("failed", 10, "INVITE", "UPDATE", "BYE")
		want("failed", 2, "UPDATE", "BYE")
	})
}

func TestAFloodOfFailuresQueuesALimitedNumberOfCopies(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		buffer := trace.New(1)
		r := newRetained(buffer)
		for i := range 3 * retainQueue {
			callID := fmt.Sprint("flood", i)
			buffer.Add(&trace.Message{At: time.Now(), Raw: request(flowAt("n1", 1), "INVITE", callID)})
			r.add(callID)
		}
		sleep(time.Hour)
		copied, _ := r.log.Find(trace.Query{Users: []string{"sip:alice@ims.test"}, Limit: 1000, Bytes: 1 << 20})
		if len(copied) != retainQueue {
			t.Errorf("%d calls were copied, want %d", len(copied), retainQueue)
		}
	})
}
