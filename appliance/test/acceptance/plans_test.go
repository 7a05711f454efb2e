//go:build integration || soak

package acceptance

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/controller/monitor/notify"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
	"bellwether/packaging/testport"
)

// inbox keeps what alarms were sent to the outside.
type inbox struct {
	mu     sync.Mutex
	posted []notify.Message
	logged []string
}

// listens opens a webhook and a syslog server, and returns their lines of the configuration.
func (in *inbox) listens(t testing.TB) []string {
	t.Helper()
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var m notify.Message
		if err := json.NewDecoder(r.Body).Decode(&m); err != nil {
			t.Errorf("the webhook got %v", err)
		}
		in.mu.Lock()
		defer in.mu.Unlock()
		in.posted = append(in.posted, m)
	}))
	t.Cleanup(hook.Close)
	pc, err := net.ListenPacket("udp", testport.At(t, "127.0.0.1").String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { pc.Close() })
	go func() {
		b := make([]byte, 64<<10)
		for {
			n, _, err := pc.ReadFrom(b)
			if err != nil {
				return
			}
			in.mu.Lock()
			in.logged = append(in.logged, string(b[:n]))
			in.mu.Unlock()
		}
	}()
	return []string{"alarms: {webhook: \"" + hook.URL + "\", syslog: \"udp://" + pc.LocalAddr().String() + "\"}"}
}

// got counts the messages about an alarm that came by either way.
func (in *inbox) got(event, code string) (posted, logged int) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for _, m := range in.posted {
		if m.Event == event && m.Alarm.Code == code {
			posted++
		}
	}
	for _, line := range in.logged {
		if strings.Contains(line, event) && strings.Contains(line, code) {
			logged++
		}
	}
	return posted, logged
}

// planned has a plan carried out by the command line at a node, and again where a
// standby had fallen behind or the lead had changed.
func planned(t testing.TB, n *localcluster.Node, args ...string) (res api.PlanResult) {
	t.Helper()
	eventually.Empty(t, soak.Timeout(30*time.Second), func() string {
		r := bellwether(t, "", append(args, "--yes", "--json", "--socket", n.AdminSocket())...)
		if r.code != 0 {
			return fmt.Sprintf("bellwether %s: %+v", strings.Join(args, " "), r)
		}
		res = read[api.PlanResult](t, r.out)
		return ""
	})
	return res
}

// mode is what an operator said about a worker, as a node knows it.
func mode(t testing.TB, n *localcluster.Node, id string) string {
	t.Helper()
	w, err := n.Admin.Worker(within(t, 5*time.Second), id)
	if err != nil {
		t.Fatal(err)
	}
	return w.Mode
}

