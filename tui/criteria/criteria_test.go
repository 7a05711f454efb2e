package criteria

import (
	"slices"
	"testing"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

type (
	text  = viewtest.Type
	press = viewtest.Press
)

const enter = press("enter")

var alice = api.IFCOwner{Kind: api.IFCOfUser, Name: "alice"}

// drive opens alice's criteria, sends messages, and follows the screens that open.
func drive(t *testing.T, node *api.Client, messages ...view.Msg) *viewtest.Session {
	t.Helper()
	s := &viewtest.Session{T: t, Context: viewtest.Small(), Screen: New(alice)}
	s.Context.Width, s.Context.Height = 120, 37
	for _, m := range append([]view.Msg{view.Opened{}}, messages...) {
		var asks, more []view.Ask
		s.Screen, asks = viewtest.Fold(t, s.Screen, &s.Context, m)
		s.Screen, more = viewtest.Answer(t, s.Screen, &s.Context, node, asks)
		for _, a := range append(asks, more...) {
			if open, ok := a.(view.Open); ok {
				s.Screen = open.Screen
			}
		}
	}
	return s
}

// withCriterion returns a node at which the form has added a criterion.
func withCriterion(t *testing.T) *api.Client {
	t.Helper()
	node := admintest.Serve(t, new(admintest.Source))
	fill := []view.Msg{press("a"), enter, enter, text("192.0.2.7"), enter, enter, press("right"), enter, enter, text("INVITE"), enter, text("orig")}
	drive(t, node, append(fill, slices.Repeat([]view.Msg{enter}, 9)...)...)
	return node
}

func TestPictures(t *testing.T) {
	node := withCriterion(t)
	shared := api.NewIFC{Owner: api.IFCOwner{Kind: api.IFCOfSet, Name: "1"}, Methods: "MESSAGE", Server: "as.example.org"}
	if _, err := node.AddIFC(t.Context(), shared); err != nil {
		t.Fatal(err)
	}
	drive(t, node, press("A"), enter, enter, text("1"), enter, enter)
	s := drive(t, node)
	s.Shows("INVITE and (orig-registered or orig-unregistered)", "uses set 1", "does not trust")
	viewtest.Golden(t, "criteria", s.Screen, s.Context)
	s.Screen = viewtest.Detail(s.Screen)
	s.Shows("terminate", "tel:+15550100")
	s = drive(t, node, press("c"), enter, enter, text("INVITE tel:1"), enter, enter, enter)
	s.Shows("● match", "no   MESSAGE (found INVITE)")
	viewtest.Golden(t, "check", s.Screen, s.Context)
}

func TestRemovalAndImportNeedConfirmation(t *testing.T) {
	node := withCriterion(t)
	t.Chdir(t.TempDir())
	drive(t, node, press("d"), enter)
	drive(t, node, press("x"), enter, enter, enter, enter)
	drive(t, node, press("d"), press("right"), enter)
	drive(t, node, press("x"), enter, enter, enter, enter).Shows("already")
	preview := []view.Msg{press("i"), text("profile.xml"), enter, enter, enter, enter}
	drive(t, node, append(preview, enter)...).Shows("would have 1 criterion")
	drive(t, node).Shows("No criteria")
	drive(t, node, append(preview, press("right"), enter)...)
	drive(t, node).Shows("sip:192.0.2.7")
}
