//go:build !race

package gateway_test

import (
	"fmt"
	"runtime"
	"runtime/metrics"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"bellwether/cscf/diameter"
	"bellwether/cscf/hss/ifc"
)

// Bad input (many PPRs at once, each with megabytes of compiled regular expressions): All are
// answered, in the memory of a few.
//
//test:long
func TestAllocationOfConcurrentPPRs(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(48)) // as on a large machine
	var profile []byte
	for criteria, size := "", 0; size < 12<<20; {
		for range 8 {
			criteria += fmt.Sprintf("<InitialFilterCriteria><Priority>%d</Priority><TriggerPoint><ConditionTypeCNF>0</ConditionTypeCNF>"+
				"<SPT><Group>0</Group><RequestURI>%s</RequestURI></SPT></TriggerPoint>"+
				"<ApplicationServer><ServerName>sip:as</ServerName></ApplicationServer></InitialFilterCriteria>", len(criteria), strings.Repeat("[ab]{100}", 9))
		}
		profile = []byte(userData(alice, "sip:"+alice, criteria))
		d, err := ifc.Parse(profile)
		if err != nil {
			t.Fatal(err)
		}
		size = d.Size()
	}
	inWorld(t, "48 PPRs arrive together", func(w *world) {
		w.registered(alice)
		node := w.scriptHSS(func(*diameter.Message) (diameter.Result, diameter.AVPs) { return diameter.Success, nil })
		var (
			wg   sync.WaitGroup
			left atomic.Int32
		)
		before := liveHeap()
		for range 48 {
			left.Add(1)
			wg.Go(func() {
				defer left.Add(-1)
				if a, err := node.Request(w.Context(), []string{"core"}, pushRoute.PPR(alice, profile)); err != nil || a.Result() != diameter.Success {
					w.Errorf("got %v, %v", a, err)
				}
			})
		}
		peak := before
		for left.Load() > 0 {
			peak = max(peak, liveHeap())
		}
		wg.Wait()
		if w.Logf("the heap grew by %d MiB", (peak-before)>>20); peak-before > 128<<20 {
			w.Error("want at most 128 MiB")
		}
	})
}

func liveHeap() uint64 {
	runtime.GC()
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
