package form_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/tui/form"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

func spec() form.Spec {
	return form.Spec{
		Title: "new subscriber", Verb: "add", Note: "Who may register.",
		Fields: []form.Field{
			{Name: "node", Label: "Node", Value: "n1", Fixed: true},
			{Name: "name", Label: "Name", Hint: "user@realm"},
			{Name: "password", Label: "Password", Secret: true},
			{Name: "kind", Label: "Kind", Value: "one", Choice: []string{"one", "two"}},
		},
		Check: func(v form.Values) map[string]string {
			if v["name"] == "" {
				return map[string]string{"name": "write a name"}
			}
			return nil
		},
		Send: func(_ context.Context, _ *api.Client, v form.Values) (any, error) {
			return v["name"] + " is added", nil
		},
		Changes: api.Administrator,
	}
}

func text(s view.Screen, c view.Context) string {
	return strings.Join(viewtest.Lines(s, c, viewtest.Size{Width: 76, Height: 20}), "\n")
}

func shows(t *testing.T, s view.Screen, c view.Context, want ...string) {
	t.Helper()
	for _, w := range want {
		if got := text(s, c); !strings.Contains(got, w) {
			t.Errorf("%q is not shown:\n%s", w, got)
		}
	}
}

func press(key string) view.Msg { return viewtest.Press(key) }

func TestAFormIsFilledInAndSent(t *testing.T) {
	c := viewtest.Small()
	s, _ := viewtest.Fold(t, form.New(spec()), &c, view.Opened{}, press("enter"), press("enter"), press("enter"), press("enter"))
	shows(t, s, c, "▶ Name", "write a name")
	s, _ = viewtest.Fold(t, s, &c, viewtest.Type("alice?"), press("tab"), viewtest.Type("q:1 hush"), press("tab"), press("right"))
	viewtest.Golden(t, "filled", s, c)
	if got := text(s, c); strings.Contains(got, "hush") || strings.Contains(got, "write a name") {
		t.Errorf("this is not to be seen:\n%s", got)
	}
	s, asks := viewtest.Fold(t, s, &c, press("enter"), press("enter"))
	call := asks[0].(view.Call)
	if call.Changes != api.Administrator {
		t.Errorf("it needs the role %q", call.Changes)
	}
	shows(t, s, c, "Waiting for the node")
	v, err := call.Do(t.Context(), nil, nil)
	_, asks = viewtest.Fold(t, s, &c, view.Answer{Name: call.Name, Value: v, Err: err})
	if len(asks) != 2 || asks[0] != (view.Close{}) || asks[1] != (view.Say{Text: "alice? is added"}) {
		t.Errorf("then it asks for %v", asks)
	}
}

func TestARefusalLeavesTheFormAsItIs(t *testing.T) {
	c := viewtest.Small()
	s, _ := viewtest.Fold(t, form.New(spec()), &c, viewtest.Type("alice"), press("tab"), press("tab"), press("tab"), press("enter"))
	refused, _ := viewtest.Fold(t, s, &c, view.Answer{Name: "send", Err: form.Fault{Field: "name", Text: "alice exists already"}})
	shows(t, refused, c, "▶ Name      alice   alice exists already")
	lost, _ := viewtest.Fold(t, s, &c, view.Answer{Name: "send", Err: errors.New("the connection \x1b[2J broke")})
	shows(t, lost, c, "alice", `the connection \x1b[2J broke`)
	if _, asks := viewtest.Fold(t, lost, &c, press("enter")); len(asks) != 1 {
		t.Errorf("enter does not try again: %v", asks)
	}
}

func TestLeavingAChangedFormAsksFirst(t *testing.T) {
	c := viewtest.Small()
	if _, asks := viewtest.Fold(t, form.New(spec()), &c, press("esc")); len(asks) != 1 || asks[0] != (view.Close{}) {
		t.Errorf("an untouched form asks for %v", asks)
	}
	s, asks := viewtest.Fold(t, form.New(spec()), &c, viewtest.Type("a"), press("esc"))
	if len(asks) != 0 {
		t.Fatalf("a changed form closes: %v", asks)
	}
	shows(t, s, c, "Discard your changes?")
	kept, _ := viewtest.Fold(t, s, &c, press("x"), press("n"), viewtest.Type("b"))
	shows(t, kept, c, "ab")
	for _, key := range []string{"y", "esc"} {
		if _, asks = viewtest.Fold(t, s, &c, press(key)); len(asks) != 1 || asks[0] != (view.Close{}) {
			t.Errorf("%s asks for %v", key, asks)
		}
	}
}