// TestPlansOfAnOperator carries out what an operator plans on a running cluster, at
// each node, and looks at what it leaves: users served, modes that outlive a
// restart of everything, lines in the audit log, alarms sent to the outside.
func TestPlansOfAnOperator(t *testing.T) {
	t.Parallel()
	var in inbox
	lines := in.listens(t)
	c := start(t, usual, func(s *localcluster.Spec) {
		for i := range s.Nodes {
			s.Nodes[i].Setup = lines
		}
	})
	n1, n2, n3 := c.Node("n1"), c.Node("n2"), c.Node("n3")
	users := subscribe(t, c, "plans", 6)
	phones := phonesAt(t, users, n1, n2, n3)
	register(t, phones...)
	e2e.Settle(t, c.Nodes...)

	request := api.PlanRequest{Kind: api.WorkerFailover, Target: "p1"}
	shown, err := n2.Admin.Plan(within(t, 5*time.Second), request)
	if err != nil || shown.Effects.Users == 0 || len(shown.Steps) != 1 {
		t.Fatalf("%+v, %v", shown, err)
	}
	does(t, "", "worker", "failover", "p2", "--dry-run", "--socket", n1.AdminSocket())
	servedBy(t, n3, map[string]string{"p1": "p1", "p2": "p2"})
	for i, n := range []*localcluster.Node{n1, n2, n3} { // one leads, two do not
		id := []string{"p1", "s1", "i1"}[i]
		synced(t, n)
		if res := planned(t, n, "worker", "failover", id); res.OutageMS <= 0 || soak.Enabled && res.OutageMS > 2000 {
			t.Errorf("%s: outage %v ms", id, res.OutageMS)
		}
	}
	servedBy(t, n3, map[string]string{"p1": "p2", "s1": "s2", "i1": "i2"})
	var stale *api.Error
	if _, err := n3.Admin.RunPlan(within(t, 10*time.Second), api.PlanRun{Request: request, Basis: shown.Basis}, nil); !errors.As(err, &stale) || stale.Code != api.Conflict {
		t.Errorf("a plan of before: %v", err)
	}
	reachAll(t, phones, users, 3*time.Second)
	for _, id := range []string{"p1", "s1", "i1"} {
		synced(t, n2)
		planned(t, n2, "worker", "giveback", id)
	}
	servedBy(t, n3, map[string]string{"p1": "p1", "s1": "s1", "i1": "i1"})

	synced(t, n3)
	planned(t, n3, "worker", "drain", "p2")
	planned(t, n1, "worker", "pause", "s2")
	servedBy(t, n3, map[string]string{"p2": "p1"})
	eventually.Empty(t, soak.Timeout(15*time.Second), func() string {
		for _, code := range []string{"drained:p2", "paused:s2"} {
			if posted, logged := in.got("raised", code); posted > 0 || logged < 1 { // maintenance is logged, and pages nobody
				return fmt.Sprintf("of %s the webhook heard %d times, syslog %d times", code, posted, logged)
			}
		}
		return ""
	})
	planned(t, n2, "worker", "resume", "s2")
	eventually.Empty(t, soak.Timeout(15*time.Second), func() string {
		if posted, logged := in.got("ended", "paused:s2"); posted > 0 || logged < 1 {
			return fmt.Sprintf("of its end the webhook heard %d times, syslog %d times", posted, logged)
		}
		return ""
	})
	planned(t, n1, "worker", "pause", "s2")
	cutPower(t, c.Nodes...)
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	ready(t, c)
	if p2, s2 := mode(t, n2, "p2"), mode(t, n3, "s2"); p2 != "drained" || s2 != "paused" {
		t.Errorf("after a restart of everything p2 is %q, s2 is %q", p2, s2)
	}
	if out := does(t, "", "status", "--socket", n3.AdminSocket()); !strings.Contains(out, "drained") || !strings.Contains(out, "paused") {
		t.Errorf("the status does not show it:\n%s", out)
	}
	planned(t, n1, "worker", "resume", "p2")
	planned(t, n2, "worker", "resume", "s2")
	synced(t, n3)
	register(t, phones...)
	planned(t, n3, "node", "drain", "n2")
	servedBy(t, n1, map[string]string{"p2": "p1", "s2": "s1", "i2": "i1"})
	reachAll(t, phones, users, 3*time.Second)
	planned(t, n1, "node", "resume", "n2")

	other := "n1"
	if c.Leader(within(t, 5*time.Second)) == "n1" {
		other = "n2"
	}
	planned(t, n3, "controller", "transfer", other)
	eventually.Empty(t, soak.Timeout(5*time.Second), func() string {
		if l := c.Leader(within(t, 5*time.Second)); l != other {
			return l + " leads, not " + other
		}
		return ""
	})
	if r := bellwether(t, "", "controller", "remove", "n3", "--yes", "--socket", n1.AdminSocket()); r.code == 0 || !strings.Contains(r.err, "n3 is up") {
		t.Errorf("a controller that is there: %+v", r)
	}
	cutPower(t, n3)
	eventually.Empty(t, soak.Timeout(15*time.Second), func() string {
		incidents := does(t, "", "incident", "list", "--socket", n1.AdminSocket())
		if posted, _ := in.got("raised", "node_down:n3"); posted < 1 || !strings.Contains(incidents, "(ongoing)") {
			return fmt.Sprintf("the webhook heard of n3 %d times; the incidents are:\n%s", posted, incidents)
		}
		return ""
	})
	planned(t, n1, "node", "remove", "n3", "--force")                // two phones use its address
	eventually.Empty(t, soak.Timeout(5*time.Second), func() string { // n2 may be a follower
		nodes := read[[]api.Node](t, does(t, "", "controller", "list", "--json", "--socket", n2.AdminSocket()))
		if len(nodes) != 2 || slices.ContainsFunc(nodes, func(n api.Node) bool { return n.Name == "n3" || !n.Votes }) {
			return fmt.Sprintf("controllers after one was removed: %+v", nodes)
		}
		return ""
	})
	reachAll(t, phones[:2], users[:2], 3*time.Second)

	audit := read[api.AuditLog](t, does(t, "", "audit", "--json", "--socket", n2.AdminSocket()))
	var what []string
	for _, e := range audit.Entries {
		if e.Result == string(api.Done) && strings.Contains(e.Who, "@") {
			what = append(what, e.What+" "+e.Target)
		}
	}
	for _, want := range []string{
		"worker failover p1", "worker giveback s1", "worker drain p2", "worker pause s2", "worker resume p2", "node drain n2",
		"node resume n2", "controller transfer " + other, "node remove n3",
	} {
		if !slices.Contains(what, want) {
			t.Errorf("the audit log has no %q", want)
		}
	}
	if audit.Fault != "" {
		t.Errorf("the audit log: %s", audit.Fault)
	}
}

