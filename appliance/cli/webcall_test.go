package cli

import (
	"bufio"
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
)

func TestAgentGroupCommands(t *testing.T) {
	socket := node(t, cluster())
	const add = "webcall group add sales --agent sip:1001@pbx "
	for _, tt := range []struct {
		command  string
		out, err string // err: a part of the error
		code     int
	}{
		{"webcall groups", "There is no agent group; " + adviseAgentGroup + ".\n", "", OK},
		{"webcall group list --json", "[]\n", "", OK},
		{"webcall group add sales", "", "give --agent for each", Usage},
		{add + "--strategy random", "", "write one of longest-idle, round-robin, linear, ring-all", Usage},
		{add + "--ring 20", "", "write 20s", Usage},
		{add + "--wrap-up 1.5s", "", "--wrap-up is 1.5s; write whole seconds", Usage},
		{add + "--closed-days 12-25", "", "add such as --timezone Europe/Berlin", Usage},
		{add + "--hours 9-17 --timezone UTC", "", "write such as mon-fri 09:00-17:00", Usage},
		{add + "--ring 1h", "", "not 1 to 170", Failed},
		{add, "agent group sales is stored, with 1 agent\n", "", OK},
		{add, "", "already exists", Failed},
		{"webcall group list", `GROUP  AGENTS  STRATEGY      PRESENCE  DIRECT  RING  MAX QUEUE  MAX WAIT  VISITORS SEE
sales  1       longest-idle  no        no      20s   50         10m       -
`, "", OK},
		{add + "--agent sip:1002@pbx --replace --strategy linear --presence --direct --calls-per-agent 2 --ring 90s " +
			"--wrap-up 0s --max-queue 0 --max-wait 2m --hours mon:09:00-17:00 --closed-days 12-25 --closed-days 01-01 --timezone UTC", "agent group sales is stored, with 2 agents\n", "", OK},
		{"webcall group show sales", `Group            sales
Agents           sip:1001@pbx
                 sip:1002@pbx
Strategy         linear
Presence         yes
Direct           yes
Confirm          no
Calls per agent  2
Ring             90s
Wrap-up          0s
Max queue        0
Max wait         2m
Hours            mon:09:00-17:00
Closed days      12-25, 01-01
Time zone        UTC
`, "", OK},
		{"webcall group set sales --agent 600@pbx --calls-per-agent 20 --closed-days=", "agent group sales is stored, with 1 agent\n", "", OK},
		{"webcall group set sales --timezone=", "", "need a time zone", Usage},
		{"webcall group set other --ring 5s", "", `there is no agent group "other"`, Failed},
		{add + "--replace --ring 5s --direct=false --max-wait 2m", "agent group sales is stored, with 1 agent\n",
			"has reset --strategy=linear, --presence=true, --calls-per-agent=20, --wrap-up=0s, --max-queue=0, --hours=mon:09:00-17:00, --timezone=UTC;", OK},
		{"webcall group remove sales", "agent group sales is removed\n", "", OK},
		{"webcall group remove sales", "", `there is no agent group "sales"`, Failed},
	} {
		r := run(t, Hooks{}, "", append(strings.Fields(tt.command), "--socket", socket)...)
		if r.code != tt.code || r.out != tt.out || !strings.Contains(r.err, tt.err) || (tt.err == "") != (r.err == "") {
			t.Errorf("%s: %+v", tt.command, r)
		}
	}
	r := run(t, Hooks{}, "", append(strings.Fields(add), "--json", "--socket", socket)...)
	var got api.AgentGroup
	if err := json.Unmarshal([]byte(r.out), &got); err != nil || !reflect.DeepEqual(got, api.NewAgentGroup("sales", "sip:1001@pbx")) {
		t.Errorf("--json: %+v, %v", r, err)
	}
	for words, want := range map[string]string{"show s": "sales\n:4\n", "remove s": "sales\n:4\n", "add x --strategy l": "longest-idle\n"} {
		args := append([]string{"__complete", "--socket", socket, "webcall", "group"}, strings.Fields(words)...)
		if r := run(t, Hooks{}, "", args...); !strings.HasPrefix(r.out, want) {
			t.Errorf("completion of %s: %+v", words, r)
		}
	}
}

