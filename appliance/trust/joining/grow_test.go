package joining

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/consensus"
	"bellwether/controller/failover/membership"
	"bellwether/controller/machine"
	"bellwether/controller/mesh"
	"bellwether/controller/state"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// configOf is the configuration of node n with an empty data directory, after pairs of replacements.
func configOf(t testing.TB, n int, replace ...string) *config.Config {
	t.Helper()
	text := fmt.Sprintf("node: {name: n%d}\ncluster: {address: 127.0.0.%[1]d:7400}\nsip: {domain: example.test, address: 192.0.2.1%[1]d}\nworkers: [{id: s%[1]d, kind: s-cscf}]\n", n)
	cfg, err := config.Parse("f", []byte(strings.NewReplacer(replace...).Replace(text)))
	must(t, err)
	cfg.Node.DataDir = t.TempDir()
	return cfg
}

func (f *founder) invite(t *testing.T, node string) string {
	t.Helper()
	cfg := configOf(t, 1)
	cfg.Node.DataDir, cfg.Cluster.Address = filepath.Dir(f.book.Dir), f.addr
	issued, err := Invite(cfg, f.cluster.members.Get(), Invitation{Node: node})
	must(t, err)
	return issued.Text
}

func (f *founder) change(t *testing.T, changes ...membership.Change) {
	t.Helper()
	for _, change := range changes {
		_, err := f.cluster.ChangeMembership(t.Context(), change)
		must(t, err)
	}
}

func (c *cluster) set(failure error, up string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failure, c.up = failure, up
}

func joinNode(t *testing.T, cfg *config.Config, token string) error {
	_, err := JoinNode(t.Context(), machine.Machine{}, cfg, token)
	return err
}

func TestARefusedNewcomerKeepsItsToken(t *testing.T) {
	f := found(t)
	token := f.invite(t, "n4")
	used := configOf(t, 4)
	must(t, os.MkdirAll(filepath.Join(used.Node.DataDir, "raft", "snapshots"), 0o700))
	for _, tt := range []struct {
		cfg        *config.Config
		failure    error
		code, says string
	}{
		{configOf(t, 4, "127.0.0.4", "127.0.0.2"), nil, duplicate, "cluster address of node n2"},
		{configOf(t, 4, "192.0.2.14", "192.0.2.11"), nil, duplicate, "service address of node n1"},
		{configOf(t, 4, "s4", "s1"), nil, duplicate, "already has a worker s1"},
		{configOf(t, 4, "example", "other"), nil, otherDomain, "example.test, not other.test"},
		{configOf(t, 4, "127.0.0.4", "192.0.2.4"), nil, loopback, "cluster.address of node n1"},
		{configOf(t, 4, "192.0.2.14", "127.0.0.4"), nil, loopback, "sip.address is the loopback"},
		{used, nil, oldData, "raft holds data of an earlier node"},
		{configOf(t, 4), context.DeadlineExceeded, noQuorum, "with the same token"},
		{configOf(t, 4), consensus.ErrUpgradePending, olderVersion, "upgrade pending"},
	} {
		f.cluster.set(tt.failure, "")
		refused(t, joinNode(t, tt.cfg, token), tt.code, tt.says)
	}
	f.cluster.set(nil, "")
	parsed, err := ParseToken(token)
	must(t, err)
	for _, older := range []*Applicant{nil, {Version: state.MembershipVersion - 1}} {
		_, err = Join(t.Context(), parsed, Machine{Node: "n4", Role: pki.Controller, Applicant: older})
		refused(t, err, olderVersion, "older release")
	}
	_, err = Join(t.Context(), parsed, Machine{Node: "n4", Role: pki.Controller, Applicant: &Applicant{Version: consensus.MinPeerVersion - 1}})
	refused(t, err, olderVersion, "by way of 0.3.0")
	cfg := configOf(t, 4)
	must(t, joinNode(t, cfg, token))
	if m, err := identity.Members(cfg); err != nil || m.Revision != 1 || len(m.Members) != 4 || !identity.Begun(cfg.Node.DataDir) {
		t.Errorf("the newcomer has %+v, %v", m, err)
	}
}

func TestAFullClusterRefusesANode(t *testing.T) {
	f := found(t)
	last, surplus := f.invite(t, "n4"), f.invite(t, "n5")
	f.change(t, func(m *state.Membership) error { // also the largest reply
		for i := len(m.Members); i < state.MaxMembers-1; i++ {
			m.Members = append(m.Members, state.Member{Name: fmt.Sprintf("m%031d", i), Addr: fmt.Sprintf("127.0.1.%d:7400", i)})
		}
		m.Revoked = map[string]int64{}
		for i := range state.MaxRevoked {
			m.Revoked[fmt.Sprintf("r%031d", i)] = time.Now().Unix()
		}
		return nil
	})
	must(t, joinNode(t, configOf(t, 4), last))
	refused(t, joinNode(t, configOf(t, 5), surplus), clusterFull, "32 nodes")
	_, err := Invitation{Node: "n6"}.Check("n1", f.cluster.members.Get())
	refused(t, err, clusterFull)
}

func TestAnInterruptedJoinIsRepeatedWithItsToken(t *testing.T) {
	f := found(t)
	cfg, token := configOf(t, 4), f.invite(t, "n4")
	obstacle := filepath.Join(cfg.Node.DataDir, identity.MembersFile)
	must(t, os.Mkdir(obstacle, 0o700))
	if err := joinNode(t, cfg, token); err == nil || !f.cluster.members.Has("n4") {
		t.Fatalf("the join did not fail after its commit: %v", err)
	}
	refused(t, joinNode(t, configOf(t, 4), token), usedToken)
	must(t, os.Remove(obstacle))
	must(t, joinNode(t, cfg, token))
	_, err := identity.Load(cfg.Node.DataDir, "n4")
	must(t, err)
}

