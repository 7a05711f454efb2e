package people

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

// detail makes the detail of the top screen visible, and returns a stage that shows it.
func (st *stage) detail() *stage {
	st.c.Detail = true
	st.do(view.Tick{})
	return &stage{t: st.t, c: st.c, stack: []view.Screen{viewtest.Detail(st.top())}}
}

func TestTheDetailOfAUser(t *testing.T) {
	src := cluster(t)
	src.Registered[0].LastRefusal = &api.Refusal{At: viewtest.Now.Add(-12 * time.Second), Cause: "the password is wrong"}
	st := newStage(t, src, NewUsers(nil))
	d := st.detail()
	d.shows("tel:+49000", "s2 on n2, failed over from s1", "udp 192.0.2.101:5060 198.51.100.7:5060", "expires in 9 min",
		"the password is wrong", "sip:user001@example.org, confirmed for 3 min")
	viewtest.Golden(t, "user-detail", d.top(), st.c)

	slow, _ := viewtest.Fold(t, st.top(), &st.c, key("j")) // its requests are not answered
	d.stack[0] = viewtest.Detail(slow)
	d.shows("user001@example.org", "loading")
	d.hides("user000", "password")

	st.node = api.New(filepath.Join(t.TempDir(), "down"))
	st.c.Now = st.c.Now.Add(12 * time.Second)
	st.detail().shows("12 s old: ", "tel:+49000")
	st.do(key("j"))
	d = st.detail()
	d.shows("user001@example.org", "Not available: ")
	d.hides("user000")
}

func TestTheDetailOfASubscriberSaysWhyItIsNotRegistered(t *testing.T) {
	src := &admintest.Source{}
	if err := src.AddSubscriber(t.Context(), provisioned("carol", "tel:+4930"), false); err != nil {
		t.Fatal(err)
	}
	d := newStage(t, src, NewSubscribers(nil)).detail()
	d.shows("▲ not registered", "tel:+4930", "password (MD5)")
	viewtest.Golden(t, "subscriber-detail", d.top(), d.c)
}

func rows[T any](all ...T) func(context.Context, *api.Client, view.Part) (view.Page[T], error) {
	return func(context.Context, *api.Client, view.Part) (view.Page[T], error) {
		return view.Page[T]{Rows: all}, nil
	}
}

func known(p person) func(context.Context, *api.Client, string, person) (person, error) {
	return func(context.Context, *api.Client, string, person) (person, error) { return p, nil }
}

// BenchmarkKeyWithDetail is what a key costs with as many rows as a window keeps, of however many users.
func BenchmarkKeyWithDetail(b *testing.B) {
	var all []api.Registration
	for i := range 500 {
		all = append(all, api.Registration{Identity: fmt.Sprintf("sip:u%07d@example.org", i), IMPI: fmt.Sprintf("u%07d@example.org", i)})
	}
	users, c := NewUsers(nil), viewtest.Large()
	users.list.Load, c.Detail, c.Height = rows(all...), true, 50
	s, asks := users.Update(&c, view.Opened{})
	s, _ = viewtest.Answer(b, s, &c, nil, asks)
	for i := 0; b.Loop(); i++ {
		s, _ = viewtest.Fold(b, s, &c, key([]string{"down", "up"}[i%2]))
		s.View(&c, c.Width, c.Height)
		s.(view.Detailer).Detail(&c, 80, c.Height)
	}
}
