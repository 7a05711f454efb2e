package frontproc

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/appliance/trust/access"
	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/joining"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/link/rpc"
	"bellwether/controller/mesh"
	"bellwether/controller/state"
	"bellwether/packaging/soak"
)

// pass makes an access file, and has the cluster know it if granted.
func (n *node) pass(ca *pki.CA, name string, role api.Role, validity time.Duration, granted bool) (file string) {
	n.t.Helper()
	g, text, err := access.Issue(ca, name, role, validity, []string{n.cfg.Cluster.Address.String()})
	if err != nil {
		n.t.Fatal(err)
	}
	if granted {
		if err := n.admin.Grant(n.t.Context(), g); err != nil {
			n.t.Fatal(err)
		}
	}
	file = filepath.Join(n.t.TempDir(), name+".pem")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		n.t.Fatal(err)
	}
	return file
}

// client is one of somebody who holds an access file.
func client(t *testing.T, file string, at ...string) *api.Client {
	t.Helper()
	p, err := access.Load(file)
	if err != nil {
		t.Fatal(err)
	}
	c, err := p.Client(at...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// visitor is somebody who holds an access file and speaks any protocol.
func visitor(t *testing.T, ca *pki.CA, file string) *mesh.Visitor {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	v := &mesh.Visitor{ClusterID: ca.ID, CA: x509.NewCertPool()}
	v.CA.AppendCertsFromPEM(ca.CertPEM())
	if v.Certificate, err = tls.X509KeyPair(text, text); err != nil {
		t.Fatal(err)
	}
	return v
}

func hasCode(err error, code api.Code) bool {
	var e *api.Error
	return errors.As(err, &e) && e.Code == code
}

// TestACertificateGivesItsRole: at every call, whatever its holder says of itself.
//
//test:long
func TestACertificateGivesItsRole(t *testing.T) {
	n := start(t, Options{})
	addr := n.cfg.Cluster.Address.String()
	for _, role := range api.Roles {
		name := "one-" + string(role)
		v := visitor(t, n.ca, n.pass(n.ca, name, role, time.Hour, true))
		for _, call := range admintest.Calls {
			method, target, _ := strings.Cut(call.Call, " ")
			ctx, cancel := context.WithCancel(t.Context())
			r, err := http.NewRequestWithContext(ctx, method, "http://node"+target, strings.NewReader(call.Body))
			if err != nil {
				t.Fatal(err)
			}
			r.Header.Set(api.HeaderRole, string(api.Administrator))
			over := http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				return v.Dial(ctx, addr, access.Protocol)
			}}
			resp, err := over.RoundTrip(r)
			if err != nil {
				t.Fatalf("%s as %s: %v", call.Call, role, err)
			}
			var e api.Error
			if resp.StatusCode != http.StatusOK {
				_ = json.NewDecoder(resp.Body).Decode(&e)
			}
			if refused := resp.StatusCode == http.StatusForbidden; refused == role.Includes(call.Role) && e.Code != api.Unsupported {
				t.Errorf("%s as %s: %s %+v, it takes %s", call.Call, role, resp.Status, e, call.Role)
			}
			cancel()
			resp.Body.Close()
		}
	}
}

func TestTheAuditLogNamesWhoCameFromOutside(t *testing.T) {
	n := start(t, Options{})
	c := client(t, n.pass(n.ca, "anna", api.Administrator, time.Hour, true))
	if is, err := c.Access(t.Context()); err != nil || is != (api.Access{Who: "anna@n1", Role: api.Administrator}) {
		t.Errorf("access %+v, %v", is, err)
	}
	if _, err := c.Set(t.Context(), "ha.giveback", "manual"); err != nil {
		t.Fatal(err)
	}
	log, err := n.admin.Audit(t.Context(), time.Time{})
	if err != nil || len(log.Entries) < 2 {
		t.Fatalf("audit %+v, %v", log, err)
	}
	granted, set := log.Entries[len(log.Entries)-2], log.Entries[len(log.Entries)-1]
	if granted.What != "access grant" || granted.Target != "anna" || set.What != "settings set" || set.Who != "anna@n1" {
		t.Errorf("the log says %+v and %+v", granted, set)
	}
	all, err := c.Settings(t.Context())
	for _, s := range all {
		if strings.HasPrefix(s.Name, "access.") {
			t.Errorf("%s is among the settings", s.Name)
		}
	}
	if err != nil {
		t.Error(err)
	}
}