func TestAFormIsFilledInWithTheMouse(t *testing.T) {
	c := viewtest.Small()
	s, _ := viewtest.Fold(t, form.New(spec()), &c, viewtest.Point("Password"), viewtest.Type("hush"), viewtest.Point("one"), viewtest.Point("one"), viewtest.Point("Name"), viewtest.Type("al"))
	shows(t, s, c, "▶ Name      al", "Password  ****", "Kind      two")
	if _, asks := viewtest.Fold(t, s, &c, viewtest.Point("Add")); len(asks) != 1 || asks[0].(view.Call).Name != "send" {
		t.Errorf("Add asks for %v", asks)
	}
	s, asks := viewtest.Fold(t, s, &c, viewtest.Point("Cancel"))
	if len(asks) > 0 {
		t.Fatalf("Cancel throws away what was written: %v", asks)
	}
	shows(t, s, c, "Discard your changes?")
	if _, asks = viewtest.Fold(t, s, &c, viewtest.Point("Yes")); len(asks) != 1 || asks[0] != (view.Close{}) {
		t.Errorf("Yes asks for %v", asks)
	}
	s, _ = viewtest.Fold(t, s, &c, viewtest.Point("No, stay"))
	shows(t, s, c, "Name      al", "▶[ Cancel ]")
	s, _ = viewtest.Fold(t, s, &c, press("up"), press("enter"))
	shows(t, s, c, "▶[ Add ]")
}

// TestAClickOnWhatWentWrongPressesNothing that is hidden below it in a low window.
func TestAClickOnWhatWentWrongPressesNothing(t *testing.T) {
	c := viewtest.Small()
	s, _ := viewtest.Fold(t, form.New(spec()), &c, viewtest.Type("alice"), viewtest.Point("Add"),
		view.Answer{Name: "send", Err: api.Errorf(api.Unavailable, "no majority answers").Advise("look at the nodes")})
	for range len(spec().Fields) {
		for c.Height = 4; c.Height < 20; c.Height++ {
			before := s.View(&c, c.Width, c.Height)
			for y, l := range before {
				if !strings.Contains(l, "no majority") && !strings.Contains(l, "look at") {
					continue
				}
				for x := range 30 {
					next, asks := s.Update(&c, view.Click{X: x, Y: y})
					if after := next.View(&c, c.Width, c.Height); len(asks) > 0 || !slices.Equal(after, before) {
						t.Fatalf("a click at column %d of %q in %d lines asks for %v and shows\n%s", x, l, c.Height, asks, strings.Join(after, "\n"))
					}
				}
			}
		}
		c.Height = 20
		s, _ = viewtest.Fold(t, s, &c, press("up"))
	}
}

// TestAnOldValueIsReplaced by what is typed, kept where somebody moves in it, and added
// to where there may be several.
func TestAnOldValueIsReplaced(t *testing.T) {
	c := viewtest.Small()
	for _, tt := range []struct {
		name string
		list bool
		keys []view.Msg
		want string
	}{
		{"typed", false, []view.Msg{viewtest.Type("12")}, "12"},
		{"cleared", false, []view.Msg{press("backspace")}, ""},
		{"moved in", false, []view.Msg{press("left"), viewtest.Type("1")}, "aut1o"},
		{"one of several", true, []view.Msg{viewtest.Type("1")}, "auto1"},
		{"come back to", false, []view.Msg{viewtest.Type("1"), press("tab"), press("up"), viewtest.Type("2")}, "12"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			x := form.Spec{Title: "setting", Verb: "set", Fields: []form.Field{{Name: "value", Label: "Value", Value: "auto", List: tt.list}}}
			s, _ := viewtest.Fold(t, form.New(x), &c, tt.keys...)
			if got := s.(form.Form).Values()["value"]; got != tt.want {
				t.Errorf("it is %q, want %q", got, tt.want)
			}
		})
	}
}

