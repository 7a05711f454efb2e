package workerproc

import (
	"fmt"
	"testing"
	"time"

	"bellwether/controller/link"
	"bellwether/controller/state"
	"bellwether/cscf/report/failure"
	"bellwether/cscf/sipmsg"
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
