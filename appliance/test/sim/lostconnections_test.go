//go:build !race || soak

package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/test/sim/chain"
	"bellwether/appliance/test/sim/deskphone"
	"bellwether/controller/api"
	"bellwether/cscf/sipmsg"
)

const (
	// resetWithin is how soon after a fault every phone knows that its connection is lost.
	resetWithin = 4 * time.Second
	// agreeWithin is how soon after it all parties of a call agree.
	agreeWithin = 16 * time.Second
	// phonesAtOnce share a cluster.
	phonesAtOnce = 100
)

// callFlow is what the parties A, B and C do. A loses its connection during the last action.
type callFlow struct {
	actions  string
	messages int // that A sends and gets in the last action, if it has registered over TCP
	large    int // those over TCP, if it has registered over UDP
}

// length counts the messages on the connection of a phone with some habits.
func (f callFlow) length(habits string) int {
	if strings.Contains(habits, "large=tcp") {
		return f.large
	}
	return f.messages
}

var callFlows = []callFlow{
	{"A dial B", 3, 6},
	{"A dial B, B answer", 2, 1},
	{"A dial B, B reject", 2, 2},
	{"A dial B, A cancel", 4, 4},
	{"B dial A", 2, 0},
	{"B dial A, A answer", 2, 0},
	{"B dial A, A reject", 2, 0},
	{"B dial A, B cancel", 4, 0},
	{"A dial B, B answer, A hold", 4, 3},
	{"B dial A, A answer, A hold", 4, 6},
	{"A dial B, B answer, B hold", 3, 0},
	{"B dial A, A answer, B refresh", 3, 0},
	{"A dial B, B answer, A hangup", 2, 0},
	{"A dial B, B answer, B hangup", 2, 0},
	{"A dial B, B answer, A transfer C", 4, 0},
	{"A dial B, B answer, B transfer C", 7, 3},
	{"A dial B, B answer, A transfer C, C answer", 4, 0},
	{"A dial B, B answer, B transfer C, C answer", 6, 1},
}

// lossCase is a flow in which the connection of A loses a message, and all after it.
type lossCase struct {
	flow    callFlow
	habits  string            // of A
	others  string            // of B and C, who lose their connections too; "": they use UDP at another node
	message int               // counted from 1; beyond the last one, none is lost
	names   map[string]string // of A, B and C in the office
	lost    atomic.Value      // the message, as a text
}

func (c *lossCase) String() string {
	return fmt.Sprintf("%s; A (%s) loses message %d (%v), the others have %q; %v", c.flow.actions, c.habits, c.message, cmp.Or(c.lost.Load(), any("none")), c.others, c.names)
}

func (c *lossCase) parties() []string {
	if strings.Contains(c.flow.actions, "C") {
		return []string{"A", "B", "C"}
	}
	return []string{"A", "B"}
}

// lossCases returns one for each message of each flow.
func lossCases(habits, others string) (cases []*lossCase) {
	for _, flow := range callFlows {
		for message := 1; message <= flow.length(habits)+1; message++ {
			cases = append(cases, &lossCase{flow: flow, habits: habits, others: others, message: message, names: map[string]string{}})
		}
	}
	return cases
}

// connectionFaults end the connections at the first node.
var connectionFaults = map[string]func(*chainStage){
	"node killed":  func(s *chainStage) { s.all[0].powerOff() },
	"front killed": func(s *chainStage) { s.all[0].kill(front) },
	"failover":     func(s *chainStage) { s.must(s.all[1].carryOut(api.NodeFailover, s.all[0].name)) },
}

// A connection is lost at each message of each flow. Within seconds its phone knows that, and all
// parties have the call with audio, or none has it. That is still so after the last timer of SIP.
//
//test:long
func TestAConnectionIsLostAtEachMessage(t *testing.T) {
	playEachMessage(t, "node killed", byArrival)
}

func playEachMessage(t *testing.T, fault string, seed uint64) {
	// The habits of A, and of the others.
	for _, habits := range [][2]string{{"tcp"}, {"tcp tied"}, {"large=tcp"}, {"large=tcp tied"}, {"tcp", "tcp tied"}, {"tcp tied", "tcp tied"}} {
		t.Run(strings.TrimSuffix(habits[0]+" with "+habits[1], " with "), func(t *testing.T) {
			for cases := range slices.Chunk(lossCases(habits[0], habits[1]), phonesAtOnce/3) {
				playLostConnections(t, fault, seed, cases)
			}
		})
	}
}

