//go:build soak

package release

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
)

// launcher starts a node from the program beside its configuration file, and
// tells the node, as the package's unit does, that it is started again from there.
const launcher = `#!/bin/sh
export BELLWETHER_RESTARTS_FROM="$(dirname "$3")/bellwether"
exec "$BELLWETHER_RESTARTS_FROM" "$@"
`

// TestRollingUpgradeLosesNothing upgrades three nodes one by one under calls.
// In between, both versions serve their own groups, and a node of each version
// is failed over and killed.
func TestRollingUpgradeLosesNothing(t *testing.T) {
	build(t, workingTree) // before the calls, which the compiler would starve
	u := startUpgrade(t)
	leader := u.cluster.Node(u.cluster.Leader(hangContext(t)))
	followers := slices.DeleteFunc(slices.Clone(u.cluster.Nodes), func(n *localcluster.Node) bool { return n == leader })
	u.callOverTrunk()
	u.callFromTheWeb(followers)
	u.keepMailboxes(followers)

	u.upgrade(followers[0])
	upgraded := &node{Node: followers[0], binary: program(followers[0]), domain: clusterDomain}
	early := account{AOR: "sip:1001@" + clusterDomain, User: "1001@" + clusterDomain, Password: e2e.Password, Algorithm: "MD5"}
	upgraded.setPassword(t, "add", "1001", early.Password)
	upgraded.wantShortName(t, early, true)
	u.lead(leader)
	check(t, u.command(followers[0], "caller set 1001 --max-calls 2"))
	u.failOver(followers[0], followers[0])
	u.failOver(followers[1], followers[0])
	u.wantDashboard(followers[0])
	u.lead(leader)
	u.kill(leader)
	u.upgrade(followers[1])
	u.kill(followers[0])
	u.failOver(leader, followers[1])
	u.upgrade(leader)
	u.wantDashboard(leader)
	upgraded.setPassword(t, "password", "1001", early.Password)
	upgraded.wantShortName(t, early, true)
	upgraded.wantOutput(t, map[string]any{"caller list": []any{map[string]any{"impi": early.User, "max_calls": 2.0}}})
	awaitFiles(t, func() (*api.VoicemailStorage, error) {
		page, err := leader.Admin.Mailboxes(t.Context(), api.MediaListQuery{})
		return page.Storage, err
	})
	u.kill(followers[0]) // so the messages are read from the files of both nodes

	if done := u.crowd.Done(); done.Calls == 0 || done.Registrations == 0 {
		t.Errorf("got the load %+v, want calls and registrations", done)
	}
}

// upgrade is a cluster under a crowd. The test is its package manager and service manager.
type upgrade struct {
	t        *testing.T
	cluster  *localcluster.Cluster
	crowd    *crowd.Crowd
	versions map[string]string // that each node must run
	checks   []func(step string)
}

// newUpgrade installs a commit's program on every node, and starts none.
func newUpgrade(t *testing.T, spec localcluster.Spec, commit string) *upgrade {
	t.Helper()
	binary := build(t, commit)
	spec.Binary = filepath.Join(e2e.Dir(t), "launcher")
	check(t, os.WriteFile(spec.Binary, []byte(launcher), 0o700))
	u := &upgrade{t: t, cluster: e2e.Create(t, spec), versions: map[string]string{}}
	for _, n := range u.cluster.Nodes {
		u.install(n, binary)
		u.versions[n.Name] = versionOf(t, commit)
	}
	return u
}

