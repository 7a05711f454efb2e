package transaction

import (
	"slices"
	"testing"
	"time"

	"bellwether/cscf/sipmsg"
)

func TestSetupDelay(t *testing.T) {
	const queued = 30 * time.Millisecond
	for name, tc := range map[string]struct {
		request   call
		from      Peer
		responses []int // one every 100 ms
		want      []time.Duration
	}{
		"ends at the first ringing": {call{}, tina, []int{100, 180, 183, 200}, []time.Duration{230 * time.Millisecond}},
		"ends at an answer":         {call{}, tina, []int{200}, []time.Duration{130 * time.Millisecond}},
		"not of a challenge":        {call{}, tina, []int{407}, nil},
		"not of a failure":          {call{}, tina, []int{100, 503}, nil},
		"not of a re-INVITE":        {call{toTag: "t"}, tina, []int{200}, nil},
		"not of another method":     {call{method: "MESSAGE"}, tina, []int{200}, nil},
		"not at a later hop":        {call{}, Peer{Group: 7}, []int{180}, nil},
	} {
		var got []time.Duration
		cfg := testConfig
		cfg.SetupDelay = func(d time.Duration) { got = append(got, d) }
		simulate(t, cfg, func(w *world) {
			w.request = to(tom)
			m, err := sipmsg.Parse([]byte(tc.request.String()))
			if err != nil {
				t.Fatal(err)
			}
			method := m.Method()
			w.do(func() { w.layer.ReceiveAt(m, tc.from, time.Now().Add(-queued)) })
			for _, status := range tc.responses {
				w.sleep(100 * time.Millisecond)
				w.answer(tom, method, status)
			}
		})
		if !slices.Equal(got, tc.want) {
			t.Errorf("%s: got %v, want %v", name, got, tc.want)
		}
	}
}
