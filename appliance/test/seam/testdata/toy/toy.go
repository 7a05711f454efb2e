// Package toy is the smallest kind of worker with sockets of its own: a replicated
// map over HTTP. It has records, no users and no SIP entry, and it reports each
// record as a call.
//
// Each node with a toy worker serves GET, PUT and DELETE of /WORKER/KEY on port
// 7900, where WORKER names a group by its home worker. Each front redirects the
// same paths from port 7901 to the node that serves the group.
package toy

import (
	"context"
	"io"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"bellwether/cscf/role"
	"bellwether/cscf/transaction"
	"bellwether/ha"
)

// The ports of the kind.
const (
	WorkerPort = 7900
	FrontPort  = 7901
)

// Kind returns the toy kind of the node with that address.
func Kind(addr netip.Addr) role.Kind {
	var groups sync.Map // the newest *group by home worker; a stopped one is fenced by its Env
	return role.Kind{
		Name: "toy",
		Start: func(env role.Env) (role.Role, error) {
			g := &group{env: env, values: map[string]string{}}
			env.Store.Range(env.Group.ID, func(r ha.Record) bool {
				g.values[r.Key] = string(r.Value)
				return true
			})
			groups.Store(env.Group.Home, g)
			return g, nil
		},
		Serve: func(ctx context.Context, _ role.Process) error {
			return listen(ctx, netip.AddrPortFrom(addr, WorkerPort), func(w http.ResponseWriter, r *http.Request) {
				if g, ok := groups.Load(r.PathValue("worker")); ok {
					g.(*group).serve(w, r)
				} else {
					http.Error(w, role.ErrNotServing.Error(), http.StatusServiceUnavailable)
				}
			})
		},
		Front: func(ctx context.Context, c role.Cluster) error {
			return listen(ctx, netip.AddrPortFrom(addr, FrontPort), func(w http.ResponseWriter, r *http.Request) {
				redirect(c, w, r)
			})
		},
	}
}

func listen(ctx context.Context, addr netip.AddrPort, h http.HandlerFunc) error {
	mux := http.NewServeMux()
	mux.Handle("/{worker}/{key}", h)
	s := &http.Server{Addr: addr.String(), Handler: mux}
	defer context.AfterFunc(ctx, func() { _ = s.Close() })()
	return s.ListenAndServe()
}

func redirect(c role.Cluster, w http.ResponseWriter, r *http.Request) {
	st := c.State()
	home, _ := st.Worker(r.PathValue("worker"))
	g, _ := st.Group(home.Group)
	server, _ := st.Worker(g.Serving)
	node, _ := st.Node(server.Node)
	addr, err := netip.ParseAddrPort(node.ClusterAddr)
	if _, connected := c.Load(g.ID); err != nil || !connected {
		http.Error(w, "the group is not served", http.StatusServiceUnavailable)
		return
	}
	to := netip.AddrPortFrom(addr.Addr(), WorkerPort)
	http.Redirect(w, r, "http://"+to.String()+r.URL.Path, http.StatusTemporaryRedirect)
}

// group is the role of one group. It is no transaction.User.
type group struct {
	env role.Env

	mu     sync.Mutex
	values map[string]string
}

func (g *group) serve(w http.ResponseWriter, r *http.Request) {
	key := r.PathValue("key")
	if r.Method == http.MethodGet {
		g.get(w, key)
		return
	}
	value, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 1<<10))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	done := make(chan error, 1)
	finish := func(err error) { done <- err }
	remove := r.Method == http.MethodDelete
	g.env.Do(key, func(_ *transaction.Layer, err error) {
		g.mu.Lock()
		defer g.mu.Unlock()
		switch {
		case err != nil:
			finish(err)
		case remove:
			delete(g.values, key)
			g.env.Store.Delete(g.env.Group.ID, key, finish)
		default:
			g.values[key] = string(value)
			g.env.Store.Put(g.env.Group.ID, key, value, time.Now().Add(time.Hour), finish)
		}
	})
	select {
	case err := <-done:
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	case <-r.Context().Done():
	}
}

func (g *group) get(w http.ResponseWriter, key string) {
	g.mu.Lock()
	value, ok := g.values[key]
	g.mu.Unlock()
	switch {
	case !g.env.Serving():
		http.Error(w, role.ErrNotServing.Error(), http.StatusServiceUnavailable)
	case !ok:
		http.Error(w, "no such key", http.StatusNotFound)
	default:
		_, _ = io.WriteString(w, value)
	}
}

func (g *group) Calls() (calls []role.Call) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for key := range g.values {
		calls = append(calls, role.Call{CallID: key, Role: "orig", State: "confirmed"})
	}
	return calls
}

func (g *group) Stats() role.Stats {
	n := len(g.Calls())
	return role.Stats{Calls: n, Begun: n}
}

func (g *group) Stop() {}
