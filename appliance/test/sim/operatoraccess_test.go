//go:build !race || soak

package sim

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"bellwether/appliance/ops/backup"
	"bellwether/appliance/trust/access"
	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/controller/mesh"
)

// leaver is an administrator with an access file, of a lone node that has two backups with that file's grant.
type leaver struct {
	*cluster
	n               *node
	desk            machine.Machine
	grant           api.Grant
	file            []byte
	earlier, latest api.Backup
}

const grantLifetime = time.Minute

func (l *leaver) issue(role api.Role) (api.Grant, []byte) {
	ca, err := pki.LoadCA(identity.CADir(l.n.cfg.Node.DataDir))
	l.must(err)
	g, file, err := access.Issue(ca, "leaver", role, time.Hour, nil)
	l.must(err)
	return g, file
}

func (l *leaver) put(g api.Grant) { l.must(l.n.admin.Grant(l.t.Context(), g)) }

func (l *leaver) backUp() api.Backup {
	time.Sleep(time.Second) // a backup is named by its second
	made, err := l.n.admin.Backup(l.t.Context(), "")
	l.must(err)
	return made
}

// connect returns a client with the leaver's file. It has one connection, and does not dial again.
func (l *leaver) connect() *api.Client {
	v := mesh.Visitor{Machine: l.desk, ClusterID: l.n.id.ClusterID, CA: x509.NewCertPool()}
	v.CA.AppendCertsFromPEM(l.file)
	var err error
	v.Certificate, err = tls.X509KeyPair(l.file, l.file)
	l.must(err)
	conn, err := v.Dial(l.t.Context(), l.n.cfg.Cluster.Address.String(), access.Protocol)
	l.must(err)
	conns := make(chan net.Conn, 1)
	conns <- conn
	close(conns)
	client := api.Over("the node", func(context.Context) (net.Conn, error) {
		if conn, unused := <-conns; unused {
			return conn, nil
		}
		return nil, net.ErrClosed
	})
	l.t.Cleanup(client.Close)
	return client
}

// role returns what a connection allows: "" if it is refused or has ended.
func (l *leaver) role(client *api.Client) api.Role {
	is, _ := client.Access(l.t.Context())
	return is.Role
}

// restoreAll stops the node, restores some backups, and starts it.
func (l *leaver) restoreAll(oldCredentials bool, backups ...api.Backup) {
	l.n.powerOff()
	for _, made := range backups {
		time.Sleep(time.Second) // what is set aside is named by its second
		l.n.restoreWith(made, oldCredentials)
	}
	l.n.boot()
	l.await("the node is back", l.healthy)
}

// endsOfAccess are the ways to take an administrator's access away, and the role that the file has afterwards.
var endsOfAccess = []struct {
	name string
	left api.Role
	end  func(*leaver)
}{
	{"nothing", api.Administrator, func(*leaver) {}},
	{"access revoke", "", func(l *leaver) { l.must(l.n.admin.Revoke(l.t.Context(), "leaver")) }},
	{"a new file", "", func(l *leaver) {
		g, _ := l.issue(api.Administrator)
		l.put(g)
	}},
	{"a new file of a lower role", "", func(l *leaver) {
		g, _ := l.issue(api.Viewer)
		l.put(g)
	}},
	{"a lower role for the same file", api.Viewer, func(l *leaver) {
		g := l.grant
		g.Role = api.Viewer
		l.put(g)
	}},
	{"expiry", "", func(l *leaver) { time.Sleep(time.Until(l.grant.Until)) }},
}

// restoresOfAccess are what an operator may restore before and after access has ended.
var restoresOfAccess = []struct {
	name          string
	before, after func(*leaver)
}{
	{"no restore", nil, func(*leaver) {}},
	{"all", nil, func(l *leaver) { l.restoreAll(false, l.latest) }},
	{"twice", nil, func(l *leaver) { l.restoreAll(false, l.latest, l.latest) }},
	{"an earlier backup first", nil, func(l *leaver) { l.restoreAll(false, l.earlier, l.latest) }},
	{"between two restores", func(l *leaver) { l.restoreAll(false, l.earlier) }, func(l *leaver) { l.restoreAll(false, l.latest) }},
	{"old credentials", nil, func(l *leaver) { l.restoreAll(true, l.latest) }},
	{"new machine", nil, func(l *leaver) {
		l.n.powerOff()
		l.must(os.Remove(filepath.Join(l.n.cfg.Node.DataDir, raftLog, "raft.db")))
		l.restoreAll(false, l.latest)
	}},
	{"one user", nil, func(l *leaver) {
		key, err := backup.ReadKey(l.latest.Key)
		l.must(err)
		b, err := backup.Verify(l.t.Context(), l.latest.File, key, nil)
		l.must(err)
		defer b.Close()
		l.must(errors.Join(l.n.admin.RemoveSubscriber(l.t.Context(), "leaver@"+domain), b.RestoreUser(l.t.Context(), l.n.admin, "leaver", nil)))
	}},
}

// Package console has the same table for keys, since its SSH server has only real sockets.
//
//test:long -run ^access_revoke,_all,
func TestRevokingAnOperatorEndsAccess(t *testing.T) {
	for _, way := range endsOfAccess {
		for _, restore := range restoresOfAccess {
			simulate(t, way.name+", "+restore.name, setup{1, 1, methods[0]}, func(c *cluster) {
				l := &leaver{cluster: c, n: c.all[0], desk: machine.Machine{Virtual: c.net.AddHost(address(120)).Start("desk")}}
				l.grant, l.file = l.issue(api.Administrator)
				if way.name == "expiry" {
					l.grant.Until = time.Now().Add(grantLifetime)
				}
				l.put(l.grant)
				l.earlier = l.backUp()
				c.must(c.addUsers(l.n, "leaver"))
				l.latest = l.backUp()
				if restore.before != nil {
					restore.before(l)
				}

				open, watcher := l.connect(), l.connect()
				if role := l.role(open); role != api.Administrator {
					c.t.Fatalf("at first the role is %q", role)
				}
				streamEnded := make(chan error, 1)
				go func() { streamEnded <- watcher.Watch(c.t.Context(), func(api.Event) error { return nil }) }()
				time.Sleep(time.Second)
				way.end(l)
				if role := l.role(l.connect()); role != way.left {
					c.t.Errorf("a new connection has the role %q, want %q", role, way.left)
				}
				time.Sleep(time.Second)
				stays := way.left == api.Administrator
				if role := l.role(open); (role != "") != stays {
					c.t.Errorf("the open connection has the role %q", role)
				}
				if goesOn := len(streamEnded) == 0; goesOn != stays {
					c.t.Errorf("the stream goes on: %t", goesOn)
				}

				restore.after(l)
				want := way.left
				switch {
				case restore.name == "new machine":
					want = ""
				case restore.name == "old credentials" && way.name != "expiry":
					want = api.Administrator
				}
				if role := l.role(l.connect()); role != want {
					c.t.Errorf("after the restore the file has the role %q, want %q", role, want)
				}
			})
		}
	}
}
