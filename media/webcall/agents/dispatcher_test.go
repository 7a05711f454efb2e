package agents

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"bellwether/controller/state"
)

const a, b, c = "sip:a@pbx.test", "sip:b@pbx.test", "sip:c@pbx.test"

// office is a dispatcher with one group and proxies that keep what they are given.
type office struct {
	*testing.T
	Dispatcher
	group    state.AgentGroup
	presence map[string]Presence
	now      time.Time
	reports  map[uint32]*Report
	callers  int
}

func newOffice(t *testing.T, strategy string, uris ...string) *office {
	o := &office{T: t, group: state.NewAgentGroup("sales", uris...), now: time.Unix(1e9, 0), reports: map[uint32]*Report{}}
	o.group.Strategy, o.group.WrapUpSeconds = strategy, 0
	for _, proxy := range []uint32{1, 2} {
		o.reports[proxy] = &Report{Proxy: proxy, Holds: map[string]int{}}
		o.report(proxy)
	}
	return o
}

func (o *office) cluster() Cluster {
	return Cluster{
		Proxies:  []uint32{1, 2},
		Group:    func(name string) (state.AgentGroup, bool) { return o.group, name == "sales" },
		Presence: func(agent string) Presence { return o.presence[agent] },
	}
}

func (o *office) report(proxy uint32) map[string]Assignment {
	o.Helper()
	r := o.reports[proxy]
	r.Seq++
	o.now = o.now.Add(time.Millisecond)
	sent := *r
	sent.Callers = slices.Clone(r.Callers)
	reply, err := o.Report(o.now, sent, o.cluster())
	if err != nil {
		o.Fatal(err)
	}
	r.Callers = slices.DeleteFunc(r.Callers, func(caller Caller) bool {
		for _, agent := range reply[caller.ID].Agents {
			r.Holds[agent]++
		}
		return reply[caller.ID].Agents != nil || reply[caller.ID].Refusal != 0
	})
	return reply
}

// call returns a new caller's ID and first assignment.
func (o *office) call(proxy uint32, tried ...string) (string, Assignment) {
	o.callers++
	id := fmt.Sprint(o.callers)
	o.reports[proxy].Callers = append(o.reports[proxy].Callers, Caller{ID: id, Group: "sales", Since: o.now, Tried: tried})
	return id, o.report(proxy)[id]
}

func (o *office) hangUp(proxy uint32, agent string) map[string]Assignment {
	delete(o.reports[proxy].Holds, agent)
	return o.report(proxy)
}

func (o *office) want(got Assignment, agents ...string) {
	o.Helper()
	if !slices.Equal(got.Agents, agents) {
		o.Fatalf("got %+v, want the agents %q", got, agents)
	}
}

func TestStrategies(t *testing.T) {
	// The first three calls overlap and end in the order c, a, b. Two more follow, one after the other.
	for strategy, want := range map[string][]string{
		state.Linear: {a, b, c, a, a}, state.RoundRobin: {a, b, c, a, b}, state.LongestIdle: {a, b, c, c, a},
	} {
		t.Run(strategy, func(t *testing.T) {
			o := newOffice(t, strategy, a, b, c)
			for i, agent := range want {
				_, got := o.call(1)
				o.want(got, agent)
				if i >= 2 {
					for _, agent := range []string{c, a, b} {
						o.hangUp(1, agent)
					}
				}
			}
		})
	}
	o := newOffice(t, state.RingAll, a, b, c)
	_, got := o.call(1, b)
	o.want(got, a, c)
}

func TestOneQueueForAllProxies(t *testing.T) {
	o := newOffice(t, state.Linear, a)
	o.group.MaxQueue = 2
	o.reports[1].Talked = map[string][]time.Duration{"sales": {3 * time.Minute}}
	o.call(1)
	second, got2 := o.call(2)
	third, got3 := o.call(1)
	_, got4 := o.call(2)
	if got2.Position != 1 || got3.Position != 2 || got2.ETA != 3*time.Minute || got3.ETA != 6*time.Minute || got4.Refusal != 486 {
		t.Fatalf("got %+v, %+v and %+v", got2, got3, got4)
	}
	if got := o.hangUp(1, a)[third]; got.Agents != nil || got.Position != 1 {
		t.Fatalf("the third caller got %+v before the second", got)
	}
	o.want(o.report(2)[second], a)
}

func TestWrapUp(t *testing.T) {
	o := newOffice(t, state.Linear, a)
	o.group.WrapUpSeconds = 2
	o.reports[1].Talked = map[string][]time.Duration{"sales": {3 * time.Minute}}
	o.call(1)
	next, got := o.call(1)
	if want := 3*time.Minute + 2*time.Second; got.ETA != want {
		t.Errorf("the estimated wait is %v, want %v", got.ETA, want)
	}
	o.want(o.hangUp(1, a)[next])
	o.now = o.now.Add(2 * time.Second)
	o.want(o.report(1)[next], a)
}

