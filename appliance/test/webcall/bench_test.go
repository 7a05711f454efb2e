//go:build integration || soak

package webcall

import (
	"testing"
	"time"

	"bellwether/appliance/lab/bench/web"
	"bellwether/appliance/test/e2e"
)

//test:soak
func TestTheBenchmarksRun(t *testing.T) {
	t.Parallel()
	cost, err := web.MeasureCost(t.Context(), e2e.Binary(t), 5, 2*time.Second)
	if err != nil || cost.Calls != 5 || cost.CallsPerCore < 1 || cost.PacketsPerSecond == 0 {
		t.Errorf("got %+v, %v", cost, err)
	}
	all, err := web.MeasureSpread(t.Context(), e2e.Binary(t), []float64{10}, time.Second)
	if err != nil || len(all) != 3 {
		t.Fatalf("got %+v, %v", all, err)
	}
	for _, s := range all {
		if s.Calls == 0 || s.AnswerMS == 0 {
			t.Errorf("got %+v", s)
		}
	}
}
