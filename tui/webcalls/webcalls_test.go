package webcalls_test

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
	"bellwether/tui/webcalls"
)

type (
	press = viewtest.Press
	text  = viewtest.Type
)

const enter = press("enter")

func busy() *admintest.Source {
	src := &admintest.Source{}
	src.Web, src.Groups = viewtest.WebCalls()
	return src
}

// open returns the screen after its first poll of src.
func open(t *testing.T, c *view.Context, src *admintest.Source) (view.Screen, *api.Client) {
	t.Helper()
	node := admintest.Serve(t, src)
	s, asks := viewtest.Fold(t, webcalls.New(func(q api.TraceQuery) view.Ask { return q }), c, view.Opened{})
	s, _ = viewtest.Answer(t, s, c, node, asks)
	return s, node
}

// dialog returns the dialog that the last message opens.
func dialog(t *testing.T, s view.Screen, c *view.Context, messages ...view.Msg) view.Screen {
	t.Helper()
	_, asks := viewtest.Fold(t, s, c, messages...)
	return asks[0].(view.Open).Screen
}

// submit fills in a dialog, presses a button and has the node answer.
func submit(t *testing.T, form view.Screen, c *view.Context, node *api.Client, button string, input ...view.Msg) view.Screen {
	t.Helper()
	form, asks := viewtest.Fold(t, form, c, append(input, viewtest.Point("[ "+button))...)
	form, _ = viewtest.Answer(t, form, c, node, asks)
	return form
}

func shows(t *testing.T, s view.Screen, c view.Context, wants ...string) {
	t.Helper()
	got := strings.Join(viewtest.Lines(s, c, viewtest.Sizes[1]), "\n")
	for _, want := range wants {
		if !strings.Contains(got, want) {
			t.Errorf("there is no %q in\n%s", want, got)
		}
	}
}

func TestPictures(t *testing.T) {
	c := viewtest.Small()
	s, _ := open(t, &c, busy())
	for _, name := range []string{"calls", "queue", "agents", "groups", "proxies"} {
		viewtest.Golden(t, name, s, c)
		s, _ = viewtest.Fold(t, s, &c, press("right"))
	}
	viewtest.Golden(t, "add", dialog(t, s, &c, press("a")), c)
	viewtest.Golden(t, "edit", dialog(t, s, &c, viewtest.Point("groups"), press("e")), c)

	s, _ = open(t, &c, &admintest.Source{})
	viewtest.Golden(t, "empty", s, c)

	src := busy()
	src.Web.Silent = 1
	for i := 3; i < 10; i++ {
		id := fmt.Sprint("w", i)
		src.Web.Proxies = append(src.Web.Proxies, api.WebProxy{Worker: id, Serving: "w1", Node: "n1", Registration: "403 Forbidden"})
	}
	s, _ = open(t, &c, src)
	s, _ = viewtest.Fold(t, s, &c, press("left"))
	viewtest.Golden(t, "troubled", s, c)
}

//test:long
func TestOddTextStaysText(t *testing.T) {
	c, src := viewtest.Small(), &admintest.Source{}
	for _, odd := range viewtest.Odd {
		src.Web.Proxies = append(src.Web.Proxies, api.WebProxy{Worker: odd, URL: odd, Registration: odd})
		src.Web.Calls = append(src.Web.Calls,
			api.WebCall{CallID: odd, From: odd, Subject: odd, State: odd}, api.WebCall{CallID: odd, From: odd, Subject: odd, State: "queued"})
		src.Web.Agents = append(src.Web.Agents, api.Agent{URI: odd, Presence: odd})
		src.Groups = append(src.Groups, api.NewAgentGroup(odd, viewtest.Odd...))
	}
	s, _ := open(t, &c, src)
	for range 5 {
		viewtest.Check(t, s, c)
		s, _ = viewtest.Fold(t, s, &c, press("right"))
	}
}

func TestEnterOpensTheLadderOfTheSelectedCall(t *testing.T) {
	c := viewtest.Small()
	s, _ := open(t, &c, busy())
	if _, asks := viewtest.Fold(t, s, &c, viewtest.Point("Dave"), enter); asks[0] != (api.TraceQuery{CallID: "c4"}) {
		t.Errorf("got %+v, want the ladder of c4", asks)
	}
}

func TestAFailedPollKeepsTheLastAnswer(t *testing.T) {
	c := viewtest.Small()
	s, _ := open(t, &c, busy())
	s, asks := viewtest.Fold(t, s, &c, view.Tick{})
	if _, again := viewtest.Fold(t, s, &c, view.Tick{}); len(again) != 0 {
		t.Errorf("a second poll starts during the first: %+v", again)
	}
	c.Now = c.Now.Add(9 * time.Second)
	s, _ = viewtest.Fold(t, s, &c, view.Answer{Name: asks[0].(view.Call).Name, Err: errors.New("timeout")})
	shows(t, s, c, "9 s old: timeout", "Ann Lee")
}

