package check

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/state"
	"bellwether/media/webcall/agents"
)

// script is a call's progress from each second on.
type script map[int]Progress

func refused(status, cause int) script {
	return script{0: {Trying: true, Ended: true, Refusal: Response{Status: status, Cause: cause}}}
}

var (
	ringing    = Progress{Trying: true, Rang: true}
	extensions = map[string]script{
		"idle": {0: ringing}, "unknown": refused(404, 0), "off": refused(404, noRoute), "busy": refused(486, 0), "g729": refused(488, 0),
		"opus": refused(488, 0), "locked": refused(407, 0), "gone": {}, "unplugged": {0: {Trying: true}},
		"short":     {0: ringing, 15: {Trying: true, Rang: true, Ended: true, Refusal: Response{Status: 480}}},
		"announced": {0: {Trying: true, Early: true}},
		"person":    {0: ringing, 20: {Trying: true, Rang: true, Answered: true, Packets: 9, Sound: true, Key: true}},
		"mailbox":   {0: ringing, 15: {Trying: true, Rang: true, Answered: true, Packets: 9, Sound: true}},
		"echo":      {0: {Trying: true, Answered: true, Packets: 9}, 25: {Trying: true, Answered: true, Packets: 9, Sound: true, Echo: true}},
		"music":     {0: {Trying: true, Answered: true, Packets: 9, Sound: true}},
		"muted":     {0: {Trying: true, Answered: true, Packets: 9}},
		"silent":    {0: {Trying: true, Answered: true}},
		"nat":       {0: {Trying: true, Answered: true, Dropped: "192.0.2.9:4000"}},
	}
)

type pbx struct {
	response     Response
	registration string
	calls        atomic.Int32 // in progress
}

func (p *pbx) Ask(context.Context, string) Response { return p.response }
func (p *pbx) Registration() string                 { return p.registration }

func (p *pbx) Register(context.Context) {
	if p.registration == "401" { // the password has been corrected
		p.registration = "registered"
	}
}

func (p *pbx) Presence(_ context.Context, uri string) (agents.Presence, error) {
	if strings.Contains(uri, "idle") {
		return agents.Open, nil
	}
	return "", errors.New("404")
}

func (p *pbx) Dial(uri string, audio bool) Call {
	p.calls.Add(1)
	user, _, _ := strings.Cut(nameOf(uri), "@")
	if user == "opus" && !audio {
		user = "idle"
	}
	return scripted{p, extensions[user], time.Now()}
}

type scripted struct {
	*pbx
	script script
	start  time.Time
}

func (s scripted) HangUp() { s.calls.Add(-1) }

func (s scripted) Progress() (p Progress) {
	for _, second := range slices.Sorted(maps.Keys(s.script)) {
		if time.Since(s.start).Seconds() >= float64(second) {
			p = s.script[second]
		}
	}
	return p
}

// shows checks that the findings have a line for each pattern, and a remedy for each fault.
func shows(t *testing.T, all []finding, patterns string) {
	t.Helper()
	var text strings.Builder
	for _, f := range all {
		fmt.Fprintln(&text, f.Result, f.What, f.Text, f.Do)
		if f.Do == "" && (f.Result == "failed" || f.Result == "warning") {
			t.Errorf("%+v has no remedy", f)
		}
	}
	for pattern := range strings.SplitSeq(patterns, "; ") {
		if !regexp.MustCompile("(?m)^" + pattern).MatchString(text.String()) {
			t.Errorf("no line is %q:\n%s", pattern, &text)
		}
	}
}

func newCheck(p *pbx, users string) Check {
	g := state.AgentGroup{Presence: true}
	for user := range strings.FieldsSeq(users) {
		g.Agents = append(g.Agents, "sip:"+user+"@pbx")
	}
	return Check{Phone: p, Server: "pbx", Calls: true, Groups: []state.AgentGroup{g}}
}