// The same for the last message of a flow: an ACK or a 180 that comes from the IBCF.
//
//test:long
func TestAConnectionIsLostInAnOutsideCall(t *testing.T) {
	outside := func(i int, actions string, messages int) *lossCase {
		names := map[string]string{"A": chain.Users[i], "B": chain.Outside[i]}
		return &lossCase{flow: callFlow{actions: actions, messages: messages}, habits: "tcp tied", message: messages, names: names}
	}
	playLostConnections(t, "node killed", byArrival, []*lossCase{
		outside(0, "B dial A, A answer", 2), outside(1, "B dial A, A answer, B hold", 3), outside(2, "A dial B", 3),
	})
}

// The phone registers again only after the last timer, as the program pjsua does by default.
//
//test:long
func TestAConnectionIsLostAndItsPhoneStaysAway(t *testing.T) {
	lazy := func(actions string, messages, lost int) *lossCase {
		return &lossCase{flow: callFlow{actions: actions, messages: messages}, habits: "tcp tied lazy", message: lost, names: map[string]string{}}
	}
	playLostConnections(t, "node killed", byArrival, []*lossCase{
		lazy("B dial A, A answer", 2, 1), lazy("B dial A, A answer", 2, 2), lazy("A dial B", 3, 3), lazy("A dial B", 3, 4),
	})
}

// playLostConnections plays some cases at once, with one fault for all.
func playLostConnections(t *testing.T, fault string, seed uint64, cases []*lossCase) {
	inBubble(t, func(t *testing.T, story *story) {
		s := newLossStage(t, story, seed, cases)
		s.playFlows(cases)
		s.note("%s", fault)
		connectionFaults[fault](s)
		struck := time.Now()

		failures := map[*lossCase]error{}
		judge := func(when string, rule func(*lossCase) error) {
			for _, c := range cases {
				if err := rule(c); err != nil && failures[c] == nil {
					failures[c] = fmt.Errorf("%s: %w", when, err)
				}
			}
		}
		time.Sleep(resetWithin)
		judge("after the fault", s.knowsOfLoss)
		time.Sleep(agreeWithin - resetWithin)
		judge("within seconds", func(c *lossCase) error { return callsMatch(s.viewsOf(c, 0)) })

		s.takeUpCalls(cases)
		talking := map[*lossCase]string{}
		judge("when all calls are taken up", func(c *lossCase) error {
			views := s.viewsOf(c, chainPace.Listen)
			talking[c] = fmt.Sprint(views)
			return allTalk(views)
		})
		time.Sleep(time.Until(struck.Add(chain.LastTimer + resetWithin)))
		s.listenTo(cases)
		judge("after the last timer", func(c *lossCase) error {
			if views := fmt.Sprint(s.viewsOf(c, chainPace.Listen)); views != talking[c] {
				return fmt.Errorf("%s has become %s", talking[c], views)
			}
			return nil
		})
		for c, err := range failures {
			t.Errorf("%v\n%v\n%s", c, err, s.ladderOf(c))
		}
	})
}

// newLossStage returns an office that has the phones of some cases too.
func newLossStage(t *testing.T, story *story, seed uint64, cases []*lossCase) *chainStage {
	site := chain.Site{"site": {"nodes=3"}, "provider": {"node=2"}}
	tones := map[string]string{}
	var added []string
	for _, c := range cases {
		for i, party := range c.parties() {
			if c.names[party] == "" {
				c.names[party] = fmt.Sprint(1000 + len(added))
				added = append(added, c.names[party])
				tones[c.names[party]] = chain.Users[i]
			}
			habits := c.habits + " nat=outer"
			if party != "A" {
				habits = cmp.Or(c.others, "node=2") + " refresh=empty"
			}
			site[c.names[party]] = strings.Fields(habits)
		}
	}
	s := newChainStage(t, story, site, seed)
	if s.tones = tones; len(added) > 0 {
		_, err := s.admin.ImportSubscribers(t.Context(), crowd.Config{Domain: domain, Password: chainPassword, Users: added}.Subscribers())
		s.must(err)
	}
	time.Sleep(pace) // every copy of the cluster state has them
	for i, name := range added {
		s.openParty(name, 10+i)
	}
	for _, name := range added {
		s.await(name+" is registered", func() error { return wantTrue(s.agents[name].Registered()) })
	}
	time.Sleep(time.Second)
	return s
}

