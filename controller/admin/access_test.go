package admin_test

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"bellwether/controller/admin"
	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
)

// planRole is the least role that may run each plan.
var planRole = map[string]api.Role{
	api.WorkerFailover: api.Operator, api.WorkerGiveback: api.Operator, api.WorkerDrain: api.Operator,
	api.WorkerResume: api.Operator, api.WorkerPause: api.Operator, api.NodeDrain: api.Operator,
	api.NodeResume: api.Operator, api.ControllerTransfer: api.Operator, api.NodeFailover: api.Operator, api.NodeGiveback: api.Operator,
	api.WorkerAdd: api.Administrator, api.WorkerRemove: api.Administrator, api.WorkerServeAlone: api.Administrator,
	api.NodeReplace: api.Administrator, api.NodeRemove: api.Administrator, api.ControllerRemove: api.Administrator, api.ClusterTakeover: api.Administrator,
	api.Recover:      api.Administrator,
	"worker upgrade": api.Administrator, // what nobody knows is nothing for operators
}

// changes counts what a source is asked to change.
type changes struct {
	*admintest.Source
	ran []string
}

func (c *changes) RunPlan(_ context.Context, r api.PlanRun, _ func(api.PlanProgress)) (api.PlanResult, error) {
	c.ran = append(c.ran, r.Request.Kind)
	return api.PlanResult{}, nil
}

// ask sends a request as somebody with a role, over a socket of the node.
func ask(t *testing.T, socket string, call, body string, headers ...string) (status int, refusal api.Error) {
	t.Helper()
	method, target, _ := strings.Cut(call, " ")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, "http://node"+target, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Add(headers[i], headers[i+1])
	}
	c := http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", socket) }}
	resp, err := c.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		if err := json.NewDecoder(resp.Body).Decode(&refusal); err != nil {
			t.Errorf("%s: %v", call, err)
		}
	}
	return resp.StatusCode, refusal
}

func open(t *testing.T, src admin.Source) (socket string) {
	t.Helper()
	socket = filepath.Join(t.TempDir(), "admin.sock")
	l, err := admin.Listen(socket)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- admin.Serve(ctx, l, admin.Handler(src), slog.New(slog.DiscardHandler)) }()
	t.Cleanup(func() {
		stop()
		if err := <-done; err != nil {
			t.Errorf("Serve = %v", err)
		}
	})
	return socket
}

func TestEachCallTakesItsRole(t *testing.T) {
	var stated []string
	socket := open(t, &changes{Source: cluster()})
	for _, tt := range admintest.Calls {
		path, _, _ := strings.Cut(tt.Call, "?")
		stated = append(stated, path)
		for _, role := range api.Roles {
			status, e := ask(t, socket, tt.Call, tt.Body, api.HeaderWho, "alice", api.HeaderRole, string(role))
			if e.Code == api.Unsupported {
				continue // nobody gets what is not served
			}
			if role.Includes(tt.Role) {
				if status == http.StatusForbidden || e.Code == api.Forbidden {
					t.Errorf("%s: %s is refused: %d %+v", tt.Call, role, status, e)
				}
				continue
			}
			if status != http.StatusForbidden || e.Code != api.Forbidden || !strings.Contains(e.Message, string(tt.Role)) || !strings.Contains(e.Message, string(role)) {
				t.Errorf("%s: %s gets %d %+v, want 403 that names both roles", tt.Call, role, status, e)
			}
		}
	}
	if slices.Sort(stated); !slices.Equal(stated, admin.Stated()) {
		t.Errorf("this table has\n%v, the API\n%v", stated, admin.Stated())
	}
}

func TestEachPlanTakesItsRole(t *testing.T) {
	src := &changes{Source: cluster()}
	socket := open(t, src)
	for _, kind := range api.PlanKinds {
		if _, ok := planRole[kind]; !ok {
			t.Errorf("this table has no role for %q", kind)
		}
	}
	for kind, need := range planRole {
		for _, role := range api.Roles {
			src.ran = nil
			status, _ := ask(t, socket, "POST /v1/plan/run", `{"request":{"kind":"`+kind+`","target":"x"}}`, api.HeaderRole, string(role))
			if may := role.Includes(need); may != (status == http.StatusOK) || may != (len(src.ran) == 1) || !may && status != http.StatusForbidden {
				t.Errorf("%s runs %q: %d, and %v ran", role, kind, status, src.ran)
			}
		}
	}
}