// startUpgrade starts the previous release, and its crowd.
func startUpgrade(t *testing.T) *upgrade {
	t.Helper()
	spec := localSpec(clusterDomain, 3)
	spec.Flood = []string{"per_source: 100000"} // all phones are one source
	for i := range spec.Nodes {
		spec.Nodes[i].Setup = []string{"webcall: {balancer_port: 8090}"}
	}
	u := newUpgrade(t, spec, previousRelease)
	cfg := crowd.Config{
		Domain: clusterDomain, Password: e2e.Password, Local: localhost, Calls: 8, Ringing: 4,
		Standing: true, Quiet: true, Pace: 100 * time.Millisecond, Load: crowd.Load{Registrations: 5, Calls: 2},
	}
	for _, n := range u.cluster.Nodes {
		cfg.Proxies = append(cfg.Proxies, n.P())
	}
	check(t, u.cluster.Start())
	check(t, u.cluster.WaitReady(hangContext(t)))

	for i := range cfg.Needed() + 10 {
		cfg.Users = append(cfg.Users, fmt.Sprintf("user%02d", i))
	}
	admin := u.cluster.Nodes[0].Admin
	addSubscribers(t, admin, cfg.Users)
	for name, value := range map[string]string{"ha.giveback": "manual", "ha.takeovers_per_hour": "1000"} {
		_, err := admin.Set(hangContext(t), name, value)
		check(t, err)
	}
	var err error
	u.crowd, err = crowd.Open(cfg)
	check(t, err)
	t.Cleanup(u.crowd.Close)
	check(t, u.crowd.Register(hangContext(t)))
	check(t, u.crowd.Cover(hangContext(t), func(ctx context.Context, aor string) ([]string, error) {
		user, err := admin.User(ctx, aor)
		return []string{user.PCSCF.Home, user.SCSCF.Home}, err
	}))
	u.waitUntilHome()
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		u.crowd.Work(t.Context())
	}()
	t.Cleanup(func() { <-stopped })
	return u
}

// install replaces a node's program by a rename, as dpkg does.
func (u *upgrade) install(n *localcluster.Node, binary string) {
	check(u.t, os.Link(binary, program(n)+".new"))
	check(u.t, os.Rename(program(n)+".new", program(n)))
}

func program(n *localcluster.Node) string {
	return filepath.Join(filepath.Dir(n.ConfigFile()), "bellwether")
}

// command runs a command on a node with the program that is installed there.
func (u *upgrade) command(n *localcluster.Node, line string) error {
	_, err := (&node{Node: n, binary: program(n)}).run(u.t, line)
	return err
}

// installToday returns when the running node has noticed today's program.
func (u *upgrade) installToday(n *localcluster.Node) {
	u.install(n, build(u.t, workingTree))
	version := versionOf(u.t, workingTree)
	u.waitFor("the new version is seen", n, func(s api.Status) bool {
		return slices.ContainsFunc(s.Nodes, func(o api.Node) bool { return o.Name == n.Name && o.Installed == version })
	})
}

// upgrade installs today's program on one node and runs "cluster upgrade" there.
func (u *upgrade) upgrade(n *localcluster.Node) {
	u.installToday(n)
	u.versions[n.Name] = versionOf(u.t, workingTree)
	u.rehearse("upgrade "+n.Name, func() error {
		done := make(chan error, 1)
		go func() { done <- u.command(n, "cluster upgrade --yes") }()
		for pid := n.PID(); syscall.Kill(pid, 0) == nil; {
			select {
			case err := <-done:
				return errors.Join(errors.New("the node did not stop"), err)
			case <-time.After(20 * time.Millisecond):
			}
		}
		return errors.Join(n.Stop(), n.Start(), <-done)
	})
	u.giveBack(n)
}

// kill cuts a node's power, and starts it again when the others serve.
func (u *upgrade) kill(n *localcluster.Node) {
	u.rehearse(fmt.Sprintf("kill %s (%s)", n.Name, u.versions[n.Name]), func() error { n.Kill(); return nil })
	check(u.t, n.Start())
	u.giveBack(n)
}

// lead makes a node the leader.
func (u *upgrade) lead(n *localcluster.Node) {
	if u.cluster.Leader(hangContext(u.t)) != n.Name {
		check(u.t, u.command(n, "controller transfer "+n.Name+" --yes"))
	}
	u.waitFor(n.Name+" is the leader", n, func(s api.Status) bool { return s.Leader == n.Name })
}

// failOver fails a node over and gives it back, under an upgraded leader.
func (u *upgrade) failOver(n, upgraded *localcluster.Node) {
	u.lead(upgraded)
	u.rehearse(fmt.Sprintf("fail over %s (%s)", n.Name, u.versions[n.Name]), func() error {
		return u.command(upgraded, "node failover "+n.Name+" --yes")
	})
	u.waitFor("the groups and the address have moved", upgraded, func(s api.Status) bool {
		return crowd.Whole(s.Workers) == nil &&
			!slices.ContainsFunc(s.Workers, func(w api.Worker) bool { return slices.Contains(n.Workers, w.Serving) }) &&
			slices.ContainsFunc(s.Nodes, func(o api.Node) bool { return o.Name == n.Name && o.Holder != "" && o.Holder != n.Name })
	})
	u.lead(upgraded)
	u.rehearse("node giveback "+n.Name, func() error { return u.command(upgraded, "node giveback "+n.Name+" --yes") })
	u.waitUntilHome()
}

