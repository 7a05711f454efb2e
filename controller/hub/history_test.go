package hub

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
)

const (
	s1 = 1 // groups of the workers of that name
	p1 = 3
)

// sampled is a Hub whose reports and seconds come from the test.
type sampled struct {
	Controller
	t     *testing.T
	hub   *Hub
	state *state.State
	index uint64
	now   time.Time
}

func newSampled(t *testing.T) *sampled {
	s := &sampled{t: t, state: state.New(), now: time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)}
	s.hub = New(Config{Node: "n1", Controller: s})
	s.apply(state.Command{Init: &state.Init{ClusterID: "c", Name: "c", Secret: make([]byte, 32)}})
	for i, name := range []string{"n1", "n2"} {
		s.apply(state.Command{PutNode: &state.Node{Name: name, Service: netip.AddrFrom4([4]byte{192, 0, 2, byte(i + 1)})}})
	}
	s.apply(state.Command{PutWorker: &state.Worker{ID: "s1", Kind: state.SCSCF, Node: "n1"}})
	s.apply(state.Command{PutWorker: &state.Worker{ID: "s2", Kind: state.SCSCF, Node: "n2"}})
	s.apply(state.Command{PutWorker: &state.Worker{ID: "p1", Kind: state.PCSCF, Node: "n1"}})
	return s
}

func (s *sampled) State() *state.State { return s.state }

func (s *sampled) apply(c state.Command) {
	s.t.Helper()
	s.index++
	st, results := s.state.Apply(s.index, []state.Command{c})
	if err := results[0].Check(); err != nil {
		s.t.Fatal(err)
	}
	s.state = st
}

// link replaces the link of n1's worker process.
func (s *sampled) link(groups ...uint32) *peer {
	pr := &peer{node: "n1", hello: &rpc.HelloMsg{}, groups: groups}
	s.hub.conns = map[*link.Conn]*peer{{}: pr}
	return pr
}

// second takes the next sample.
func (s *sampled) second() api.Sample {
	s.now = s.now.Add(time.Second)
	s.hub.sample(s.now, s.state, s.hub.Picture().Loads, true)
	all := s.hub.History(time.Time{}).Samples
	return all[len(all)-1]
}

// steady is the report after n seconds of 10 calls, 20 registrations, 3 failures and 5 shed messages a second.
func steady(n uint64) rpc.LoadMsg {
	return rpc.LoadMsg{
		Uptime: time.Duration(n) * time.Second, CPU: 0.5, Executors: 2, Delay: 1500 * time.Microsecond,
		Shed: map[string]uint64{"invite": 4 * n, "register": n},
		Groups: []rpc.GroupLoad{
			{Group: s1, Load: 7, Messages: 99 * n, Started: 10 * n, Registered: 20 * n, Failed: 3 * n},
			{Group: p1, Messages: 99 * n, Failed: 3 * n},
		},
	}
}

func TestASteadyLoadGivesSteadyRates(t *testing.T) {
	// The reports that arrive before each sample, by their second.
	for name, arrivals := range map[string][][]uint64{
		"one report for each sample":       {{1, 2}, {3}, {4}, {5}},
		"reports arrive around the sample": {{1, 2}, {}, {3, 4}, {}, {5, 6}, {7}},
		"reports are lost":                 {{1, 2}, {}, {}, {5}, {6}},
	} {
		s := newSampled(t)
		pr := s.link(s1, p1)
		for i, reports := range arrivals {
			for _, n := range reports {
				s.hub.report(pr, steady(n))
			}
			got := s.second()
			node := api.NodeSample{CPU: 0.5, Executors: 2, DelayMS: 1.5, Shed: 5}
			if got.Calls != 10 || got.Registrations != 20 || got.Failures != 3 || got.Nodes["n1"] != node || got.Loads["s1"] != 7 {
				t.Errorf("%s: sample %d is %+v", name, i, got)
			}
		}
	}
}

func TestAProcessThatStopsReportingIsLeftOut(t *testing.T) {
	s := newSampled(t)
	pr := s.link(s1)
	s.hub.report(pr, steady(1))
	s.hub.report(pr, steady(2))
	for range 1 + holdSamples {
		s.second()
	}
	if got := s.second(); got.Calls != 0 || len(got.Nodes) != 0 {
		t.Errorf("the sample is %+v", got)
	}
}

