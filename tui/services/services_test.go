package services_test

import (
	"slices"
	"strings"
	"testing"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/people"
	"bellwether/tui/services"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

type (
	text  = viewtest.Type
	press = viewtest.Press
)

const enter, down, right = press("enter"), press("down"), press("right")

// page is a screen that each step opens anew.
type page struct {
	t      *testing.T
	node   *api.Client
	screen view.Screen
}

// drive sends messages until a dialog closes, and follows the screens that open.
func (p page) drive(messages ...view.Msg) *viewtest.Session {
	p.t.Helper()
	s := &viewtest.Session{T: p.t, Context: viewtest.Small(), Screen: p.screen}
	s.Context.Width, s.Context.Height = 120, 37
	for queue := append([]view.Msg{view.Opened{}}, messages...); len(queue) > 0; {
		var asks, more []view.Ask
		s.Screen, asks = viewtest.Fold(p.t, s.Screen, &s.Context, queue[0])
		s.Screen, more = viewtest.Answer(p.t, s.Screen, &s.Context, p.node, asks)
		queue = queue[1:]
		for _, ask := range append(asks, more...) {
			switch ask := ask.(type) {
			case view.Close:
				queue = nil
			case view.Open:
				s.Screen, queue = ask.Screen, append([]view.Msg{view.Opened{}}, queue...)
			}
		}
	}
	return s
}

// submit is drive, and then accepts the remaining fields of a form.
func (p page) submit(messages ...view.Msg) *viewtest.Session {
	p.t.Helper()
	return p.drive(append(messages, slices.Repeat([]view.Msg{enter}, 12)...)...)
}

func detail(s *viewtest.Session) *viewtest.Session {
	s.Screen = viewtest.Detail(s.Screen)
	return s
}

func TestAGroupFromItsFormToItsRemoval(t *testing.T) {
	p := page{t, admintest.Serve(t, new(admintest.Source)), services.NewGroups()}
	p.submit(press("a"), text("60"), enter, enter, text("carol")).Shows("carol does not exist")
	p.submit(press("a"), text("60"), enter, text("Sales"), enter, text("alice, 0171 2345678"), enter, right)
	p.submit(press("a"), text("61"), enter, text("Everybody"), enter, text("60"))
	p.submit(press("a"), text("60"), enter, text("Other"), enter, text("bob")).Shows("group 60 exists")
	p.submit(down, press("e"), enter, text(", bob"))
	s := p.submit(down, press("x"))
	s.Shows("+491712345678 (trunk acme")
	viewtest.Golden(t, "explanation", s.Screen, s.Context)

	p.submit(press("o"), enter, enter, enter, text("bob"))
	p.drive(press("N"), right, enter)
	s = p.drive()
	viewtest.Golden(t, "groups", s.Screen, s.Context)
	detail(s).Shows("night", "alice, +491712345678", "in turn, 20s each")
	p.drive(press("N"), right, enter)
	p.drive(press("d"), enter) // Cancel
	detail(p.drive()).Shows("● open", "Sales")
	p.drive(press("d"), right, enter)
	p.drive().Shows("60 (does not exist), bob")
}

func TestARoomKeepsItsPINUntilThatIsTurnedOff(t *testing.T) {
	p := page{t, admintest.Serve(t, new(admintest.Source)), services.NewGroups()}
	add := []view.Msg{press("A"), text("70"), enter, enter, text("4711")}
	if shown := strings.Join(p.drive(add...).Lines(), "\n"); strings.Contains(shown, "4711") {
		t.Errorf("the PIN is shown:\n%s", shown)
	}
	p.submit(add...)
	p.submit(press("e"), text("Board"))
	detail(p.drive()).Shows("Board", "asks for a PIN", "voicemail worker")
	p.submit(press("e"), enter, enter, right)
	detail(p.drive()).Shows("has no PIN")
}

func TestAllOfAUserIsOnThePage(t *testing.T) {
	src := &admintest.Source{Registered: []api.User{{Identity: "sip:bob@example.org", Identities: []string{"sip:bob@example.org"}, Expires: viewtest.Now}}}
	p := page{t, admintest.Serve(t, src), people.NewUser("sip:bob@example.org", nil)}
	page{t, p.node, services.NewGroups()}.submit(press("a"), text("60"), enter, enter, text("bob"))
	p.submit(press("c"), enter, right, right, right, right, enter, enter, text("unlimited"))
	p.submit(press("n"), text("030 5550122"))
	p.submit(press("o"), enter, enter, enter, text("alice"))

	form := p.drive(press("e"), enter, text("0171 2345678"))
	viewtest.Golden(t, "form", form.Screen, form.Context)
	if _, err := p.node.SetUserServices(t.Context(), api.ServicesChange{User: "bob", DoNotDisturb: new(true), Block: []string{"alice"}}); err != nil {
		t.Fatal(err)
	}
	page{t, p.node, form.Screen}.submit(append(slices.Repeat([]view.Msg{enter}, 7), text("0900*"))...)
	s := p.drive()
	s.Shows("when busy to +491712345678", "do not disturb", "alice, +49900*", "international", "bob, +49305550122", "calls go to alice")
	viewtest.Golden(t, "user", s.Screen, s.Context)

	p.submit(slices.Concat([]view.Msg{press("e")}, slices.Repeat([]view.Msg{enter}, 10), []view.Msg{right, enter, text("Office")})...)
	p.drive().Shows("call waiting is off", "in the group office")
}
