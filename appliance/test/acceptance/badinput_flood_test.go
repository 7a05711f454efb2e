//go:build integration || soak

package acceptance

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/ipv4"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/ops/backup"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// growth is by how much a flood may make a process grow, in bytes: transactions
// that end after 32 s, and what the collector lets pile up before it runs.
const growth = 128 << 20

// assault is a flood of node n1, and the phones that must not notice.
type assault struct {
	c              *localcluster.Cluster
	n              *localcluster.Node
	caller, callee *phone.Phone // at n1 and n2
	user           string       // the callee's
	before         map[string]int
}

// beset starts a cluster for a flood. What it lets in is a tenth of what is usual,
// as the race detector makes it slow. Floods take all processors, so their tests
// are not parallel.
func beset(t *testing.T, prefix string) *assault {
	t.Helper()
	c := start(t, usual, func(s *localcluster.Spec) {
		s.Flood = []string{"per_source: 200", "per_phone: 200", "strangers: 200"}
		s.Binary = fewFiles(t)
	})
	s := &assault{c: c, n: c.Node("n1")}
	users := subscribe(t, s.c, prefix, 2)
	addr := freshNet()
	at := func(host int) func(*phone.Config) {
		return func(cfg *phone.Config) { cfg.LocalIP = addr(host) }
	}
	s.caller, s.callee = newPhone(t, s.n, users[0], at(1)), newPhone(t, s.c.Node("n2"), users[1], at(2))
	s.user = users[1]
	register(t, s.caller, s.callee)
	talk(t, s.caller, s.user)
	synced(t, s.n) // which takes entries of the log
	s.before = memory(t, s.n)
	return s
}