func TestWebCallTablesStayAligned(t *testing.T) {
	status := api.WebCallStatus{
		Proxies: []api.WebProxy{
			{Worker: "w1", Serving: "w1", Node: "n1", URL: "https://192.0.2.1:8443/", Registration: "registered",
				Connections: 4, Queued: 2, Redirected: 40, Started: 41, Answered: 37, Refused: 3, Resumed: 1},
			{Worker: "w2", Serving: "w1", Node: "n1"},
		},
		Calls: []api.WebCall{
			{CallID: "c1", Worker: "w1", Group: "sales", From: "山田太郎", Subject: "\x1b[2J", Agent: "sip:1001@pbx", State: "established",
				Started: at(0), Codec: "PCMU", LossPercent: 0.5, JitterMS: 12, MOS: 4.31},
			{CallID: "c2", Worker: "w1", Group: "sales", From: "Ann", Agent: "sip:1002@pbx", State: "waiting", Started: at(50)},
			{CallID: "c3", Worker: "w1", Group: "sales", From: "Dan", Agent: "sip:1003@pbx", State: "established", Started: at(50),
				NoSoundFrom: "callee", DroppedFrom: "192.0.2.9:4000"},
			{Worker: "w1", Group: "sales", From: "Bob\r\n", State: "queued", Position: 2, Started: at(60)},
			{Worker: "w1", Group: "sales", From: "Eve", Subject: "order 7", State: "queued", Position: 1, Started: at(70)},
		},
		Agents: []api.Agent{{URI: "sip:1001@pbx", Groups: []string{"sales", "support"}, Presence: "busy", Calls: 1}},
		Silent: 1,
	}
	var got strings.Builder
	a := &app{out: bufio.NewWriter(&got)}
	if err := a.printWebCalls(status, 1, at(65).Add(time.Millisecond)); err != nil || a.out.Flush() != nil {
		t.Fatal(err)
	}
	const want = `PROXY  SERVED BY  NODE  PAGE                     REGISTRATION
w1     w1         n1    https://192.0.2.1:8443/  registered
w2     w1         n1    not listening            -

PROXY  CONNECTIONS  QUEUED  REDIRECTED  STARTED  ANSWERED  REFUSED  RESUMED
w1     4            2       40          41       37        3        1
w2     0            0       0           0        0         0        0

QUEUE  POSITION  WAITING  FROM     PROXY  SUBJECT
sales  1         0s       Eve      w1     order 7
sales  2         5s       Bob\r\n  w1     -

FROM      GROUP  AGENT     STATE        FOR   CODEC  LOSS  JITTER  MOS  PROXY  CALL-ID  SUBJECT
山田太郎  sales  1001@pbx  established  1m5s  PCMU   0.5%  12ms    4.3  w1     c1       \x1b[2J
Ann       sales  1002@pbx  ringing      15s   -      -     -       -    w1     c2       -
Dan       sales  1003@pbx  no audio     15s   -      0.0%  0ms     -    w1     c3       -

AGENT         GROUPS          PRESENCE  CALLS
sip:1001@pbx  sales, support  busy      1

Call c3: no audio from the agent; dropped packets from 192.0.2.9:4000.
Proxies that did not answer, whose calls are missing: 1; see 'bellwether worker list'.
`
	if got.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &got, want)
	}
}

func TestWebCallHangUp(t *testing.T) {
	src := cluster()
	src.Web.Calls, src.Web.Silent = []api.WebCall{{CallID: "c1"}, {CallID: "c2"}}, 1
	socket := node(t, src)
	for _, tt := range []struct {
		args, out, err string // err: a part of the error
		code           int
	}{
		{"c2", "ended calls: 1\n", "", OK},
		{"c3", "", "ended calls: 0; proxies that did not answer: 1", Failed},
		{"--all", "", "ended calls: 2; proxies that did not answer: 1", Failed},
		{"", "", "one Call-ID, or --all", Usage},
		{"c1 --all", "", "one Call-ID, or --all", Usage},
	} {
		r := run(t, Hooks{}, "", append(strings.Fields("webcall hangup "+tt.args), "--socket", socket)...)
		if r.code != tt.code || r.out != tt.out || !strings.Contains(r.err, tt.err) {
			t.Errorf("hangup %s: %+v", tt.args, r)
		}
	}
}

func TestWebCallStatusSaysWhatIsMissing(t *testing.T) {
	run(t, Hooks{}, "", "webcall", "status", "--socket", node(t, cluster())).is(t,
		"The cluster has no webcall worker; "+adviseWebWorker+".\nThere is no agent group; "+adviseAgentGroup+".\n", "", OK)
}

func TestJSONEscapesWhatControlsATerminal(t *testing.T) {
	const typed = "\x1b[2J\u009b2J\x7f\u202e é"
	src := cluster()
	src.Web.Calls = []api.WebCall{{From: typed}}
	r := run(t, Hooks{}, "", "webcall", "status", "--json", "--socket", node(t, src))
	var got api.WebCallStatus
	if err := json.Unmarshal([]byte(r.out), &got); err != nil || got.Calls[0].From != typed || strings.ContainsAny(r.out, "\x1b\u009b\x7f\u202e") {
		t.Errorf("got %q, %v", r.out, err)
	}
}

func TestRecordsOfWebCallsHaveTheirAudio(t *testing.T) {
	src := cluster()
	src.Records = []api.CallRecord{
		{CallID: "c2", Start: at(5), Status: 200, Codec: "PCMU", JitterMS: 12, MOS: 4.31},
		{CallID: "c1", Start: at(0), Status: 486},
	}
	socket := node(t, src)
	for flags, endings := range map[string][]string{
		"":      {"CALL-ID  CODEC  LOSS  JITTER  MOS\n", "c2       PCMU   0.0%  12ms    4.3\n", "c1       -      -     -       -\n"},
		"--csv": {"epoch,codec,loss_percent,jitter_ms,mos,no_sound_from,trunk_in,trunk_out,emergency,dialled,trunk_in_from,trunk_in_to,trunk_out_from,trunk_out_to,answered_by,transfer,member,", ",PCMU,0.00,12.00,4.31,,,,false,,,,,,,false,false,,,,,false\n", ",0,,,,,,,,false,,,,,,,false,false,,,,,false\n"},
	} {
		r := run(t, Hooks{}, "", append([]string{"cdr", "list", "--socket", socket}, strings.Fields(flags)...)...)
		for _, want := range endings {
			if !strings.Contains(r.out, want) {
				t.Errorf("cdr list %s: no %q in\n%s", flags, want, r.out)
			}
		}
	}
}
