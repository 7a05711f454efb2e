//go:build integration || soak

package release

import (
	"context"
	"encoding/json"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

const clusterDomain = "release.test"

var localhost = netip.MustParseAddr("127.0.0.1")

// release is a folder of testdata. Its README.md describes the files.
type release struct {
	name     string // the commit
	dir      string // absolute
	contents contents
	binary   string // runs on the stored data; set by eachStored
}

// contents is contents.json. The maps hold, by command, what it prints.
type contents struct {
	RegisteredUntil string `json:"registered_until"`
	Phones          []account
	State           map[string]any
	NodeOnly        map[string]any `json:"node_only"`
	Registered      map[string]any

	// The first release has none of these.
	Trunk     *trunk
	Voicemail *voicemail
	PN        *storedPN

	Services *services // since 07e0b42
}

// releaseNames lists the folders of testdata.
func releaseNames() (names []string, err error) {
	entries, err := os.ReadDir("testdata")
	for _, e := range entries {
		if e.IsDir() {
			names = append(names, e.Name())
		}
	}
	return names, err
}

func anyRelease(*release) bool { return true }

// eachReleaseWith runs test for the releases that match, of which there must be one.
func eachReleaseWith(t *testing.T, match func(*release) bool, test func(*testing.T, *release)) {
	names, err := releaseNames()
	check(t, err)
	matched := false
	for _, name := range names {
		r := loadRelease(t, name)
		if match(r) {
			matched = true
			t.Run(name, func(t *testing.T) { test(t, r) })
		}
	}
	if !matched {
		t.Fatal("no such release in testdata")
	}
}

func loadRelease(t *testing.T, name string) *release {
	dir, err := filepath.Abs(filepath.Join("testdata", name))
	check(t, err)
	r := &release{name: name, dir: dir}
	decodeFile(t, filepath.Join(dir, "contents.json"), &r.contents)
	dropTimeOfDay(r.contents.NodeOnly)
	if pn := r.contents.PN; pn != nil {
		dropTimeOfDay(pn.State)
	}
	return r
}

// dropTimeOfDay removes whether an attendant was open when the release was recorded. Its hours
// are stored, and compared as part of its menu.
func dropTimeOfDay(outputs map[string]any) {
	for line, printed := range outputs {
		if attendant, ok := printed.(map[string]any); ok && strings.HasPrefix(line, "attendant show") {
			delete(attendant, "open")
		}
	}
}

func decodeFile(t *testing.T, file string, into any) {
	t.Helper()
	decoder := json.NewDecoder(strings.NewReader(readFile(t, file)))
	decoder.DisallowUnknownFields() // a new section needs a test
	check(t, decoder.Decode(into))
}

func (r *release) domain(t *testing.T) string {
	var status struct{ Domain string }
	convert(t, r.contents.State["status"], &status)
	return status.Domain
}

// first reports whether r is the first release, which has no short user names.
func (r *release) first() bool { return r.name == "87528a0" }

// hasFullBackups reports whether r backs up voicemail and call records, and also a ring.
func (r *release) hasFullBackups() bool { return !r.first() && r.name != chunkRelease }

// node is a node under test.
type node struct {
	*localcluster.Node
	cluster *localcluster.Cluster
	binary  string
	dir     string // in which commands run
	domain  string
	pnDir   string // if set, commands go to that PN
}

// unpack returns the stored node, not started, with its files in a new directory.
func (r *release) unpack(t *testing.T) *node {
	t.Helper()
	var workers []struct{ ID string }
	convert(t, r.contents.State["worker list"], &workers)
	spec := localSpec(r.domain(t), 1)
	spec.Binary, spec.Bare, spec.Nodes[0].Workers = r.binary, true, nil
	for _, w := range workers {
		spec.Nodes[0].Workers = append(spec.Nodes[0].Workers, w.ID)
	}
	n := r.nodeOf(e2e.Create(t, spec), 0)
	_, err := output(exec.Command("tar", "-xzpf", filepath.Join(r.dir, "node.tar.gz"), "--no-same-owner", "-C", filepath.Dir(n.ConfigFile())))
	check(t, err)
	config := readFile(t, n.ConfigFile())
	for stored, own := range map[string]string{"/var/lib/bellwether": n.DataDir(), "/run/bellwether": n.RunDir()} {
		if !strings.Contains(config, stored) {
			t.Fatalf("the stored configuration does not name %s:\n%s", stored, config)
		}
		config = strings.ReplaceAll(config, stored, own)
	}
	check(t, os.WriteFile(n.ConfigFile(), []byte(config), 0o600))
	return n
}

func (r *release) nodeOf(c *localcluster.Cluster, i int) *node {
	return &node{Node: c.Nodes[i], cluster: c, binary: c.Spec.Binary, dir: r.dir, domain: c.Spec.Domain}
}

// localSpec is a cluster on 127.0.0.1 and the following addresses, with the default ports.
func localSpec(domain string, nodes int) localcluster.Spec {
	spec := localcluster.Spec{Domain: domain, PortP: 5060, PortI: 4060, PortS: 6060, PortNode: 7400, PortHTTP: 9090}
	address := localhost
	for _, n := range "12345"[:nodes] {
		id := string(n)
		spec.Nodes = append(spec.Nodes, localcluster.NodeSpec{Name: "n" + id, Address: address, Workers: []string{"p" + id, "i" + id, "s" + id}})
		address = address.Next()
	}
	return spec
}

// start starts the stored node, and checks that its trunk registers.
func (r *release) start(t *testing.T, n *node) {
	t.Helper()
	if k := r.contents.Trunk; k != nil {
		defer k.wantRegister(t, k.listen(t))
	}
	check(t, n.cluster.Start())
	check(t, n.cluster.WaitReady(hangContext(t)))
}

// run runs a command line of words, without quoting, against the node.
func (n *node) run(t *testing.T, line string) ([]byte, error) {
	cmd := exec.CommandContext(hangContext(t), n.binary, strings.Fields(line)...)
	if n.pnDir == "" {
		cmd.Args = append(cmd.Args, "-c", n.ConfigFile())
	} else {
		cmd.Args = append(cmd.Args, "--dir", n.pnDir)
	}
	cmd.Dir = n.dir
	return output(cmd)
}

func (n *node) mustRun(t *testing.T, line string) []byte {
	t.Helper()
	out, err := n.run(t, line)
	check(t, err)
	return out
}

// hangContext ends when waiting any longer means a hang.
func hangContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), soak.HangTimeout)
	t.Cleanup(cancel)
	return ctx
}

// checkSoon polls a condition that changes nothing. What workers report
// reaches the admin API and the metrics a moment later. Once the test has
// failed it does not wait, so that one removed field costs one timeout.
func checkSoon(t *testing.T, what string, condition func() error) {
	t.Helper()
	timeout := soak.HangTimeout
	if t.Failed() {
		timeout = 0
	}
	if err := eventually.Poll(timeout, condition); err != nil {
		t.Errorf("%s: %v", what, err)
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	check(t, err)
	return string(text)
}