// fewFiles writes a script that is the program with at most 8,000 file
// descriptors for each process: a front then has 6,000 connections at most,
// 3,000 of strangers and 375 of one of them. The race detector bears no more than
// 8,128 goroutines.
func fewFiles(t testing.TB) (path string) {
	t.Helper()
	path = filepath.Join(shortDir(t), "few-files")
	if err := os.WriteFile(path, []byte("#!/bin/sh\nulimit -n 8000 && exec '"+e2e.Binary(t)+"' \"$@\"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

// stand registers and calls while the flood lasts, then compares the memory of
// n1's processes.
func (s *assault) stand(t *testing.T, flood func()) {
	t.Helper()
	received := figure(t, s.n, "bellwether_front_received_total")
	done := make(chan struct{})
	go func() { defer close(done); flood() }()
	defer func() { <-done }() // also when the test fails meanwhile
	calls := 0
	for flooding := true; flooding; calls++ {
		register(t, s.caller)
		// The sound is not asked for: it does not pass the nodes.
		if r, err := s.caller.Call(within(t, 20*time.Second), "sip:"+s.user+"@"+domain, phone.CallOptions{Hold: 200 * time.Millisecond}); err != nil || r.Status != 200 {
			t.Errorf("call to %s: %+v, %v", s.user, r, err)
		}
		select {
		case <-done:
			flooding = false
		default:
		}
	}
	received = figure(t, s.n, "bellwether_front_received_total") - received
	for name, after := range memory(t, s.n) {
		before := s.before[name]
		t.Logf("memory of %s: %.1f MB before, %.1f MB after %g datagrams and %d calls", name, float64(before)/(1<<20), float64(after)/(1<<20), received, calls)
		if after > before+growth {
			t.Errorf("the %s process grew from %d to %d MB", name, before>>20, after>>20)
		}
	}
}

// refusals reads how often n1 refused something for a reason.
func (s *assault) refusals(t testing.TB, reason string) float64 {
	t.Helper()
	return s.labelled(t, `bellwether_front_refused_total{reason="`+reason+`"}`)
}

// labelled reads one of n1's metrics, given with its labels.
func (s *assault) labelled(t testing.TB, name string) float64 {
	t.Helper()
	m := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(name) + ` (\S+)$`).FindStringSubmatch(fetch(t, s.n.HTTP()+"/metrics"))
	if m == nil {
		t.Fatalf("node %s does not count %s", s.n.Name, name)
	}
	v, err := strconv.ParseFloat(m[1], 64)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// army sends UDP from any number of loopback addresses.
type army struct {
	s    *assault
	pc   *ipv4.PacketConn
	port uint16
	base float64 // datagrams that n1 had received
	sent int
}

func (s *assault) army(t testing.TB) *army {
	t.Helper()
	c, err := net.ListenUDP("udp4", &net.UDPAddr{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return &army{s: s, pc: ipv4.NewPacketConn(c), port: c.LocalAddr().(*net.UDPAddr).AddrPort().Port(),
		base: figure(t, s.n, "bellwether_front_received_total")}
}

// soldier is one of 131,072 addresses.
func soldier(i int) [4]byte { return [4]byte{127, byte(2 + i>>16&1), byte(i >> 8), byte(i)} }

// send sends a datagram from a soldier, and now and then waits until the node
// has read what was sent, so that the kernel drops little.
func (a *army) send(t testing.TB, i int, msg string) {
	src := soldier(i)
	to := net.UDPAddrFromAddrPort(a.s.n.P())
	if _, err := a.pc.WriteTo([]byte(msg), &ipv4.ControlMessage{Src: src[:]}, to); err != nil {
		t.Error(err)
	}
	if a.sent++; a.sent%1000 != 0 {
		return
	}
	for end := time.Now().Add(time.Second); time.Now().Before(end); {
		st, err := a.s.n.Admin.Status(t.Context())
		if err != nil {
			t.Error(err)
			return
		}
		if float64(st.Received)-a.base >= float64(a.sent-1000) {
			return
		}
		<-time.After(5 * time.Millisecond)
	}
}

// message is a request without credentials from a soldier.
func (a *army) message(i int, method, user string) string {
	uri, to := "sip:"+user+"@"+domain, "sip:"+user+"@"+domain
	if method == "REGISTER" {
		uri = "sip:" + domain
	}
	src := netip.AddrPortFrom(netip.AddrFrom4(soldier(i)), a.port)
	return text([]string{
		method + " " + uri + " SIP/2.0",
		fmt.Sprintf("Via: SIP/2.0/UDP %s;branch=z9hG4bK-%d-%d;rport", src, i, a.sent),
		fmt.Sprintf("From: <%s>;tag=%d", to, a.sent), "To: <" + to + ">",
		fmt.Sprintf("Call-ID: %d-%d@%s", i, a.sent, src), "CSeq: 1 " + method, "Max-Forwards: 70",
		fmt.Sprintf("Contact: <sip:%s@%s>", user, src),
	}, "")
}

// Bad input (100,000 junk sources): each source sends a call, a guessed user or junk; tables and
// memory do not grow, and a registered phone re-registers and calls meanwhile.
//
//test:soak
func TestBadInputFloodOf100000Sources(t *testing.T) {
	const sources = 100_000
	s := beset(t, "junk")
	a := s.army(t)
	s.stand(t, func() {
		for i := range sources {
			switch i % 3 {
			case 0:
				a.send(t, i, a.message(i, "INVITE", fmt.Sprint("nobody", i)))
			case 1:
				a.send(t, i, a.message(i, "REGISTER", fmt.Sprint("guess", i)))
			default:
				a.send(t, i, fmt.Sprint("junk", i))
			}
		}
	})
	if got := figure(t, s.n, "bellwether_front_received_total") - a.base; got < 0.9*sources {
		t.Errorf("only %g of %d datagrams came in", got, sources)
	}
	if n := figure(t, s.n, "bellwether_front_flows"); n > 100 {
		t.Errorf("the front knows %g flows", n)
	}
	for _, reason := range []string{"stranger-limited", "malformed"} {
		if s.refusals(t, reason) == 0 {
			t.Errorf("nothing was refused as %s", reason)
		}
	}
}

// Bad input (REGISTER flood without credentials): known and unknown users from thousands of sources; nobody is assigned and the cluster state does not change.
//
//test:soak
func TestBadInputRegisterFlood(t *testing.T) {
	s := beset(t, "regfl")
	victims := subscribe(t, s.c, "victim", 500)
	a := s.army(t)
	state := s.settledState(t)
	s.stand(t, func() {
		for i := range 10_000 {
			user := fmt.Sprint("unknown", i)
			if i%2 == 0 {
				user = victims[i/2%len(victims)]
			}
			a.send(t, i%5000, a.message(i%5000, "REGISTER", user))
		}
	})
	s.unchanged(t, state)
	if figure(t, s.n, "bellwether_backlog_delayed_total") == 0 {
		t.Error("no REGISTER had to wait")
	}
}

// Bad input (INVITE flood without credentials): the INVITEs use registered and other users' names,
// from few and from many sources; the cluster state does not change, and the few sources are
// banned.
//
//test:soak
func TestBadInputInviteFlood(t *testing.T) {
	s := beset(t, "invfl")
	a := s.army(t)
	state := s.settledState(t)
	s.stand(t, func() {
		for i := range 10_000 {
			who := 50_000 + i%2000
			if i%2 == 0 {
				who = 60_000
			}
			user := fmt.Sprint("unknown", i)
			if i%4 < 2 {
				user = s.user
			}
			a.send(t, who, a.message(who, "INVITE", user))
		}
	})
	s.unchanged(t, state)
	banned := netip.PrefixFrom(netip.AddrFrom4(soldier(60_000)), 32)
	if list := s.bans(t, s.n); len(list) != 1 || list[0].Prefix != banned || !list[0].Automatic || list[0].Node != "n1" {
		t.Errorf("bans are %+v", list)
	}
	if _, err := s.n.Admin.RemoveBan(within(t, 5*time.Second), banned); err != nil {
		t.Error(err)
	}
}

// Bad input (a flood of invented dialogs): requests carry made-up To tags and forged routing tokens
// in a registered user's name; that user and others register and call meanwhile.
//
//test:soak
func TestBadInputFloodOfInventedDialogs(t *testing.T) {
	s := beset(t, "dlgfl")
	a := s.army(t)
	state := s.settledState(t)
	methods := []string{"BYE", "INVITE", "UPDATE", "SUBSCRIBE", "MESSAGE"}
	s.stand(t, func() {
		for i := range 10_000 {
			who := 70_000 + i%3000
			msg := strings.Replace(a.message(who, methods[i%len(methods)], s.user), domain+">\r\nCall-ID", domain+fmt.Sprintf(">;tag=%d\r\nCall-ID", i), 1)
			if i%2 == 0 {
				msg = strings.Replace(msg, "\r\nCall-ID", fmt.Sprintf("\r\nRoute: <sip:d%032x@%s;lr>\r\nCall-ID", i, s.n.P()), 1)
			}
			a.send(t, who, msg)
		}
	})
	s.unchanged(t, state)
	if s.refusals(t, "forged-token") == 0 || s.refusals(t, "stranger-limited") == 0 {
		t.Error("not every sort of them was there")
	}
}

// clusterState is what tells whether anything was committed.
type clusterState struct {
	at          time.Time
	index, term float64
	users       int // assigned to workers
}

func (s *assault) state(t testing.TB) clusterState {
	t.Helper()
	st, err := s.n.Admin.Status(within(t, 5*time.Second))
	if err != nil {
		t.Fatal(err)
	}
	out := clusterState{
		at: time.Now(), index: figure(t, s.n, "bellwether_raft_applied_index"), term: figure(t, s.n, "bellwether_raft_term"),
	}
	for _, w := range st.Workers {
		out.users += w.Users
	}
	return out
}

// settledState is state once the nodes have committed where their call records are, which
// they do in their first seconds and after their first call.
func (s *assault) settledState(t testing.TB) clusterState {
	t.Helper()
	eventually.Empty(t, soak.Timeout(20*time.Second), func() string {
		st, copies := s.snapshot(t), 0
		for w := range st.Workers() {
			status, _ := st.CallRecordStatus(w.Node)
			if copies += len(status.Holders); !status.Copied {
				return fmt.Sprintf("the call records of %s are %+v", w.Node, status)
			}
		}
		if copies == 0 {
			return "the first call's record has no copy"
		}
		return ""
	})
	return s.state(t)
}

// snapshot reads the cluster state from a new backup.
func (s *assault) snapshot(t testing.TB) *state.State {
	t.Helper()
	made, err := s.n.Admin.Backup(within(t, 20*time.Second), filepath.Join(t.TempDir(), "backup"))
	if err != nil {
		t.Fatal(err)
	}
	key, err := backup.ReadKey(made.Key)
	if err != nil {
		t.Fatal(err)
	}
	b, err := backup.Verify(t.Context(), made.File, key, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	return b.State
}

// unchanged reports that more was committed than what the leader itself does: an
// empty entry each second to see whether its disk works, and one in each term.
func (s *assault) unchanged(t testing.TB, before clusterState) {
	t.Helper()
	now := s.state(t)
	if most := time.Since(before.at).Seconds() + 2 + 2*(now.term-before.term); now.index-before.index > most {
		t.Errorf("%g entries were committed, more than %g", now.index-before.index, most)
	}
	if now.users != before.users {
		t.Errorf("%d users are assigned, %d were", now.users, before.users)
	}
}

// bans lists what is banned and allowed, as a node tells.
func (s *assault) bans(t testing.TB, n *localcluster.Node) []api.Ban {
	t.Helper()
	l, err := n.Admin.Bans(within(t, 5*time.Second))
	if err != nil || len(l.Silent) > 0 {
		t.Fatalf("bans: %+v, %v", l, err)
	}
	return l.Bans
}

// Bad input (a flood from a registered phone): only its own flow is limited; another phone behind
// the same address is served, and so is the phone itself when it stops.
//
//test:soak
func TestBadInputFloodOfARegisteredPhone(t *testing.T) {
	s := beset(t, "phone")
	users := subscribe(t, s.c, "mad", 2)
	nat := freshNet()(1)
	mad := newWire(t, nat, s.n.P())
	mad.register(t, users[0])
	neighbour := newPhone(t, s.n, users[1], func(cfg *phone.Config) { cfg.LocalIP = nat })
	register(t, neighbour)
	s.stand(t, func() {
		for i := range 5000 {
			mad.send(t, text(mad.initial("MESSAGE", "sip:nobody@"+domain), ""))
			if i%50 == 49 {
				<-time.After(5 * time.Millisecond)
			}
		}
	})
	register(t, neighbour)
	talk(t, neighbour, s.user)
	if s.refusals(t, "flow-limited") == 0 {
		t.Error("the phone that flooded was not limited")
	}
	if m := mad.ask(t, text(mad.request("OPTIONS", "sip:"+s.n.P().String(), users[0]), ""), soak.Timeout(20*time.Second)); m == nil || m.status != 200 {
		t.Errorf("afterwards it is answered %+v", m)
	}
	if list := s.bans(t, s.n); len(list) != 0 {
		t.Errorf("bans are %+v", list)
	}
}

// Bad input (bans by an operator): a ban, and its removal, apply on all nodes within a second, also
// to registered phones; an allowed source is not limited.
func TestBadInputBansHoldOnAllNodes(t *testing.T) {
	t.Parallel() // it sends no flood
	s := beset(t, "banop")
	user := subscribe(t, s.c, "outlaw", 1)[0]
	addr := freshNet()
	outlaw := newWire(t, addr(1), s.n.P())
	outlaw.register(t, user)
	answered := func(n *localcluster.Node) bool {
		outlaw.to = n.P()
		outlaw.send(t, text(outlaw.request("OPTIONS", "sip:"+n.P().String(), user), ""))
		got := outlaw.receive(t, 300*time.Millisecond)
		for more := got; more != ""; { // of retransmissions and earlier ones
			more = outlaw.receive(t, time.Millisecond)
		}
		return got != ""
	}
	all := func(want bool) {
		t.Helper()
		changed := time.Now()
		for _, n := range s.c.Nodes {
			eventually.Empty(t, soak.Timeout(5*time.Second), func() string {
				if answered(n) != want {
					return fmt.Sprintf("node %s answers: %v", n.Name, !want)
				}
				return ""
			})
		}
		t.Logf("all nodes answer %v after %v", want, time.Since(changed).Round(time.Millisecond))
	}
	all(true)
	run := func(n *localcluster.Node, args ...string) ran {
		t.Helper()
		return bellwether(t, "", append([]string{"--socket", n.AdminSocket()}, args...)...)
	}
	net24, err := addr(1).Prefix(24)
	if err != nil {
		t.Fatal(err)
	}
	if r := run(s.c.Node("n2"), "ban", "add", net24.String(), "--for", "1h", "--reason", "a test"); r.code != 0 {
		t.Fatalf("%+v", r)
	}
	all(false)
	for _, n := range s.c.Nodes {
		if list := s.bans(t, n); len(list) != 1 || list[0].Prefix != net24 || list[0].Hits == 0 || list[0].Reason != "a test" {
			t.Errorf("node %s lists %+v", n.Name, list)
		}
	}
	if r := run(s.n, "ban", "add", "--allow", addr(1).String()); r.code != 0 {
		t.Fatalf("%+v", r)
	}
	all(true)
	for _, b := range s.bans(t, s.n) {
		if r := run(s.c.Node("n3"), "ban", "remove", b.Prefix.String()); r.code != 0 {
			t.Fatalf("%+v", r)
		}
	}
	all(true)
	if r := run(s.n, "ban", "add", s.n.Address.String()); r.code != 1 {
		t.Errorf("a node's own address: %+v", r)
	}
	if list := s.bans(t, s.n); len(list) != 0 {
		t.Errorf("left are %+v", list)
	}
}