// wantDashboard checks that every node lists all calls, that an upgraded node has graphs
// of all nodes, and that its list of failures lacks no node.
func (u *upgrade) wantDashboard(n *localcluster.Node) {
	check(u.t, u.command(n, "router"))
	for _, other := range u.cluster.Nodes {
		calls, err := other.Admin.Calls(hangContext(u.t), api.CallQuery{})
		if err != nil || calls.Silent != 0 || len(calls.Calls) == 0 {
			u.t.Errorf("%s lists the calls %+v, %v; want those of both versions", other.Name, calls, err)
		}
	}
	checkSoon(u.t, "the dashboard has its data", func() error {
		page, err := n.Admin.Failures(hangContext(u.t), api.FailureQuery{})
		if err != nil || page.Silent != 0 {
			return errors.Join(err, fmt.Errorf("the failures lack %d nodes", page.Silent))
		}
		h, err := n.Admin.History(hangContext(u.t), time.Now().Add(-5*time.Second))
		if !slices.ContainsFunc(h.Samples, func(s api.Sample) bool { return s.Calls > 0 && len(s.Nodes) == len(u.versions) }) {
			return errors.Join(err, fmt.Errorf("no sample has calls and all nodes: %+v", h))
		}
		return nil
	})
}

// giveBack returns a node's groups, so that its version serves.
func (u *upgrade) giveBack(n *localcluster.Node) {
	check(u.t, u.cluster.WaitReady(hangContext(u.t)))
	check(u.t, crowd.WaitWhole(hangContext(u.t), n.Admin))
	u.rehearse("give back to "+n.Name, func() error {
		for _, id := range n.Workers {
			w, err := n.Admin.Worker(hangContext(u.t), id)
			if err == nil && w.Serving != id {
				err = u.command(n, "worker giveback "+id+" --yes")
			}
			if err != nil {
				return err
			}
		}
		u.waitUntilHome()
		return nil
	})
}

// waitUntilHome waits until every node sees all nodes run their versions, hold
// their addresses and serve their own groups with a standby in sync.
func (u *upgrade) waitUntilHome() {
	for _, n := range u.cluster.Nodes {
		u.waitFor("every node serves its own groups", n, func(s api.Status) bool {
			return len(s.Nodes) == len(u.versions) && crowd.Whole(s.Workers) == nil &&
				!slices.ContainsFunc(s.Workers, func(w api.Worker) bool { return w.Serving != w.ID }) &&
				!slices.ContainsFunc(s.Nodes, func(o api.Node) bool {
					return o.Version != u.versions[o.Name] || o.Holder != "" && o.Holder != o.Name
				})
		})
	}
}

func (u *upgrade) waitFor(what string, n *localcluster.Node, ok func(api.Status) bool) {
	checkSoon(u.t, what, func() error {
		s, err := n.Admin.Status(hangContext(u.t))
		if err == nil && !ok(s) {
			err = fmt.Errorf("%s has the nodes %+v and the workers %+v", n.Name, s.Nodes, s.Workers)
		}
		return err
	})
	if u.t.Failed() {
		u.t.FailNow()
	}
}

// rehearse does something under calls, and ends the test if anything is lost.
func (u *upgrade) rehearse(name string, do func() error) {
	check(u.t, u.crowd.Settle(hangContext(u.t)))
	check(u.t, u.crowd.Prepare(hangContext(u.t)))
	verdict, err := u.crowd.Rehearse(u.t.Context(), name, func(context.Context) error { return do() })
	check(u.t, err)
	e2e.Progress("%s: outage %v", name, verdict.Outage.Round(time.Millisecond))
	if verdict.Lost() {
		u.t.Fatalf("%s: %+v", name, verdict)
	}
	for _, check := range u.checks {
		check(name)
	}
}

// afterEach runs a check now, and after each step.
func (u *upgrade) afterEach(check func(step string)) {
	check("the start")
	u.checks = append(u.checks, check)
}

func addSubscribers(t *testing.T, admin *api.Client, users []string) {
	t.Helper()
	_, err := admin.ImportSubscribers(hangContext(t), crowd.Config{Domain: clusterDomain, Password: e2e.Password, Users: users}.Subscribers())
	check(t, err)
}