func TestAWrongValueIsToldBeforeTheNextField(t *testing.T) {
	c := viewtest.Small()
	x := spec()
	x.Check = func(v form.Values) map[string]string {
		faults := map[string]string{}
		if v["name"] != "alice" {
			faults["name"] = "this is not alice"
		}
		if v["password"] == "" {
			faults["password"] = "write one"
		}
		return faults
	}
	s, _ := viewtest.Fold(t, form.New(x), &c, viewtest.Type("bob"), press("enter"))
	shows(t, s, c, "▶ Name      bob   this is not alice")
	if strings.Contains(text(s, c), "write one") {
		t.Errorf("it misses what was not come to yet:\n%s", text(s, c))
	}
	s, _ = viewtest.Fold(t, s, &c, press("backspace"), press("backspace"), press("backspace"), viewtest.Type("alice"), press("enter"), press("enter"))
	shows(t, s, c, "▶ Kind")
}

// TestAQuestionBeginsAtCancel: there is nothing in it that was written on purpose.
func TestAQuestionBeginsAtCancel(t *testing.T) {
	c := viewtest.Small()
	s := form.New(form.Spec{Title: "remove it?", Verb: "remove", Send: func(context.Context, *api.Client, form.Values) (any, error) { return "", nil }})
	if _, asks := viewtest.Fold(t, s, &c, press("enter")); len(asks) != 1 || asks[0] != (view.Close{}) {
		t.Errorf("enter asks for %v", asks)
	}
	if _, asks := viewtest.Fold(t, s, &c, press("right"), press("enter")); len(asks) != 1 || asks[0].(view.Call).Name != "send" {
		t.Errorf("right and enter ask for %v", asks)
	}
}

func TestLeavingWhileTheNodeIsAskedSaysSo(t *testing.T) {
	c := viewtest.Small()
	s, _ := viewtest.Fold(t, form.New(spec()), &c, viewtest.Type("alice"), viewtest.Point("Add"), press("esc"))
	shows(t, s, c, "The node has not answered yet")
	refused, _ := viewtest.Fold(t, s, &c, view.Answer{Name: "send", Err: errors.New("the node is busy")}, press("n"))
	shows(t, refused, c, "alice", "the node is busy")
	if _, asks := viewtest.Fold(t, s, &c, press("right"), press("enter")); len(asks) != 1 || asks[0] != (view.Close{}) {
		t.Errorf("leaving asks for %v", asks)
	}
}

func TestWhatHasToBeReadComesBeforeTheButtonWorks(t *testing.T) {
	c := viewtest.Small()
	x := spec()
	x.About = func(context.Context, *api.Client) (string, error) { return "alice loses\nher phone", nil }
	s, asks := viewtest.Fold(t, form.New(x), &c, view.Opened{})
	shows(t, s, c, "loading ...")
	s, again := viewtest.Fold(t, s, &c, viewtest.Type("a"), press("tab"), press("tab"), press("tab"), press("enter"))
	if call := again[0].(view.Call); call.Name != "about" {
		t.Errorf("the button does %v", call.Name)
	}
	v, err := asks[0].(view.Call).Do(t.Context(), nil, nil)
	s, _ = viewtest.Fold(t, s, &c, view.Answer{Name: "about", Value: v, Err: err})
	shows(t, s, c, "alice loses\nher phone")
}

func TestAFieldTakesMoreThanFits(t *testing.T) {
	c := viewtest.Small()
	s, _ := viewtest.Fold(t, form.New(spec()), &c, viewtest.Type(strings.Repeat("ab長", 100)))
	if got := s.(form.Form).Values()["name"]; len([]rune(got)) != 300 {
		t.Errorf("%d of 300 characters were taken", len([]rune(got)))
	}
	viewtest.Check(t, s, c)
	s, _ = viewtest.Fold(t, s, &c, press("tab"))
	viewtest.Check(t, s, c)
}

func TestAFormThatChangesNothingClosesAtOnce(t *testing.T) {
	var c view.Context
	query := spec()
	query.Changes = ""
	if _, asks := viewtest.Fold(t, form.New(query), &c, viewtest.Type("a"), press("esc")); len(asks) != 1 || asks[0] != (view.Close{}) {
		t.Errorf("Esc asks for %v, want the form closed", asks)
	}
}