// TestPeopleAndNodesAreKeptApart: with the certificate of one nobody is the other.
func TestPeopleAndNodesAreKeptApart(t *testing.T) {
	n := start(t, Options{})
	addr := n.cfg.Cluster.Address.String()
	v := visitor(t, n.ca, n.pass(n.ca, "n2", api.Administrator, time.Hour, true)) // also by a node's name
	for _, alpn := range []string{consensus.RaftProtocol, consensus.APIProtocol, rpc.ALPN, "bw-relay/1", "bw-path/1", joining.Protocol} {
		if c, err := v.Dial(t.Context(), addr, alpn); err == nil {
			c.Close()
			t.Errorf("a person speaks %s", alpn)
		}
	}
	stolen := n.remote("n2", 2)
	c, err := stolen.Dial(t.Context(), addr, "n1", rpc.ALPN)
	if err != nil {
		t.Fatalf("the node's certificate is good for nodes: %v", err)
	}
	c.Close()
	if c, err := stolen.Dial(t.Context(), addr, "n1", access.Protocol); !errors.Is(err, mesh.ErrRefused) {
		if err == nil {
			c.Close()
		}
		t.Errorf("a node speaks as an operator: %v", err)
	}
	// Nor in the file of a person.
	dir := identity.Dir(n.cfg.Node.DataDir)
	var text []byte
	for _, name := range []string{pki.NodeFile, pki.NodeKeyFile, pki.CAFile} {
		b, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		text = append(text, b...)
	}
	file := filepath.Join(t.TempDir(), "stolen.pem")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := access.Load(file); err == nil || !strings.Contains(err.Error(), "not a person's") {
		t.Errorf("load a node's certificate: %v", err)
	}
}

func TestWhyThereIsNoAccess(t *testing.T) {
	n := start(t, Options{})
	good := n.pass(n.ca, "anna", api.Viewer, time.Hour, true)
	otherCA, err := pki.CreateCA("c2", "other")
	if err != nil {
		t.Fatal(err)
	}
	alike, err := pki.CreateCA("c1", "test")
	if err != nil {
		t.Fatal(err)
	}
	closed := net.JoinHostPort(n.host(1).String(), "7499")
	elsewhere := n.pass(otherCA, "anna", api.Viewer, time.Hour, false)
	for _, tt := range []struct {
		name, file, at string
		code           api.Code
		want           []string
	}{
		{"never granted", n.pass(n.ca, "eve", api.Administrator, time.Hour, false), "", api.Forbidden, []string{"you have no access to this cluster, or it has expired or been revoked; ask an administrator"}},
		{"expired", n.pass(n.ca, "old", api.Viewer, time.Nanosecond, false), "", api.Invalid, []string{"the access of old expired on ", "ask an administrator for a new file: bellwether access grant old"}},
		{"another cluster", elsewhere, "", api.Unreachable, []string{"is not a node of cluster other (c2)", "name a node of that cluster with --cluster"}},
		{"an authority that only calls itself alike", n.pass(alike, "anna", api.Viewer, time.Hour, false), "", api.Unreachable, []string{"is not a node of cluster test (c1)"}},
		{"a closed port", good, closed, api.Unreachable, []string{"no controller of cluster test answers (" + closed + ": the port is closed); check that"}},
		{"a port of something else", good, net.JoinHostPort(n.host(1).String(), "9090"), api.Unreachable, []string{"no controller of cluster test answers"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var at []string
			if tt.at != "" {
				at = append(at, tt.at)
			}
			_, err := client(t, tt.file, at...).Status(t.Context())
			if !hasCode(err, tt.code) {
				t.Fatalf("Status = %v, want code %s", err, tt.code)
			}
			for _, want := range tt.want {
				if !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
					t.Errorf("Status = %v, want one line with %q", err, want)
				}
			}
		})
	}
}

func TestRevokingNobodyIsRefused(t *testing.T) {
	n := start(t, Options{})
	if err := n.admin.Revoke(t.Context(), "nobody"); !hasCode(err, api.NotFound) {
		t.Errorf("Revoke = %v, want %s", err, api.NotFound)
	}
}

// TestOneOfTheControllersIsEnough: one that is dead and one that stands still cost
// little, and only once.
func TestOneOfTheControllersIsEnough(t *testing.T) {
	n := start(t, Options{})
	still, err := net.Listen("tcp", net.JoinHostPort(n.host(3).String(), "7400"))
	if err != nil {
		t.Fatal(err)
	}
	defer still.Close()
	dead := net.JoinHostPort(n.host(2).String(), "7400")
	c := client(t, n.pass(n.ca, "anna", api.Viewer, time.Hour, true), dead, still.Addr().String(), n.host(1).String())
	ctx, cancel := context.WithTimeout(t.Context(), soak.Timeout(2*time.Second)) // less than one that stands still is given
	defer cancel()
	if st, err := c.Status(ctx); err != nil || st.Node != "n1" {
		t.Errorf("status of %q, %v", st.Node, err)
	}
}

