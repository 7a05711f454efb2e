package frontproc

import (
	"context"
	"crypto/tls"
	"net"
	"sync"
	"time"

	"bellwether/appliance/trust/access"
	"bellwether/controller/admin"
	"bellwether/controller/api"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/mesh"
	"bellwether/controller/state"
)

const (
	maxVisits   = 128 // connections of people from other machines
	maxVisitsOf = 16  // of one of them, and of all who have no access
	lookAgain   = 500 * time.Millisecond
)

// grantOf is what a certificate allows now by the state that this node has.
func grantOf(st *state.State, name, certificate string) api.Role {
	g, ok := access.GrantOf(st, name)
	if !ok || g.Suspended || g.Certificate != certificate || !time.Now().Before(g.Until) {
		return ""
	}
	return g.Role
}

// visits are the connections of people from other machines. What somebody may do
// is asked of the cluster state when a connection begins; when that changes, it ends.
type visits struct {
	net.Listener
	state func() *state.State

	mu   sync.Mutex
	open map[*visit]struct{}
	of   map[string]int // open, by certificate; of those without access: by ""
}

func newVisits(l net.Listener, st func() *state.State) *visits {
	return &visits{Listener: l, state: st, open: map[*visit]struct{}{}, of: map[string]int{}}
}

// visit is an admin.Known connection.
type visit struct {
	net.Conn
	all               *visits
	name, certificate string
	role              api.Role
}

func (v *visit) Caller() (string, api.Role) { return v.name, v.role }

// room is whose room it takes. Who has no access, or no longer, takes none of those
// who have, not even of somebody of the same name with a newer certificate.
func (v *visit) room() string {
	if v.role == "" {
		return ""
	}
	return v.certificate
}

// cut is Close at once: TLS says goodbye first, and waits for who does not read.
func (v *visit) cut() {
	if c, ok := v.Conn.(*tls.Conn); ok {
		_ = c.NetConn().Close()
	}
	_ = v.Close()
}

func (v *visit) Close() error {
	v.all.mu.Lock()
	if _, ok := v.all.open[v]; ok {
		delete(v.all.open, v)
		if v.all.of[v.room()]--; v.all.of[v.room()] == 0 {
			delete(v.all.of, v.room())
		}
	}
	v.all.mu.Unlock()
	return v.Conn.Close()
}

// Accept closes what is over the limits.
func (a *visits) Accept() (net.Conn, error) {
	for {
		c, err := a.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if v := a.enter(c); v != nil {
			return v, nil
		}
		_ = c.Close()
	}
}

func (a *visits) enter(c net.Conn) *visit {
	name, cert := mesh.Person(c)
	if cert == nil {
		return nil
	}
	v := &visit{Conn: c, all: a, name: name, certificate: access.Fingerprint(cert)}
	v.role = grantOf(a.state(), v.name, v.certificate)
	a.mu.Lock()
	defer a.mu.Unlock()
	if v.role != "" && len(a.open)-a.of[""] >= maxVisits || a.of[v.room()] >= maxVisitsOf {
		return nil
	}
	a.open[v] = struct{}{}
	a.of[v.room()]++
	return v
}

// watch ends the connections of those whose access has changed, until ctx ends.
func (a *visits) watch(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-cadence.After(lookAgain):
		}
		st := a.state()
		var over []*visit
		a.mu.Lock()
		for v := range a.open {
			if grantOf(st, v.name, v.certificate) != v.role {
				over = append(over, v)
			}
		}
		a.mu.Unlock()
		for _, v := range over {
			v.cut()
		}
	}
}

func (s source) Access(ctx context.Context) (api.Access, error) {
	return api.Access{Who: s.Caller(ctx), Role: admin.Role(ctx)}, nil
}

func (s source) Grants(context.Context) ([]api.Grant, error) {
	return access.Grants(s.p.ctl.State()), nil
}

func (s source) Grant(ctx context.Context, g api.Grant) error {
	if err := s.Propose(context.WithoutCancel(ctx), access.Put(g)); err != nil {
		return err
	}
	s.Record(ctx, "access grant", g.Name, string(g.Role)+" until "+g.Until.UTC().Format(time.DateTime))
	return nil
}

func (s source) Revoke(ctx context.Context, name string) error {
	if _, ok := access.GrantOf(s.p.ctl.State(), name); !ok {
		return api.Errorf(api.NotFound, "%.70q has no access", name).Advise("list the grants with 'bellwether access list'")
	}
	if err := s.Propose(context.WithoutCancel(ctx), access.Revoke(name)); err != nil {
		return err
	}
	s.Record(ctx, "access revoke", name, "")
	return nil
}
