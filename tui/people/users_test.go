package people

import (
	"path/filepath"
	"testing"
	"time"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

func key(name string) view.Msg { return viewtest.Press(name) }

func TestUsersAreListedAndOneIsOpened(t *testing.T) {
	var asked api.TraceQuery
	st := newStage(t, cluster(t), NewUsers(func(q api.TraceQuery) view.Ask { asked = q; return view.Go{Page: "calls"} }))
	viewtest.Golden(t, "users", st.top(), st.c)
	st.do(key("enter"))
	viewtest.Golden(t, "user", st.top(), st.c)
	st.do(key("G"), key("enter"))
	if asked.CallID != "5be07d31c9f248" {
		t.Errorf("%+v was opened", asked)
	}
	if st.do(key("t")); asked.User != "sip:user000@example.org" {
		t.Errorf("%+v was opened", asked)
	}
}

//test:long
func TestWhyNobodyIsRegistered(t *testing.T) {
	src := &admintest.Source{}
	if err := src.AddSubscriber(t.Context(), provisioned("carol", "tel:+4930"), false); err != nil {
		t.Fatal(err)
	}
	st := newStage(t, src, NewUsers(nil))
	st.shows("No users are registered.")
	st.do(key("/"), viewtest.Type("carol@example.org"), key("enter"))
	st.do(key("enter"))
	st.shows("▲ not registered", "▲ not registered", "tel:+4930", "password (MD5)")
}

func TestAUserStaysOnTheScreenWhileTheNodeIsAway(t *testing.T) {
	st := newStage(t, cluster(t), NewUsers(nil))
	st.do(key("enter"))
	st.node = api.New(filepath.Join(t.TempDir(), "nobody"))
	st.c.Now = st.c.Now.Add(12 * time.Second)
	st.do(view.Tick{})
	st.shows("Stale", "12 s old: no node is running here", "s2 on n2, failed over from s1 on n1")
}

func TestUsersAreFoundByAPartOfAnIdentity(t *testing.T) {
	st := newStage(t, cluster(t), NewUsers(nil))
	st.do(key("/"), viewtest.Type("ER29"), key("enter"))
	st.shows("sip:user290@example.org", "sip:user299@example.org", "10 in all")
	st.hides("user000")
	st.do(key("/"), key("esc"), key("W"))
	for range 3 { // p1, s1, p2, s2
		st.do(key("j"))
	}
	st.do(key("enter"))
	st.shows("sip:user000@example.org", "1 in all")
}

func TestUsersAreSortedByEachColumn(t *testing.T) {
	src := cluster(t)
	for i := range src.Registered {
		src.Registered[i].SCSCF = api.Serving{Home: []string{"s1", "s2", "s3"}[i%3], Serving: "s1"}
	}
	st := newStage(t, src, NewUsers(nil))
	st.do(key("j"), key("s"))
	st.shows("S-CSCF▲", "▶ sip:user000@example.org")
	st.hides("user001")
	st.do(key("S"))
	st.shows("S-CSCF▼", "▶ sip:user299@example.org", "user296")
	if got, want := st.top().(view.Twin).Command(), "bellwether user list --sort -s-cscf"; got != want {
		t.Errorf("the same is shown by %s, want %s", got, want)
	}
	st.do(key("G"))
	st.shows("▶ sip:user000@example.org")
	for range 2 { // whatever was sorted by before
		st.do(key("k"), key("s"), key("s"))
		st.shows("IDENTITY▲", "▶ sip:user000@example.org", "user001")
	}
	st.do(key("/"), viewtest.Type("ER29"), key("enter"), key("S"))
	st.shows("IDENTITY▼", "▶ sip:user299@example.org", "10 in all")
}

func TestTheEndOfTheListStaysWhenItIsAskedForAgain(t *testing.T) {
	st := newStage(t, cluster(t), NewUsers(nil))
	st.do(key("G"))
	before := st.text()
	st.shows("▶ sip:user299@example.org")
	st.c.Now = st.c.Now.Add(10 * time.Second)
	st.do(view.Tick{})
	if after := st.text(); after != before {
		t.Errorf("it is\n%s\nand was\n%s", after, before)
	}
	for range 299 {
		st.do(key("k"))
	}
	st.shows("▶ sip:user000@example.org")
}
