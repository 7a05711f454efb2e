package ring

import (
	"errors"
	"math"
	"slices"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

type (
	press = viewtest.Press
	text  = viewtest.Type
)

type session struct {
	*viewtest.Session
	ring *viewtest.Ring
}

func open(t *testing.T, r *viewtest.Ring) session {
	c := viewtest.Small()
	c.Ring = r
	return session{viewtest.Open(t, New(), c), r}
}

func (s session) changed(want ...string) {
	s.Helper()
	if !slices.Equal(s.ring.Changes, want) {
		s.Errorf("the ring was asked %q, want %q", s.ring.Changes, want)
	}
}

func TestPictures(t *testing.T) {
	s := open(t, viewtest.NewRing(5, 1))
	s.ring.PNs[3].Up, s.ring.PNs[0].CallRecords = false, 12
	viewtest.Golden(t, "ring", s.Do(view.Tick{}).Screen, s.Context)
	s.Context.Plain = true
	viewtest.Golden(t, "lookup", s.Do(press("f"), text("1001"), press("enter")).Screen, s.Context)
	viewtest.Golden(t, "fingers", s.Do(press("enter"), press("down")).Screen, s.Context)
}

func TestThePanelsFillTheWindow(t *testing.T) {
	for _, supers := range []int{1, 2, 7, 50} {
		s := open(t, viewtest.NewRing(supers, 0))
		for _, key := range []string{"end", "enter"} {
			s.Do(press(key))
			for _, at := range [][2]int{{80, 21}, {80, 57}, {132, 40}, {240, 21}, {240, 57}} {
				s.Context.Width, s.Context.Height = at[0], at[1]
				lines := s.Lines()
				ragged := slices.ContainsFunc(lines, func(l string) bool { return draw.Width(l) != at[0] })
				if all := draw.ASCII(strings.Join(lines, "\n")); len(lines) != at[1] || ragged || !strings.Contains(all, "> ") {
					t.Errorf("%d PNs at %v:\n%s", supers, at, all)
				}
			}
		}
	}
}

func TestTheBandIsReadableInASCII(t *testing.T) {
	quarters := api.Ring{PNs: []api.PN{
		{Address: "a", Up: true, Positions: []float64{0.25}},
		{Address: "b", Up: true, Positions: []float64{0}},
	}}
	lines := newCircle(newModel(quarters), "", true, 40, 20).Lines()
	for y, want := range map[int]string{4: "B A", 15: "B B"} {
		got := ""
		for side := range strings.FieldsSeq(draw.Plain(lines[y])) {
			got += " " + side[:1]
		}
		if got != " "+want {
			t.Errorf("line %d crosses%s, want %s", y, got, want)
		}
	}
	s := open(t, viewtest.NewRing(5, 1))
	s.Context.Plain = true
	if all := draw.ASCII(strings.Join(s.Do(Request{Lookup, "1001"}).Lines(), "\n")); strings.Contains(all, "?") {
		t.Errorf("a glyph has no stand-in:\n%s", all)
	}
}

func TestSectorsAddUpToTheShares(t *testing.T) {
	r, _ := viewtest.NewRing(5, 0).Ring(t.Context())
	owned := arcsOf(r.PNs).sectors(37)
	for _, p := range r.PNs {
		sum := 0.0
		for _, part := range owned[p.Address] {
			sum += part / 37
		}
		if math.Abs(sum-p.Share) > 1e-9 {
			t.Errorf("%s owns %v of the sectors and %v of the circle", p.Address, sum, p.Share)
		}
	}
}

func TestChangesAreListedAndAnErrorKeepsThePicture(t *testing.T) {
	s := open(t, viewtest.NewRing(3, 2))
	s.Shows("● healthy")
	pns := s.ring.PNs
	pns[1].Up, pns[3].Tier, pns[3].AttachedTo = false, api.SuperNode, ""
	s.ring.PNs = slices.Delete(pns, 2, 3)
	s.Do(view.Tick{}).Shows("▲ degraded", "down 192.0.2.2:7500", "left 192.0.2.3:7500", "promoted 192.0.2.4:7500", "detached", "D 192.0.2.4:7500")
	s.ring.Err = errors.New("the PN does not run")
	s.Do(view.Tick{}).Shows("the PN does not run", "✗ no answer", "PNs: 3 of 4 up")
	if s.Do(Request{Action: Leave}, view.Tick{}); s.Said != "leave: the PN does not run" {
		t.Errorf("a leave says %q", s.Said)
	}
}

func TestALookupSaysWhyNoPhoneIsFound(t *testing.T) {
	s := open(t, viewtest.NewRing(5, 0))
	s.Do(Request{Lookup, "1002"}).Shows("The user is not a subscriber.")
	s.Do(press("f"), text("a b"), press("enter")).Shows("this is no user")
	s.Do(press("esc")).Shows("Stores")
}

func TestALeaveNeedsTheAddress(t *testing.T) {
	s := open(t, viewtest.NewRing(5, 0))
	s.Do(press("down"), press("L"))
	s.Shows("192.0.2.2:7500 hands over", "Afterwards: 4 super nodes, 3 copies")
	s.Do(press("enter"), press("enter"))
	s.changed()
	s.Do(text(viewtest.PN(2)), press("enter"), press("enter"))
	s.changed("leave 192.0.2.2:7500 force=false")
}

func TestAPlanThatNoLongerHoldsIsShownAnew(t *testing.T) {
	s := open(t, viewtest.NewRing(2, 0))
	s.Do(press("L"))
	s.ring.PNs[1].Up = false
	s.Do(text(viewtest.PN(1)), press("enter"), press("enter"))
	s.changed()
	s.Shows("nothing was done", "would lose 1000 users", "[ Leave by force ]")
	s.Do(press("enter"), press("enter"))
	s.changed("leave 192.0.2.1:7500 force=true")
}

func TestAPromotionBeginsAtCancel(t *testing.T) {
	s := open(t, viewtest.NewRing(2, 1))
	s.Do(Request{Promote, viewtest.PN(3)}, view.Tick{})
	s.Do(press("enter"))
	s.changed()
	s.Do(press("right"), press("enter"))
	s.changed("promote 192.0.2.3:7500")
}

func TestOddNamesStayText(t *testing.T) {
	r := viewtest.NewRing(len(viewtest.Odd), 0)
	for i, name := range viewtest.Odd {
		r.PNs[i].Address = name
	}
	s := open(t, r)
	s.Do(Request{Lookup, viewtest.Odd[0]})
	viewtest.Check(t, s.Screen, s.Context)
	viewtest.Check(t, s.Do(press("L")).Screen, s.Context)
	empty := open(t, new(viewtest.Ring))
	viewtest.Check(t, empty.Screen, empty.Context)
}

func TestAClusterWithoutARingSaysHowToGetOne(t *testing.T) {
	c := viewtest.Small()
	s, _ := viewtest.Fold(t, New(), &c, view.Answer{Name: "read", Err: api.Errorf(api.NotFound, "the cluster has no pn worker")})
	got := strings.Join(viewtest.Lines(s, c, viewtest.Sizes[0]), "\n")
	if !strings.Contains(got, "─ Ring ─") || !strings.Contains(got, "add a pn worker") || len(s.Keys(&c)) > 0 {
		t.Errorf("it has %d keys and shows\n%s", len(s.Keys(&c)), got)
	}
}

func TestAPNIsShownAndChangedByItsName(t *testing.T) {
	firm := viewtest.NewRing(3, 0).Named("berlin", "hamburg")
	firm.PNs[0].AreaCode, firm.PNs[1].Site = "30", "north"
	s := open(t, firm)
	shows := func(want ...string) {
		t.Helper()
		for _, text := range want {
			if all := draw.Plain(strings.Join(s.Lines(), "\n")); !strings.Contains(all, text) {
				t.Errorf("the screen lacks %q:\n%s", text, all)
			}
		}
	}
	shows("A berlin, 192.0.2.1:7500", "B hamburg", "C 192.0.2.3:7500", "Site    area code 30")
	r, _ := s.ring.Ring(t.Context())
	plan, err := PlanLeave(r, "hamburg")
	if text := plan.String(); err != nil || plan.PN != viewtest.PN(2) || !strings.HasPrefix(text, "hamburg hands over") || !strings.Contains(text, "to berlin") {
		t.Errorf("the plan for %s is %s, %v", plan.PN, text, err)
	}
	spec := settingsForm(s.ring, r.PNs[1])
	if _, err := spec.Send(t.Context(), nil, map[string]string{"name": "hamburg", "site": "", "area": " 040"}); err != nil {
		t.Error(err)
	}
	s.changed(`set 192.0.2.2:7500 {"site":"","area_code":"040"}`)
}