// TestVisitsAreBounded: one person cannot take the room of the others.
func TestVisitsAreBounded(t *testing.T) {
	n := start(t, Options{})
	addr := n.cfg.Cluster.Address.String()
	v := visitor(t, n.ca, n.pass(n.ca, "greedy", api.Viewer, time.Hour, true))
	for range maxVisitsOf {
		c, err := v.Dial(t.Context(), addr, access.Protocol)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		// Dial returns before the node has accepted the connection, which a later one could overtake.
		_ = c.SetDeadline(time.Now().Add(within))
		_, err = io.WriteString(c, "GET / HTTP/1.1\r\nHost: n1\r\n\r\n")
		if _, other := c.Read(make([]byte, 1)); err != nil || other != nil {
			t.Fatalf("a connection within the limit: %v, %v", err, other)
		}
	}
	c, err := v.Dial(t.Context(), addr, access.Protocol)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, _ = io.WriteString(c, "GET / HTTP/1.1\r\nHost: n1\r\n\r\n") // fails if it is closed already
	_ = c.SetReadDeadline(time.Now().Add(soak.Timeout(2 * time.Second)))
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, io.EOF) && !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("one connection too many: %v, want its end", err)
	}
	if _, err := client(t, n.pass(n.ca, "anna", api.Viewer, time.Hour, true)).Status(t.Context()); err != nil {
		t.Errorf("somebody else: %v", err)
	}
}

// TestWhoHasNoAccessTakesNoRoom: not even that of the same person with a new file.
func TestWhoHasNoAccessTakesNoRoom(t *testing.T) {
	n := start(t, Options{})
	stolen := visitor(t, n.ca, n.pass(n.ca, "anna", api.Viewer, time.Hour, true))
	fresh := client(t, n.pass(n.ca, "anna", api.Viewer, time.Hour, true))
	for range 2 * maxVisitsOf {
		c, err := stolen.Dial(t.Context(), n.cfg.Cluster.Address.String(), access.Protocol)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
	}
	if _, err := fresh.Status(t.Context()); err != nil {
		t.Errorf("while somebody holds connections with her old file: %v", err)
	}
}

// TestWatchesFromOutsideLeaveRoom: for whoever is at the node.
func TestWatchesFromOutsideLeaveRoom(t *testing.T) {
	n := start(t, Options{})
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	begun := make(chan error, 64)
	for _, name := range []string{"a", "b", "c", "d"} {
		c := client(t, n.pass(n.ca, name, api.Viewer, time.Hour, true))
		for range maxVisitsOf {
			wg.Go(func() {
				said := sync.OnceFunc(func() { begun <- nil })
				if err := c.Watch(ctx, func(api.Event) error { said(); return nil }); ctx.Err() == nil {
					begun <- err
				}
			})
			// One handshake at a time: the client's timeout is for its own, not for a queue of others.
			if err := <-begun; err != nil {
				t.Fatal(err)
			}
		}
	}
	enough := errors.New("enough")
	if err := n.admin.Watch(t.Context(), func(api.Event) error { return enough }); !errors.Is(err, enough) {
		t.Errorf("at the node: %v", err)
	}
}

// TestWhoDoesNotReadIsCutOffAtOnce when the access ends: TLS would wait for it.
func TestWhoDoesNotReadIsCutOffAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca, err := pki.CreateCA("c1", "test")
		if err != nil {
			t.Fatal(err)
		}
		cert, key, err := pki.IssueNode(ca, "n1", nil)
		if err != nil {
			t.Fatal(err)
		}
		pair, err := tls.X509KeyPair(cert, key)
		if err != nil {
			t.Fatal(err)
		}
		near, far := net.Pipe()
		defer far.Close()
		server := tls.Server(near, &tls.Config{Certificates: []tls.Certificate{pair}, SessionTicketsDisabled: true})
		shaken := make(chan error, 1)
		go func() { shaken <- server.HandshakeContext(t.Context()) }()
		if err := errors.Join(tls.Client(far, &tls.Config{InsecureSkipVerify: true}).HandshakeContext(t.Context()), <-shaken); err != nil {
			t.Fatal(err)
		}
		a := newVisits(nil, state.New)
		v := &visit{Conn: server, all: a, name: "anna", certificate: "x", role: api.Operator} // of which the state knows nothing any more
		a.open[v], a.of[v.room()] = struct{}{}, 1
		ctx, cancel := context.WithCancel(t.Context())
		go a.watch(ctx)
		time.Sleep(time.Second)
		_ = far.SetDeadline(time.Now().Add(time.Millisecond))
		if _, err := far.Write([]byte("more")); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("a second later she can still write: %v", err)
		}
		cancel()
	})
}