// playFlows returns when each case has lost its message, or has done its last action.
func (s *chainStage) playFlows(cases []*lossCase) {
	for left := 3; left >= 0; left-- {
		for _, c := range cases {
			actions := strings.Split(c.flow.actions, ", ")
			if left >= len(actions) {
				continue
			}
			if left == 0 {
				s.agents[c.names["A"]].LoseAt(c.counter())
			}
			words := append(strings.Fields(actions[len(actions)-1-left]), "")
			s.party(c.names[words[0]]).Do(chain.Action{Verb: words[1], Target: c.names[words[2]]})
		}
		time.Sleep(400 * ms)
	}
	for _, c := range cases {
		for _, party := range c.parties() {
			s.party(c.names[party]).LoseNow()
		}
		if hasLost := c.lost.Load() != nil; hasLost != (c.message <= c.flow.length(c.habits)) {
			s.t.Errorf("%v: the flow has another number of messages", c)
		}
	}
}

// counter returns what is true of the message that the case loses.
func (c *lossCase) counter() func(*sipmsg.Message) bool {
	seen := 0
	return func(m *sipmsg.Message) bool {
		if seen++; seen < c.message {
			return false
		}
		_, method := m.CSeq()
		c.lost.Store(strings.TrimPrefix(fmt.Sprint(m.Status(), " ", method), "0 "))
		return true
	}
}

func (s *chainStage) knowsOfLoss(c *lossCase) error {
	for _, party := range c.parties() {
		if s.party(c.names[party]).HasDeadConnection() {
			return fmt.Errorf("the connection of %s is not reset", party)
		}
	}
	return nil
}

// takeUpCalls answers what rings, resumes what is held, and listens.
func (s *chainStage) takeUpCalls(cases []*lossCase) {
	for _, verb := range []string{"answer", "resume"} {
		if verb == "resume" {
			time.Sleep(deskphone.LeavesAfter)
		}
		for _, c := range cases {
			for party, v := range s.viewsOf(c, 0) {
				if verb == "answer" && len(v.Ringing) > 0 || verb == "resume" && v.Held > 0 {
					s.party(c.names[party]).Do(chain.Action{Verb: verb})
				}
			}
		}
		time.Sleep(chainPace.Slack)
	}
	s.listenTo(cases)
}

func (s *chainStage) listenTo(cases []*lossCase) {
	for _, c := range cases {
		for _, party := range c.parties() {
			s.party(c.names[party]).Listen()
		}
	}
	time.Sleep(chainPace.Listen)
}

// viewsOf returns those of A, B and C, with the tones named after them.
func (s *chainStage) viewsOf(c *lossCase, listened time.Duration) map[string]chain.View {
	views := map[string]chain.View{}
	for _, party := range c.parties() {
		v := s.party(c.names[party]).View(int(listened.Seconds() * chain.Rate))
		for i, tone := range v.Tones {
			for _, source := range c.parties() {
				if cmp.Or(s.tones[c.names[source]], c.names[source]) == tone {
					v.Tones[i] = source
				}
			}
		}
		views[party] = v
	}
	return views
}

// callsMatch is the rule that a phone rings only for a caller who waits, and that nobody is alone in a call.
func callsMatch(views map[string]chain.View) error {
	var ringing, waiting, inCall int
	for _, v := range views {
		ringing += len(v.Ringing)
		inCall += v.Held
		switch v.State {
		case chain.Calling, chain.Alerting:
			waiting++
		case chain.Talking:
			inCall++
		}
	}
	if ringing != waiting || inCall == 1 && waiting == 0 {
		return fmt.Errorf("the parties disagree: %v", views)
	}
	return nil
}

// allTalk is the rule that each party is idle, or hears one who hears it.
func allTalk(views map[string]chain.View) (err error) {
	for party, v := range views {
		isIdle := v.State == chain.Idle && v.Held+len(v.Ringing) == 0
		if !isIdle && (len(v.Tones) != 1 || !slices.Equal(views[v.Tones[0]].Tones, []string{party})) {
			err = fmt.Errorf("not all talk: %v", views)
		}
	}
	return err
}

// ladderOf returns the messages of a case's parties.
func (s *chainStage) ladderOf(c *lossCase) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var lines []string
	for _, line := range s.ladder {
		words := strings.Fields(line)
		isParty := func(party string) bool { return s.party(c.names[party]).Agent == s.agents[words[1]] }
		if words[0] == "===" || slices.ContainsFunc(c.parties(), isParty) {
			lines = append(lines, line)
		}
	}
	return strings.Join(lines, "\n")
}