func TestHeadersTakeRightsAndGiveNone(t *testing.T) {
	viewer := admin.WithCaller(context.Background(), "vera", api.Viewer)
	for _, tt := range []struct {
		name    string
		ctx     context.Context
		headers []string
		want    string // who and role, or a code
	}{
		{"nobody said who it is", context.Background(), nil, "forbidden"},
		{"nobody said who it is, and it wants rights", context.Background(), []string{api.HeaderRole, "administrator"}, "forbidden"},
		{"a viewer", viewer, nil, "vera viewer"},
		{"a viewer who wants more", viewer, []string{api.HeaderRole, "administrator"}, "vera viewer"},
		{"a viewer who names somebody", viewer, []string{api.HeaderWho, "root"}, "vera for root viewer"},
		{"a role that does not exist", viewer, []string{api.HeaderRole, "root"}, "invalid"},
		{"an empty role", viewer, []string{api.HeaderRole, ""}, "invalid"},
		{"two roles", viewer, []string{api.HeaderRole, "viewer", api.HeaderRole, "operator"}, "invalid"},
		{"a name that is no text", viewer, []string{api.HeaderWho, "a\x1b[2J"}, "invalid"},
		{"a name that is too long", viewer, []string{api.HeaderWho, strings.Repeat("a", 65)}, "invalid"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w, r := httptest.NewRecorder(), httptest.NewRequest("GET", api.PathAccess, nil).WithContext(tt.ctx)
			for i := 0; i < len(tt.headers); i += 2 {
				r.Header.Add(tt.headers[i], tt.headers[i+1])
			}
			admin.Handler(cluster()).ServeHTTP(w, r)
			body, _ := io.ReadAll(w.Body)
			var is api.Access
			var e api.Error
			if json.Unmarshal(body, &is) != nil || json.Unmarshal(body, &e) != nil {
				t.Fatalf("answer %s", body)
			}
			got := string(e.Code)
			if w.Code == http.StatusOK {
				got = is.Who + " " + string(is.Role)
			}
			if got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestAClientSpeaksForSomebody(t *testing.T) {
	c := serve(t, cluster())
	me, err := c.Access(t.Context())
	if err != nil || me.Who == "" || me.Role != api.Administrator {
		t.Errorf("the user of the socket is %+v, %v, want an administrator", me, err)
	}
	vera, err := c.As("vera", api.Viewer).Access(t.Context())
	if want := (api.Access{Who: "vera", Role: api.Viewer}); err != nil || vera != want {
		t.Errorf("a client for vera is %+v, %v, want %+v", vera, err, want)
	}
	_, err = c.As("vera", api.Viewer).Reload(t.Context())
	wantCode(t, err, api.Forbidden)
	_, err = c.As("vera", "").Status(t.Context()) // a role that somebody forgot gives nothing
	wantCode(t, err, api.Invalid)
	if _, err = c.Reload(t.Context()); err != nil {
		t.Errorf("the first client lost its rights: %v", err)
	}
}

// TestAnotherKindOfConnectionMayDoNothing: until something says who is at its end.
func TestAnotherKindOfConnectionMayDoNothing(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- admin.Serve(ctx, l, admin.Handler(cluster()), slog.New(slog.DiscardHandler)) }()
	resp, err := http.Get("http://" + l.Addr().String() + api.PathStatus)
	if err != nil || resp.StatusCode != http.StatusForbidden {
		t.Errorf("got %v, %v, want 403", resp, err)
	} else {
		resp.Body.Close()
	}
	http.DefaultClient.CloseIdleConnections()
	stop()
	if err := <-done; err != nil {
		t.Error(err)
	}
}
