//go:build !race || soak

package people

import (
	"slices"
	"strings"
	"testing"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

//test:long
func TestNamesOfAnEnemyStayInTheirCells(t *testing.T) {
	src := &admintest.Source{}
	for _, odd := range viewtest.Odd {
		src.Registered = append(src.Registered, api.User{
			Identity: odd, IMPI: odd, Identities: []string{odd}, PCSCF: api.Serving{Home: odd, Serving: odd}, SCSCF: api.Serving{Home: odd},
			Contacts: []api.Contact{{URI: odd, Flow: odd}}, Path: []string{odd}, ServiceRoute: []string{odd},
		})
		src.CallList = append(src.CallList, api.Call{CallID: odd, From: odd, To: odd, State: odd})
	}
	slices.SortFunc(src.Registered, func(a, b api.User) int { return strings.Compare(a.IMPI, b.IMPI) })
	st := newStage(t, src, NewUsers(nil))
	viewtest.Check(t, st.top(), st.c)
	for range src.Registered {
		st.do(key("enter"))
		viewtest.Check(t, st.top(), st.c)
		st.stack = st.stack[:1]
		st.do(key("j"))
	}
}

//test:long
func TestOddNamesStayInsideTheDetail(t *testing.T) {
	odd := strings.Join(viewtest.Odd, " ")
	p := person{
		user: api.User{Identities: viewtest.Odd, PCSCF: api.Serving{Home: odd}, Contacts: []api.Contact{{URI: odd, Flow: odd}},
			Path: viewtest.Odd, LastRefusal: &api.Refusal{Cause: odd}},
		sub:   api.Subscriber{IMPI: odd, Identities: []api.Identity{{URI: odd}}, Algorithms: viewtest.Odd},
		calls: []api.Call{{From: odd, State: odd}},
	}
	users, subs := NewUsers(nil), NewSubscribers(nil)
	users.list.Load = rows(api.Registration{Identity: odd, IMPI: odd})
	subs.list.Load = rows(p.sub)
	users.selection.Load, subs.selection.Load = known(p), known(p)
	for _, s := range []view.Screen{users, subs} {
		d := newStage(t, &admintest.Source{}, s).detail()
		d.shows("● registered")
		viewtest.Check(t, d.top(), d.c)
	}
}
