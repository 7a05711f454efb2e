package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
)

// TestWhichClusterIsMeant: what the command line names comes first, then the
// environment, then a node on this machine, then the file in the home directory.
func TestWhichClusterIsMeant(t *testing.T) {
	home := t.TempDir()
	t.Setenv("XDG_CONFIG_HOME", home)
	own := filepath.Join(home, "bellwether", "access.pem")
	if err := os.Mkdir(filepath.Dir(own), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(own, []byte("mine"), 0o600); err != nil {
		t.Fatal(err)
	}
	socket := node(t, cluster())
	const here = "n1" // the status of the node behind the socket
	for _, tt := range []struct{ name, args, variable, want string }{
		{"nothing is named, and no node is configured", "status", "", own + " is not an access file"},
		{"a file", "status --access /a.pem", "/b.pem", "there is no /a.pem; name the file"},
		{"a file by the environment", "status", "/b.pem", "there is no /b.pem; name the file"},
		{"a host, and a file by the environment", "status --cluster h", "/b.pem", "there is no /b.pem; name the file"},
		{"a host", "status --cluster h", "", own + " is not an access file"},
		{"a host, and a configuration", "status --cluster h -c /c.yaml", "", own + " is not an access file"},
		{"a socket", "status --socket " + socket, "/b.pem", here},
		{"a configuration", "status -c /c.yaml", "/b.pem", "/c.yaml"},
		{"a socket and a host", "status --cluster h --socket " + socket, "", "use only one of them"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Setenv(accessVariable, tt.variable)
			if r := run(t, Hooks{}, "", strings.Fields(tt.args)...); !strings.Contains(r.out+r.err, tt.want) {
				t.Errorf("got %+v, want %q", r, tt.want)
			}
		})
	}
	if err := os.Chmod(own, 0o644); err != nil {
		t.Fatal(err)
	}
	run(t, Hooks{}, "", "status", "--cluster", "h").is(t, "", "bellwether: others can read "+own+", which contains a private key; run chmod 600 "+own+"\n", Failed)
}

func TestAccessIsGrantedListedAndRevoked(t *testing.T) {
	dir := t.TempDir()
	config := filepath.Join(dir, "n1.yaml")
	text := "node: {name: n1, data_dir: " + filepath.Join(dir, "data") + ", run_dir: " + dir + "}\n" +
		"cluster: {address: 192.0.2.1:7400, controllers: [{name: n1, address: 192.0.2.1:7400}]}\nsip: {domain: example.test, address: 192.0.2.1}\n"
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, "alice.pem")
	grant := func(more ...string) result {
		return run(t, Hooks{}, "", append([]string{"access", "grant", "alice", "-c", config, "-o", file}, more...)...)
	}
	if r := grant(); r.code != Failed || !strings.Contains(r.err, "belongs to no cluster yet") {
		t.Errorf("without the authority: %+v", r)
	}
	if r := run(t, Hooks{}, "", "cluster", "init", "-c", config); r.code != OK {
		t.Fatal(r.err)
	}
	for _, tt := range []struct{ args, want string }{
		{"--role root", `there is no role "root"; write --role viewer, operator or administrator`},
		{"--days 0", "access cannot last 0 days"},
		{"", "no node is running here"}, // and no file is left that looks as if it were good
	} {
		if r := grant(strings.Fields(tt.args)...); r.code == OK || !strings.Contains(r.err, tt.want) {
			t.Errorf("grant %s: %+v, want %q", tt.args, r, tt.want)
		}
		if _, err := os.Stat(file); err == nil {
			t.Errorf("grant %s leaves a file", tt.args)
		}
	}
	other := node(t, &admintest.Source{State: api.Status{Cluster: "c9", Name: "other"}})
	if r := grant("--socket", other); r.code != Failed || !strings.Contains(r.err, "belongs to cluster other (c9), but the local certificate authority to cluster ") {
		t.Errorf("grant in another cluster: %+v", r)
	}
	if all, err := api.New(other).Grants(t.Context()); err != nil || len(all) > 0 {
		t.Errorf("another cluster knows %+v, %v", all, err)
	}
	socket := node(t, &admintest.Source{})
	if r := grant("--role", "operator", "--days", "30", "--socket", socket); r.code != OK || !strings.Contains(r.out, "lets alice work as operator until ") {
		t.Errorf("grant: %+v", r)
	}
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file is %v, %v, want mode 0600", info, err)
	}
	if r := grant("--socket", socket); r.code != Failed || !strings.Contains(r.err, "alice.pem exists; remove it") {
		t.Errorf("grant over a file: %+v", r)
	}
	all, err := api.New(socket).Grants(t.Context())
	if err != nil || len(all) != 1 || all[0].Name != "alice" || all[0].Role != api.Operator || time.Until(all[0].Until).Round(time.Hour) != 30*24*time.Hour {
		t.Errorf("the cluster knows %+v, %v", all, err)
	}
	if r := run(t, Hooks{}, "", "access", "list", "--socket", socket); r.code != OK || !strings.Contains(r.out, "alice  operator") {
		t.Errorf("list: %+v", r)
	}
	run(t, Hooks{}, "", "access", "revoke", "alice", "--socket", socket).is(t, "remote access of alice is revoked\n", "", OK)
	if r := run(t, Hooks{}, "", "access", "revoke", "alice", "--socket", socket); r.code != Failed {
		t.Errorf("revoke again: %+v", r)
	}
}