// TestADrainedWorkerIsEmptied follows the users of drained workers: each is
// assigned elsewhere when one of its phones registers, is reached there, and what
// is empty can be removed.
//
//test:soak
func TestADrainedWorkerIsEmptied(t *testing.T) {
	t.Parallel()
	c := start(t, usual, nil)
	n1, n2 := c.Node("n1"), c.Node("n2")
	users := subscribe(t, c, "moving", 8)
	phones := phonesAt(t, users, n1, n2)
	e2e.Settle(t, c.Nodes...)
	register(t, phones...)
	drained := []string{"p2", "s2"}
	for _, id := range drained {
		planned(t, n1, "worker", "drain", id)
		if r := bellwether(t, "", "worker", "remove", id, "--yes", "--socket", n1.AdminSocket()); r.code != 1 || !strings.Contains(r.err, "still has 4 users") {
			t.Errorf("removed with its users: %+v", r)
		}
	}
	reachAll(t, phones, users, 3*time.Second)
	var others []*phone.Phone
	for i, u := range users {
		others = append(others, newPhone(t, []*localcluster.Node{n2, n1}[i%2], u, func(cfg *phone.Config) { cfg.Instance = "other" }))
	}
	register(t, others...)
	eventually.Empty(t, soak.Timeout(5*time.Second), func() string {
		if w, err := n1.Admin.Worker(within(t, 5*time.Second), "s2"); err != nil || w.Users != 0 {
			return fmt.Sprintf("s2 still has %d users, %v", w.Users, err)
		}
		return ""
	})
	reachAll(t, others, users, 3*time.Second)
	register(t, phones...)
	for _, p := range others {
		if err := p.Unregister(within(t, 10*time.Second)); err != nil {
			t.Error(err)
		}
	}
	reachAll(t, phones, users, 3*time.Second)
	for _, id := range drained {
		planned(t, n1, "worker", "remove", id)
	}
	reachAll(t, phones, users, 3*time.Second)
}

// spoilLog damages the log of a controller while it runs, and ends its front
// process. It returns when the supervisor waits for long between two attempts to
// start another one.
func spoilLog(t testing.TB, n *localcluster.Node) {
	t.Helper()
	// Another file takes its place: zeros in the one that is open would crash the
	// process at its next write, if that came before the signal.
	log := filepath.Join(n.DataDir(), "raft", "raft.db")
	if err := errors.Join(os.WriteFile(log+".new", make([]byte, 64<<10), 0o600), os.Rename(log+".new", log)); err != nil {
		t.Fatal(err)
	}
	end(t, n, "front", syscall.SIGKILL)
	eventually.Empty(t, soak.Timeout(20*time.Second), func() string {
		if s := n.LogTail(3); !strings.Contains(s, "pause=5s") {
			return "the supervisor does not wait for long: " + s
		}
		return ""
	})
}

// TestABackupIsBroughtBack restores a backup on a node: not while it runs, not
// a damaged one; what was changed after it was made is undone.
//
//test:soak
func TestABackupIsBroughtBack(t *testing.T) {
	t.Parallel()
	c := start(t, workersOf{"n1": {"p1", "i1", "s1"}}, nil)
	n := c.Node("n1")
	users := subscribe(t, c, "kept", 2)
	phones := phonesAt(t, users, n)
	register(t, phones...)
	file := filepath.Join(shortDir(t), "b.tar")
	does(t, "", "backup", "create", file, "--socket", n.AdminSocket())
	subscribe(t, c, "later", 1)
	restore := func(file string) ran {
		return bellwether(t, "", "backup", "restore", file, "--yes", "-c", n.ConfigFile())
	}
	if r := restore(file); r.code == 0 || !strings.Contains(r.err, "the node is running; stop it first") {
		t.Errorf("while it runs: %+v", r)
	}
	reachAll(t, phones, users, 3*time.Second)
	spoilLog(t, n)
	// Its worker process runs all the same, and nobody has the log open for most
	// of the time.
	for _, args := range [][]string{{"backup", "restore", file}, {"cluster", "recover"}} {
		if r := bellwether(t, "", append(args, "--yes", "-c", n.ConfigFile())...); r.code == 0 || !strings.Contains(r.err, "the node is running; stop it first") {
			t.Errorf("%s while the front process cannot start: %+v", args[0], r)
		}
	}
	if err := n.Stop(); err != nil {
		t.Fatal(err)
	}
	whole, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	whole[bytes.LastIndex(whole, []byte("state.age"))+600] ^= 1 // in the cluster state
	broken := filepath.Join(filepath.Dir(file), "broken.tar")
	if err := os.WriteFile(broken, whole, 0o600); err != nil {
		t.Fatal(err)
	}
	before, err := os.ReadDir(n.DataDir())
	if err != nil {
		t.Fatal(err)
	}
	if r := restore(broken); r.code == 0 || !strings.Contains(r.err, "damaged") {
		t.Errorf("a damaged one: %+v", r)
	}
	if after, err := os.ReadDir(n.DataDir()); err != nil || len(after) != len(before) {
		t.Errorf("it changed %v to %v, %v", before, after, err)
	}
	if r := restore(file); r.code != 0 || strings.Count(r.out, "set aside: ") != 2 || !strings.Contains(r.out, "messages left, and all changes made, after") {
		t.Errorf("a whole one: %+v", r)
	}
	if err := n.Start(); err != nil {
		t.Fatal(err)
	}
	ready(t, c)
	reachAll(t, phones, users, 3*time.Second)
	if r := bellwether(t, "", "subscriber", "show", "later0000@"+domain, "--socket", n.AdminSocket()); r.code != 1 {
		t.Errorf("who came after the backup is there: %+v", r)
	}
}