func TestTheFormAddsAGroup(t *testing.T) {
	const agents = "sip:1@pbx, sip:2@pbx"
	for _, tt := range []struct {
		name  string
		input []view.Msg
		fault string
	}{
		{"a name and agents are enough", []view.Msg{text("billing"), enter, text(agents)}, ""},
		{"agents are needed", []view.Msg{text("billing")}, "enter at least one agent"},
		{"hours need a zone", []view.Msg{text("billing"), enter, text(agents), viewtest.Point("Hours"), text("mon 09:00-17:00")}, "need a time zone"},
		{"the name is taken", []view.Msg{text("sales"), enter, text(agents)}, "exists already"},
		{"a time has a unit", []view.Msg{text("billing"), enter, text(agents), viewtest.Point("Ring"), text("long")}, "enter whole seconds"},
		{"the node has limits", []view.Msg{text("billing"), enter, text(agents), viewtest.Point("Ring"), text("999")}, "not 1 to 170"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := viewtest.Small()
			s, node := open(t, &c, busy())
			shows(t, submit(t, dialog(t, s, &c, press("a")), &c, node, "Add", tt.input...), c, tt.fault)
			got, err := node.AgentGroup(t.Context(), "billing")
			if added := reflect.DeepEqual(got, api.NewAgentGroup("billing", "sip:1@pbx", "sip:2@pbx")); added != (tt.fault == "") {
				t.Errorf("the node has %+v, %v", got, err)
			}
		})
	}
}

func TestAnEditKeepsWhatSomebodyElseChanged(t *testing.T) {
	c := viewtest.Small()
	s, node := open(t, &c, busy())
	form := dialog(t, s, &c, viewtest.Point("groups"), press("e"))
	_, groups := viewtest.WebCalls()
	want := groups[0]
	want.MaxQueue = 7
	if err := node.PutAgentGroup(t.Context(), want, true); err != nil {
		t.Fatal(err)
	}
	form = submit(t, form, &c, node, "Save", text(" sip:1003@pbx"))
	shows(t, form, c, "somebody else has changed the group")
	submit(t, form, &c, node, "Save")
	want.Agents = append(want.Agents, "sip:1003@pbx")
	if got, err := node.AgentGroup(t.Context(), "sales"); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
}

func TestTheSelectedGroupIsRemoved(t *testing.T) {
	c := viewtest.Small()
	s, node := open(t, &c, busy())
	submit(t, dialog(t, s, &c, viewtest.Point("groups"), press("down"), press("d")), &c, node, "Remove")
	if got, err := node.AgentGroups(t.Context()); err != nil || len(got) != 1 || got[0].Name != "sales" {
		t.Errorf("got %+v, %v, want only sales", got, err)
	}
}

func TestTheSelectedCallIsHungUp(t *testing.T) {
	c, src := viewtest.Small(), busy()
	s, node := open(t, &c, src)
	form := dialog(t, s, &c, press("d"))
	shows(t, form, c, src.Web.Calls[0].From)
	_, asks := viewtest.Fold(t, form, &c, viewtest.Point("[ Hang up"))
	if _, asks = viewtest.Answer(t, form, &c, node, asks); !strings.Contains(fmt.Sprint(asks), "the call is ended") {
		t.Errorf("the dialog asks for %v", asks)
	}
	shows(t, submit(t, webcalls.HangUp("gone").(view.Open).Screen, &c, node, "Hang up"), c, "no proxy that answered has the call")
}

func TestTheDetailShowsTheSelectedRow(t *testing.T) {
	c := viewtest.Small()
	s, _ := open(t, &c, busy())
	s, _ = viewtest.Fold(t, s, &c, viewtest.Point("Bob"))
	shows(t, s, c, "─ Bob ─", "Prices", "6.5 % loss, 48 ms jitter")
	s, _ = viewtest.Fold(t, s, &c, viewtest.Point("queue"), press("down"))
	shows(t, s, c, "─ Erin ─", "queued, position 2")
}

func TestAnEndedCallLeavesNoSelectionUntilTheNextVisit(t *testing.T) {
	for want, m := range map[string]view.Msg{"─ No selection ─": view.Tick{}, "─ Bob ─": view.Opened{}} {
		c, later := viewtest.Small(), busy()
		s, _ := open(t, &c, busy())
		later.Web.Calls = later.Web.Calls[1:]
		s, asks := viewtest.Fold(t, s, &c, m)
		s, _ = viewtest.Answer(t, s, &c, admintest.Serve(t, later), asks)
		shows(t, s, c, want)
	}
}

func TestMissingAudioIsNamed(t *testing.T) {
	src, c := busy(), viewtest.Small()
	call := &src.Web.Calls[0]
	call.MOS, call.NoSoundFrom, call.DroppedFrom = 0, "callee", "192.0.2.9:4000"
	s, _ := open(t, &c, src)
	shows(t, s, c, "✗ no audio", "no audio from the agent", "192.0.2.9:4000")
	viewtest.Golden(t, "no-audio", s, c)
}

func TestAnEditKeepsEveryField(t *testing.T) {
	c, src := viewtest.Small(), busy()
	want := api.AgentGroup{
		Name: "sales", Agents: []string{"sip:1@pbx"}, Strategy: "linear", Presence: true, Direct: true, CallsPerAgent: 2,
		RingSeconds: 3, WrapUpSeconds: 4, MaxQueue: 5, WaitSeconds: 6, Voicemail: "sip:9@pbx", Confirm: true, Email: []string{"a@example.org", "b@example.org"},
		Hours: "mon 09:00-17:00; sat 10:00-12:00", Timezone: "UTC", ClosedDays: strings.Repeat("12-24, ", 140) + "12-25", AllKeys: true,
	}
	for field, value := range reflect.ValueOf(want).Fields() {
		if value.IsZero() {
			t.Errorf("the test does not set %s", field.Name)
		}
	}
	src.Groups[0] = want
	s, node := open(t, &c, src)
	submit(t, dialog(t, s, &c, viewtest.Point("groups"), press("e")), &c, node, "Save", text(" sip:2@pbx"))
	want.Agents = []string{"sip:1@pbx", "sip:2@pbx"}
	if got, err := node.AgentGroup(t.Context(), "sales"); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
}
