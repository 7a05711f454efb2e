package backup

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/config"
	"bellwether/controller/consensus"
	"bellwether/controller/state"
)

func cluster(t testing.TB) *state.State {
	t.Helper()
	n := state.Node{Name: "n1", ClusterAddr: "10.0.0.1:7400", Service: netip.MustParseAddr("10.0.0.1"), Controller: true, P: 5060, I: 4060, S: 6060}
	cmds := []state.Command{
		{Init: &state.Init{ClusterID: "c1", Name: "lab", Secret: make([]byte, 32)}}, {PutNode: &n},
		{PutWorker: &state.Worker{ID: "p1", Kind: state.PCSCF, Node: "n1"}},
		{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{{
			IMPI: "alice@x", Realm: "x", HA1: state.HA1{"MD5": strings.Repeat("0a", 16)}, Identities: []state.Identity{{URI: "sip:alice@x"}},
		}}}},
		{Assign: &state.Assign{Kind: state.PCSCF, User: "sip:alice@x"}},
	}
	st, results := state.New().Apply(7, cmds)
	for i, r := range results {
		if err := r.Check(); err != nil {
			t.Fatalf("command %d: %v", i, err)
		}
	}
	return st
}

func must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// node has a configuration and the key of a certificate authority.
func node(t testing.TB) *config.Config {
	dir := t.TempDir()
	must(t, os.Mkdir(dir+"/ca", 0o700), os.WriteFile(dir+"/ca/ca.key", []byte("its key"), 0o600), os.WriteFile(dir+"/yaml", []byte("half edi"), 0o600))
	return &config.Config{Text: "its file", File: dir + "/yaml", Node: config.Node{Name: "n1", DataDir: dir}}
}

func opened(t testing.TB, path string) Backup {
	b, err := Verify(t.Context(), path, KeyOf(cluster(t)), nil)
	t.Cleanup(b.Close)
	must(t, err)
	return b
}

func made(t testing.TB) (path string, m Manifest) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "b")
	m, err := Create(t.Context(), path, node(t), "v1", cluster(t), time.Unix(1, 0), Source{})
	if err != nil {
		t.Fatal(err)
	}
	return path, m
}

func TestABackupHoldsTheClusterState(t *testing.T) {
	path, m := made(t)
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file: %v, %v", info, err)
	}
	b, err := Verify(t.Context(), path, KeyOf(cluster(t)), nil)
	got, st := b.Manifest, b.State
	if err != nil || fmt.Sprint(got) != fmt.Sprint(m) || got.Subscribers != 1 || got.Workers != 1 || got.Index != 7 {
		t.Fatalf("Verify = %+v, %v, want %+v", got, err, m)
	}
	if sub, ok := st.Subscriber("alice@x"); !ok || sub.HA1["MD5"] == "" {
		t.Error("the subscriber lost its secret")
	}
	if _, err := Create(t.Context(), path, node(t), "v1", cluster(t), time.Now(), Source{}); !errors.Is(err, os.ErrExist) {
		t.Errorf("a backup was overwritten: %v", err)
	}
	absent := filepath.Join(t.TempDir(), "absent")
	if _, err := Create(t.Context(), filepath.Join(absent, "b"), node(t), "v1", cluster(t), time.Now(), Source{}); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a folder that was misspelt: %v", err)
	}
	if _, err := os.Stat(absent); err == nil {
		t.Error("a folder that was misspelt was made")
	}
	if _, err := Create(t.Context(), "b", node(t), "v1", cluster(t), time.Now(), Source{}); err == nil {
		t.Error("a relative path was taken")
	}
}

func TestABackupOfALaterVersionOrAnotherClusterIsRefused(t *testing.T) {
	path, _ := made(t)
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	later := bytes.Replace(whole, fmt.Appendf(nil, `"schema": %d`, state.Version), []byte(`"schema": 9`), 1)
	if _, err := read(bytes.NewReader(later), int64(len(later)), "", io.Discard); !errors.Is(err, ErrNewer) || !strings.Contains(err.Error(), `use version "v1" or a later one`) {
		t.Errorf("a later schema: %v", err)
	}
	dir := t.TempDir()
	if _, err := opened(t, path).Restore(t.Context(), Target{DataDir: dir, Node: "n1", ClusterID: "c2", Controllers: []string{"n1"}}); !errors.Is(err, ErrForeign) {
		t.Errorf("another cluster: %v", err)
	}
	if entries, err := os.ReadDir(dir); err != nil || len(entries) > 0 {
		t.Errorf("a refused restore left %v, %v", entries, err)
	}
}

// The stores of registrations do not come back with the cluster state, so nobody
// who was assigned to a worker is registered there.
func TestAfterARestoreNobodyIsRegistered(t *testing.T) {
	path, _ := made(t)
	dir := t.TempDir()
	if _, err := opened(t, path).Restore(t.Context(), Target{DataDir: dir, Node: "n1", ClusterID: "c1", Controllers: []string{"n1"}}); err != nil {
		t.Fatal(err)
	}
	r, err := consensus.Survey(filepath.Join(dir, "raft"), "n1", "c1")
	if err != nil || r.State.SubscriberCount() != 1 {
		t.Fatalf("Survey = %+v, %v", r, err)
	}
	for user, g := range r.State.Assignments(state.PCSCF) {
		t.Errorf("%s is assigned to group %d", user, g)
	}
	for g := range r.State.Groups() {
		if g.Users != 0 {
			t.Errorf("group %d has %d users", g.ID, g.Users)
		}
	}
}

func TestARestoreSetsAsideWhatWasThere(t *testing.T) {
	path, _ := made(t)
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "store"), 0o700); err != nil {
		t.Fatal(err)
	}
	for i, want := range []int{1, 2} { // first the store, then also the log that the first one made
		r, err := opened(t, path).Restore(t.Context(), Target{DataDir: dir, Node: "n1", ClusterID: "c1", Controllers: []string{"n1"}})
		if err != nil || len(r.Aside) != want {
			t.Fatalf("restore %d: %+v, %v", i, r, err)
		}
	}
}

func FuzzRead(f *testing.F) {
	path, _ := made(f)
	whole, err := os.ReadFile(path)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(whole)
	f.Add(whole[:600])
	f.Fuzz(func(t *testing.T, b []byte) {
		_, _ = read(bytes.NewReader(b), int64(len(b)), KeyOf(cluster(t)), io.Discard)
	})
}

func TestOnlyTheKeyOpensABackupAndThenItMakesTheNode(t *testing.T) {
	path, _ := made(t)
	whole, err := os.ReadFile(path)
	if _, refused := Verify(t.Context(), path, "another", nil); err != nil || !errors.Is(refused, ErrKey) || bytes.Contains(whole, []byte("alice")) {
		t.Errorf("it can be read without its key: %v, %v", err, refused)
	}
	n, dir := opened(t, path), t.TempDir()
	n.Node.Files["../outside"] = []byte("x")
	must(t, os.MkdirAll(dir+"/data/ca", 0o700), os.WriteFile(dir+"/data/ca/ca.key", []byte("its k"), 0o600))
	must(t, n.Settle(&config.Config{File: dir + "/yaml", Node: config.Node{DataDir: dir + "/data"}}))
	for file, want := range map[string]string{"yaml": "its file", "data/ca/ca.key": "its key", "outside": ""} {
		if got, _ := os.ReadFile(filepath.Join(dir, file)); string(got) != want {
			t.Errorf("%s has %q, want %q", file, got, want)
		}
	}
}