func TestAMembersNameIsTakenOnlyByItsReplacement(t *testing.T) {
	f := found(t)
	must(t, joinNode(t, configOf(t, 4), f.invite(t, "n4")))
	f.change(t, membership.Activate("n4"))
	early, moved := f.invite(t, "n4"), configOf(t, 4, "127.0.0.4", "127.0.0.9")
	f.cluster.set(nil, "n4")
	refused(t, joinNode(t, configOf(t, 4), early), duplicate, "which is up")
	f.cluster.set(nil, "")
	refused(t, joinNode(t, moved, early), duplicate, "bellwether node replace n4")

	ahead := time.Now().Add(10 * time.Minute) // the clock of the node that revokes
	f.change(t, membership.Replace("n4", ahead))
	refused(t, joinNode(t, moved, early), expiredToken, "removed or replaced")
	must(t, joinNode(t, moved, f.invite(t, "n4")))
	cert, err := pki.LoadNode(identity.Dir(moved.Node.DataDir))
	must(t, err)
	if issued := mesh.IssuedAt(cert.Leaf); issued.Unix() != ahead.Unix()+1 {
		t.Errorf("issued at %v, revoked until %v", issued, ahead)
	}
	early = f.invite(t, "n4")
	refused(t, joinNode(t, configOf(t, 4), early), duplicate, "at 127.0.0.9:7400")
	f.change(t, membership.Delete("n4", time.Now()))
	refused(t, joinNode(t, configOf(t, 4), early), expiredToken, "removed or replaced")
}

func TestAMemberRejoinsWithoutAQuorum(t *testing.T) {
	f := found(t)
	f.change(t, membership.Replace("n3", time.Now()))
	f.cluster.set(context.DeadlineExceeded, "")
	must(t, joinNode(t, configOf(t, 2), f.invite(t, "n2")))
	must(t, joinNode(t, configOf(t, 3), f.invite(t, "n3")))
}

func TestOnlyAVoterGetsTheCAKey(t *testing.T) {
	f := found(t)
	for node, want := range map[string]bool{"n2": true, "n3": false, "n9": false} {
		data := t.TempDir()
		k := KeyCopy{DataDir: data, Node: node, Dial: f.node(t, data, node).Dial, Log: slog.New(slog.DiscardHandler)}
		k.fetch(t.Context(), f.members())
		info, err := os.Stat(filepath.Join(identity.CADir(data), pki.CAKeyFile))
		if (err == nil) != want || want && info.Mode().Perm() != 0o600 {
			t.Errorf("the key on %s: %v, %v", node, info, err)
		}
	}
	_, err := f.server.answer(t.Context(), request{Ask: askKey}, "", netip.MustParseAddr("192.0.2.9"), time.Now())
	refused(t, err, "not_a_voter")

	foreign, lifetime, err := found(t).ca.Export()
	must(t, err)
	if dir := t.TempDir(); pki.ImportCA(dir, f.book.Dir, foreign, lifetime) == nil || Founder(dir) {
		t.Error("the key of another CA is saved")
	}
}

func TestARemovedNodeNeitherRenewsNorDeletesTheLastKey(t *testing.T) {
	f := found(t)
	r := renewer(t, f)
	must(t, f.ca.Save(r.CADir))
	f.mesh.Handle(consensus.APIProtocol)
	f.mesh.SetMembers(nil, map[string]int64{"n2": time.Now().Unix()})
	if _, err := r.Renew(t.Context()); !errors.Is(err, consensus.ErrRemoved) {
		t.Errorf("renewal: %v", err)
	}
	k := KeyCopy{DataDir: filepath.Dir(r.Dir), Node: "n2", Cluster: &cluster{members: membership.NewWatcher(f.members())}}
	must(t, f.mesh.Close())
	if err := k.Delete(t.Context()); err == nil || !Founder(r.CADir) {
		t.Errorf("the last copy is gone: %v", err)
	}
}

func TestATokenSaysWhatBecomesOfTheVotes(t *testing.T) {
	for _, tt := range []struct {
		members, voters int
		role, want      string
	}{
		{1, 1, pki.Controller, "will not vote; until the cluster has 3 controllers"},
		{2, 1, pki.Controller, "then has 3 voters, of which 1 may fail"},
		{2, 1, pki.Worker, "will not vote"},
		{2, 3, pki.Worker, "then has 3 voters"},
		{3, 3, pki.Controller, "keeps 3 voters"},
		{4, 3, pki.Controller, "then has 5 voters, of which 2 may fail"},
		{6, 5, pki.Controller, "keeps 5 voters"},
	} {
		m := state.Membership{Members: make([]state.Member, tt.members), Voters: tt.voters}
		if got := Effects(configOf(t, 1), m, "new", tt.role)[0]; !strings.Contains(got, tt.want) {
			t.Errorf("%+v: %s", tt, got)
		}
	}
}

// FuzzApplicant: whatever a machine says of itself, it takes no other node's address.
func FuzzApplicant(f *testing.F) {
	seed, err := json.Marshal(applicantOf(configOf(f, 4)))
	must(f, err)
	f.Add(seed)
	f.Add([]byte(`{"version":3,"domain":"example.test","address":"[::ffff:127.0.0.1]:7400","service":"::2"}`))
	f.Fuzz(func(t *testing.T, in []byte) {
		c := newCluster(t)
		m, err := (&Server{Cluster: c}).commit(t.Context(), request{Node: "n4", Applicant: in}, c.members.Get())
		if (err == nil) != c.members.Has("n4") || err == nil && m.Validate() != nil {
			t.Errorf("%+v, %v", m, err)
		}
	})
}