func TestTheAccountsFaultsAreToldApart(t *testing.T) {
	for want, p := range map[string]*pbx{
		"ok server; ok registration; ok agent":                                            {response: Response{Status: 200}, registration: "registered"},
		"failed server .*unreachable; skipped registration; skipped agent; skipped audio": {registration: "registered"},
		"failed server DNS":                                        {response: Response{Reason: "lookup pbx: no such host"}},
		"failed server .*sip_ca":                                   {response: Response{Reason: "tls: failed to verify certificate: x509: certificate signed by unknown authority"}},
		"failed server .*valid for a":                              {response: Response{Reason: "tls: failed to verify certificate: x509: certificate is valid for a, not pbx"}},
		"ok server; failed registration .*password; skipped agent": {response: Response{Status: 401}, registration: "registered"},
		"warning registration the password is right":               {response: Response{Status: 200}, registration: "403"},
		"ok registration":                                          {response: Response{Status: 200}, registration: "401"},
		"failed registration .*refuses":                            {response: Response{Status: 405}, registration: "405"},
		"ok server; skipped registration; ok agent":                {response: Response{Status: 404}},
	} {
		synctest.Test(t, func(t *testing.T) { shows(t, newCheck(p, "idle").sip(t.Context()), want) })
	}
}

func TestAgentsAndAudio(t *testing.T) {
	for _, tt := range []struct {
		agents, echo string
		seconds      int
		want         string
	}{
		{"", "", 0, "failed agent there is no agent group; skipped audio"},
		{"idle short", "", 30, "ok agent idle.* rings; ok agent short.* rings; skipped audio; skipped identity; ok presence idle; warning presence short.*hint"},
		{"unknown off busy g729 locked", "", 0, "failed agent unknown.* unknown extension; failed agent off.*no registered phone; warning agent busy; failed agent g729.*no codec; failed agent locked.*password"},
		{"gone unplugged", "", 10, "failed agent gone.*unreachable; failed agent .*unplugged.*no phone rings"},
		{"announced", "", 30, "warning agent .*announcement"},
		{"opus", "", 1, "warning agent .*no G.711; skipped audio"},
		{"idle person", "", 20, "ok agent idle; ok agent person.* answers; ok audio sound; ok audio .*confirmed; warning identity .*send_pai"},
		{"music person", "", 30, "ok agent music.*without ringing; skipped audio nobody confirmed that music; ok audio person"},
		{"mailbox", "", 45, "warning agent .*after 15 s.*mailbox.*--ring 13s.*--confirm"},
		{"muted", "", 30, "warning audio .*only silence"},
		{"silent nat", "", 10, "failed audio no audio from silent.*no RTP; failed audio .*192.0.2.9:4000 is dropped"},
		{"idle", "echo", 26, "ok agent; ok audio .*tone back"},
		{"idle", "music", 31, "ok audio sound; failed audio no audio to music"},
		{"idle", "unknown", 1, "failed audio .*unknown extension"},
		{"idle", "idle", 31, "failed audio .*does not answer"},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, start := &pbx{response: Response{Status: 200}}, time.Now()
			c := newCheck(p, tt.agents)
			c.Echo = tt.echo
			shows(t, c.sip(t.Context()), tt.want)
			if took := int(time.Since(start).Seconds()); took != tt.seconds || p.calls.Load() != 0 {
				t.Errorf("%q took %d s, want %d, and left %d calls", tt.agents, took, tt.seconds, p.calls.Load())
			}
		})
	}
}

func TestPresenceIsAdvisedWhereThePBXHasIt(t *testing.T) {
	c := newCheck(&pbx{}, "idle")
	c.Groups = append(c.Groups,
		state.AgentGroup{Name: "sales", Agents: []string{"sip:music@pbx", "sip:idle@pbx"}}, state.AgentGroup{Name: "queue", Agents: []string{"sip:music@pbx"}})
	all := c.unusedPresence(t.Context())
	if shows(t, all, "warning presence group sales .*--presence"); len(all) != 1 {
		t.Errorf("got %+v", all)
	}
}