func TestANewLinkGivesNoSpike(t *testing.T) {
	s := newSampled(t)
	pr := s.link() // the first report may come before the groups are announced
	s.hub.report(pr, steady(5000))
	if got := s.second(); got.Calls != 0 {
		t.Errorf("after the first report: %v calls/s", got.Calls)
	}
	pr.groups = []uint32{s1}
	s.hub.report(pr, steady(5001))
	if got, total := s.second(), s.hub.Picture().Traffic; got.Calls != 10 || total.Calls != 10 {
		t.Errorf("after the second report: %v calls/s, %d in total, want 10", got.Calls, total.Calls)
	}
}

func TestAReportWithoutUptimeCoversASecond(t *testing.T) {
	s := newSampled(t)
	pr := s.link(s1)
	for n := range uint64(3) {
		m := steady(n)
		m.Uptime = 0
		s.hub.report(pr, m)
	}
	if got := s.second(); got.Nodes["n1"].Shed != 5 {
		t.Errorf("the sample is %+v", got)
	}
}

func TestSetupTimeIsThePercentileOfTenSeconds(t *testing.T) {
	s := newSampled(t)
	pr := s.link(p1)
	var setups rpc.Recorder
	setups.Observe(time.Minute) // before the link
	s.hub.report(pr, rpc.LoadMsg{Setups: setups.Histogram()})
	for range 100 {
		setups.Observe(1500 * time.Microsecond)
	}
	var got []float64
	for range 11 {
		s.hub.report(pr, rpc.LoadMsg{Setups: setups.Histogram()})
		got = append(got, s.second().SetupP99MS)
	}
	if want := append(slices.Repeat([]float64{1.99}, 10), 0); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestFailoversAreCountedOnce(t *testing.T) {
	s := newSampled(t)
	s.apply(state.Command{SetPartner: &state.SetPartner{Worker: "s1", Partner: "s2"}})
	epoch := func() uint64 { g, _ := s.state.Group(s1); return g.Epoch }
	takeover := func(from, to string) {
		s.apply(state.Command{Takeover: &state.Takeover{Group: s1, From: from, To: to, Epoch: epoch(), Reason: state.Operator, Forced: true}})
	}
	var got []int
	for _, step := range []func(){
		func() {},
		func() { takeover("s1", "s2") },
		func() {},
		func() { s.apply(state.Command{Unserve: &state.Unserve{Group: s1, Epoch: epoch()}}) },
		func() { takeover("", "s1") },
	} {
		step()
		got = append(got, s.second().Failovers)
	}
	if want := []int{0, 1, 0, 0, 1}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestSinceSurvivesAStepOfTheClock(t *testing.T) {
	for name, tc := range map[string]struct {
		step          time.Duration
		seconds, want int
	}{
		"no step":                   {0, 3, 3},
		"nothing new":               {0, 0, 0},
		"forward":                   {time.Hour, 3, 3},
		"back into the history":     {-5500 * time.Millisecond, 3, 3},
		"back by an hour":           {-time.Hour, 3, 3},
		"the sample expired":        {0, 400, api.HistoryLength},
		"back, and the sample gone": {-time.Hour, 400, api.HistoryLength},
	} {
		s := newSampled(t)
		for range 20 {
			s.second()
		}
		since := s.now
		s.now = s.now.Add(tc.step)
		for range tc.seconds {
			s.second()
		}
		if got := s.hub.History(since).Samples; len(got) != tc.want {
			t.Errorf("%s: %d samples, want %d", name, len(got), tc.want)
		}
		if got := s.hub.History(s.now).Samples; len(got) != 0 {
			t.Errorf("%s: %d samples after the newest", name, len(got))
		}
	}
}

func TestSinceMayBeAnyTime(t *testing.T) {
	s := newSampled(t)
	for range 20 {
		s.second()
	}
	for offset, want := range map[time.Duration]int{-2500 * time.Millisecond: 3, -time.Hour: 20, time.Hour: 0} {
		if got := s.hub.History(s.now.Add(offset)).Samples; len(got) != want {
			t.Errorf("since now%+v: %d samples, want %d", offset, len(got), want)
		}
	}
}
