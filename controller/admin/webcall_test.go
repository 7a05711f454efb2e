package admin_test

import (
	"net/http"
	"testing"

	"github.com/google/go-cmp/cmp"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
)

func TestAgentGroupsArePutListedAndRemoved(t *testing.T) {
	c, ctx := serve(t, &admintest.Source{}), t.Context()
	g := api.NewAgentGroup("sales", "sip:1001@pbx.example.org")
	if err := c.PutAgentGroup(ctx, g, false); err != nil {
		t.Fatal(err)
	}
	g.MaxQueue = 0
	wantCode(t, c.PutAgentGroup(ctx, g, false), api.Conflict)
	if err := c.PutAgentGroup(ctx, g, true); err != nil {
		t.Fatal(err)
	}
	if got, err := c.AgentGroups(ctx); err != nil || !cmp.Equal(got, []api.AgentGroup{g}) {
		t.Errorf("got %+v, %v, want %+v", got, err, g)
	}
	if err := c.RemoveAgentGroup(ctx, "sales"); err != nil {
		t.Fatal(err)
	}
	_, err := c.AgentGroup(ctx, "sales")
	wantCode(t, err, api.NotFound)
}

func TestListsOfWebCallsAreNeverNull(t *testing.T) {
	c := serve(t, &admintest.Source{})
	if s, err := c.WebCalls(t.Context()); err != nil || s.Proxies == nil || s.Calls == nil || s.Agents == nil {
		t.Errorf("got %#v, %v", s, err)
	}
	if groups, err := c.AgentGroups(t.Context()); err != nil || groups == nil {
		t.Errorf("got %#v, %v", groups, err)
	}
}

func TestTheBodyOfAnAgentGroup(t *testing.T) {
	const sales = `{"name":"sales","agents":["sip:a@b"]}`
	for _, tt := range []struct {
		name, query, body string
		want              int
	}{
		{"fields that are left out have their defaults", "", sales, http.StatusOK},
		{"an unknown field is refused", "", `{"name":"sales","agents":["sip:a@b"],"ring":1}`, http.StatusBadRequest},
		{"a second group is refused", "", sales + sales, http.StatusBadRequest},
		{"replace is true or false", "?replace=maybe", sales, http.StatusBadRequest},
	} {
		t.Run(tt.name, func(t *testing.T) {
			socket := open(t, &admintest.Source{})
			if got, e := ask(t, socket, "PUT "+api.PathAgentGroup+tt.query, tt.body); got != tt.want {
				t.Errorf("got %d %+v, want %d", got, e, tt.want)
			}
		})
	}
}