func TestPresence(t *testing.T) {
	for _, tt := range []struct {
		name string
		a, b Presence
		want Assignment
	}{
		{"an absent agent is passed over", Closed, Open, Assignment{Agents: []string{b}, Last: true}},
		{"a busy agent is waited for", Closed, Busy, Assignment{Position: 1}},
		{"nobody is present", Closed, Closed, Assignment{Refusal: 480}},
		{"without a presence server the agents are hunted", Unknown, Unknown, Assignment{Agents: []string{a}}},
		{"the first NOTIFY is waited for", Pending, Open, Assignment{}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			o := newOffice(t, state.Linear, a, b)
			o.group.Presence, o.presence = true, map[string]Presence{a: tt.a, b: tt.b}
			if _, got := o.call(1); fmt.Sprint(got) != fmt.Sprint(tt.want) {
				t.Errorf("got %+v, want %+v", got, tt.want)
			}
		})
	}
}

func TestANewDispatcherWaitsForEveryProxy(t *testing.T) {
	o := newOffice(t, state.Linear, a, b)
	o.call(2)
	o.Dispatcher = Dispatcher{}
	id, got := o.call(1)
	o.want(got)
	o.report(2)
	o.want(o.report(1)[id], b)
}

func TestANewDispatcherDoesNotWaitForEver(t *testing.T) {
	o := newOffice(t, state.Linear, a)
	o.Dispatcher = Dispatcher{}
	id, _ := o.call(1)
	o.now = o.now.Add(2 * time.Second)
	o.want(o.report(1)[id])
	o.now = o.now.Add(time.Second)
	o.want(o.report(1)[id], a)
}

func TestRepeatedAndOutdatedReports(t *testing.T) {
	o := newOffice(t, state.RoundRobin, a, b)
	r := Report{Proxy: 1, Epoch: 2, Seq: 1, Callers: []Caller{{ID: "x", Group: "sales"}}}
	for range 2 {
		reply, _ := o.Report(o.now, r, o.cluster())
		o.want(reply["x"], a)
	}
	if _, err := o.Report(o.now, Report{Proxy: 1, Epoch: 1, Seq: 99}, o.cluster()); !errors.Is(err, ErrStale) {
		t.Errorf("the report of a deposed server: %v", err)
	}
}

// Calls begin and end at two proxies while dispatchers are replaced.
func TestNoAgentGetsTwoCallers(t *testing.T) {
	for seed := range uint64(20) {
		random, given := rand.New(rand.NewPCG(seed, 0)), 0
		o := newOffice(t, state.Strategies()[seed%4], a, b, c)
		for range 300 {
			proxy, agent := 1+random.Uint32N(2), o.group.Agents[random.IntN(3)]
			switch random.IntN(10) {
			case 0:
				o.Dispatcher = Dispatcher{}
			case 1, 2, 3:
				o.call(proxy)
			default:
				given += o.reports[proxy].Holds[agent]
				o.hangUp(proxy, agent)
			}
			for _, agent := range o.group.Agents {
				if n := o.reports[1].Holds[agent] + o.reports[2].Holds[agent]; n > 1 {
					t.Fatalf("seed %d: %s has %d callers", seed, agent, n)
				}
			}
		}
		if given < 20 {
			t.Fatalf("seed %d: only %d calls were made", seed, given)
		}
	}
}

func pidf(status, activity string) string {
	return `<?xml version="1.0" encoding="ISO-8859-1"?><presence xmlns="urn:ietf:params:xml:ns:pidf" xmlns:r="urn:ietf:params:xml:ns:pidf:rpid">` +
		`<tuple id="desk"><status><basic>closed</basic></status></tuple><tuple id="mobile"><status><basic> ` + status + ` </basic></status></tuple>` +
		`<person><r:activities>` + activity + `</r:activities><note>open</note></person></presence>`
}

func TestParsePresence(t *testing.T) {
	for document, want := range map[string]Presence{
		pidf("open", ""): Open, pidf("closed", ""): Closed, pidf("unknown", ""): Closed, "": Closed,
		pidf("closed", "<r:on-the-phone/>"): Busy, pidf("open", "<r:busy/>"): Busy, pidf("open", "<r:away/>"): Closed, "<presence><basic>open": Unknown,
	} {
		if got := ParsePresence([]byte(document)); got != want {
			t.Errorf("got %s, want %s: %s", got, want, document)
		}
	}
}

func FuzzParsePresence(f *testing.F) {
	f.Add([]byte(pidf("open", "<r:busy/>")))
	f.Fuzz(func(t *testing.T, document []byte) {
		if got := ParsePresence(document); !slices.Contains([]Presence{Open, Busy, Closed, Unknown}, got) {
			t.Errorf("got %q", got)
		}
	})
}

func TestCallersWaitInOrderForAnAgentWhoHasSaidBusy(t *testing.T) {
	o := newOffice(t, state.Linear, a)
	o.reports[1].Callers = []Caller{{ID: "first", Group: "sales", Tried: []string{a}, Busy: []string{a}}}
	first := o.report(1)["first"]
	if _, second := o.call(2); first.Position != 1 || second.Position != 2 {
		t.Errorf("got %+v and %+v", first, second)
	}
	if o.group.MaxQueue = 0; o.report(1)["first"].Refusal == 0 {
		t.Error("a caller waits in a group without a queue")
	}
}
