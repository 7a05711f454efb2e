//go:build integration || soak

package acceptance

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/e2e"
)

// TestRemoteAccessAsThePageSays runs the commands of the page as they are written,
// but for the address of the second node.
func TestRemoteAccessAsThePageSays(t *testing.T) {
	t.Parallel()
	c := sharedCluster(t)
	page, err := os.ReadFile("../../../docs/operate/remote-access.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## Access files\n")
	section, _, _ = strings.Cut(section, "\n## ")
	blocks := regexp.MustCompile("(?s)```\n(.*?)```").FindAllStringSubmatch(section, -1)
	if len(blocks) != 3 {
		t.Fatalf("the page has %d blocks of commands, want 3", len(blocks))
	}
	dir := shortDir(t)
	run := func(script string, env ...string) string {
		t.Helper()
		cmd := exec.CommandContext(within(t, 30*time.Second), "sh", "-ec", strings.ReplaceAll(script, "192.0.2.2", c.Nodes[1].Address.String()))
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), append(env, "HOME="+dir, "XDG_CONFIG_HOME=", "PATH="+filepath.Dir(e2e.Binary(t))+":"+os.Getenv("PATH"))...)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
		return string(out)
	}
	founder := "BELLWETHER_CONFIG=" + c.Nodes[0].ConfigFile()
	if out := run(blocks[0][1], founder); !strings.Contains(out, "alice.pem lets alice work as operator until ") {
		t.Errorf("grant prints %s", out)
	}
	if out := run(blocks[1][1]); !strings.Contains(out, "alice@n2, operator") && !strings.Contains(out, "alice@n1, operator") {
		t.Errorf("outside, alice sees %s", out)
	}
	if out := run(blocks[2][1], founder); !strings.Contains(out, "alice") || !strings.Contains(out, "operator") || !strings.Contains(out, "remote access of alice is revoked") {
		t.Errorf("list and revoke print %s", out)
	}
	file := filepath.Join(dir, ".config", "bellwether", "access.pem")
	if r := bellwether(t, "", "status", "--access", file); r.code != 1 || !strings.HasPrefix(r.err, "bellwether: you have no access to this cluster, or it has expired or been revoked; ") {
		t.Errorf("once revoked: %+v", r)
	}
}

// TestAViewerFromOutsideChangesNothing: what is refused is refused by the nodes.
//
//test:soak
func TestAViewerFromOutsideChangesNothing(t *testing.T) {
	t.Parallel()
	c := sharedCluster(t)
	file := filepath.Join(shortDir(t), "vera.pem")
	does(t, "", "access", "grant", "vera", "--role", "viewer", "-c", c.Nodes[0].ConfigFile(), "-o", file)
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file is %v, %v, want mode 0600", info, err)
	}
	worker := c.Spec.Nodes[0].Workers[0]
	if out := does(t, "", "worker", "pause", worker, "--dry-run", "--access", file); !strings.Contains(out, worker) {
		t.Errorf("the plan that a viewer sees: %s", out)
	}
	for _, command := range []string{
		"worker pause " + worker + " --yes",
		"subscriber export", "settings set ha.giveback manual", "ban add 203.0.113.7", "backup create",
		"reload", "access revoke vera",
	} {
		r := bellwether(t, "", append(strings.Fields(command), "--access", file, "--json")...)
		if r.code != 1 || !strings.Contains(r.err, `"code":"forbidden"`) || !strings.Contains(r.err, "and yours is viewer") {
			t.Errorf("%s: %+v", command, r)
		}
	}
	if log := does(t, "", "audit", "--access", file); !strings.Contains(log, "access grant") || strings.Contains(log, "vera@") {
		t.Errorf("by the audit log she did something:\n%s", log)
	}
}

func TestARestoreLetsNoRevokedAdministratorBackIn(t *testing.T) {
	t.Parallel()
	c := start(t, workersOf{"n1": {"p1", "i1", "s1"}}, nil)
	n, dir := c.Node("n1"), shortDir(t)
	atNode := func(args ...string) ran {
		t.Helper()
		r := bellwether(t, "", append(args, "-c", n.ConfigFile())...)
		if r.code != 0 {
			t.Fatalf("%v: %+v", args, r)
		}
		return r
	}
	admits := func(want ...string) {
		t.Helper()
		var got []string
		for _, name := range []string{"leaver", "stayer"} {
			if bellwether(t, "", "status", "--access", filepath.Join(dir, name)).code == 0 {
				got = append(got, name)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("the files of %q work, want %q", got, want)
		}
	}
	file := filepath.Join(dir, "backup.tar")
	restore := func(plan string, lost ...string) {
		t.Helper()
		err := n.Stop()
		for _, name := range lost {
			err = errors.Join(err, os.RemoveAll(name))
		}
		if r := atNode("backup", "restore", file, "--yes"); !strings.Contains(r.out, plan) {
			t.Errorf("the plan lacks %q:\n%s", plan, r.out)
		}
		if err := errors.Join(err, n.Start()); err != nil {
			t.Fatal(err)
		}
		ready(t, c)
	}
	for _, name := range []string{"leaver", "stayer"} {
		atNode("access", "grant", name, "--role", "administrator", "-o", filepath.Join(dir, name))
	}
	atNode("backup", "create", file)
	atNode("access", "revoke", "leaver")
	restore("the revoked access of leaver")
	admits("stayer")

	logs, _ := filepath.Glob(filepath.Join(n.DataDir(), "raft*")) // the pattern is valid
	restore("the access of leaver, stayer, until", logs...)
	admits()
	atNode("access", "resume", "stayer")
	admits("stayer")
}
