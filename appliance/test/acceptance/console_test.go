//go:build integration || soak

package acceptance

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// person is somebody with a key and the ssh of OpenSSH.
type person struct {
	dir string // with the key, alice.pub, and what is known of hosts
	env []string
}

// newPerson makes a key. Commands of the person find an ssh that uses it, and the
// program under test as bellwether.
func newPerson(t testing.TB, config string) person {
	t.Helper()
	p := person{dir: t.TempDir()}
	p.env = append(os.Environ(), "PATH="+p.dir+":"+os.Getenv("PATH"), "BELLWETHER_CONFIG="+config)
	ssh, err := exec.LookPath("ssh")
	if err != nil {
		t.Fatal(err)
	}
	wrapper := fmt.Sprintf("#!/bin/sh\nexec %s -F none -i %s/alice -o IdentitiesOnly=yes -o BatchMode=yes -o LogLevel=ERROR -o StrictHostKeyChecking=accept-new -o UserKnownHostsFile=%s/known \"$@\"\n", ssh, p.dir, p.dir)
	if err := errors.Join(os.WriteFile(filepath.Join(p.dir, "ssh"), []byte(wrapper), 0o700), os.Symlink(e2e.Binary(t), filepath.Join(p.dir, "bellwether"))); err != nil {
		t.Fatal(err)
	}
	if r := p.does(t, "ssh-keygen -q -t ed25519 -N '' -C alice -f alice"); r.code != 0 {
		t.Fatal(r)
	}
	return p
}

// does runs a line of a shell.
func (p person) does(t testing.TB, line string) ran {
	t.Helper()
	cmd := exec.CommandContext(within(t, 60*time.Second), "sh", "-c", line)
	var out, errs bytes.Buffer
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = p.dir, p.env, &out, &errs
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return ran{out.String(), errs.String(), cmd.ProcessState.ExitCode()}
}

// screen opens the screens and returns how to press keys, and what comes.
func (p person) screen(t *testing.T, line string) (*exec.Cmd, io.Writer, *bytes.Buffer) {
	t.Helper()
	cmd := exec.CommandContext(within(t, 60*time.Second), "sh", "-c", "exec "+strings.Replace(line, " -t ", " -tt ", 1)) // its input is no terminal
	cmd.Dir, cmd.Env = p.dir, append(p.env, "TERM=xterm-256color")
	keys, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	var seen bytes.Buffer
	for part := make([]byte, 4096); !strings.Contains(seen.String(), "Workers"); {
		n, err := out.Read(part)
		seen.Write(part[:n])
		if err != nil {
			t.Fatalf("%v after %q", err, seen.String())
		}
	}
	go func() { _, _ = io.Copy(io.Discard, out) }()
	return cmd, keys, &seen
}

// withConsole gives the first node a console, and takes its port.
func withConsole(t testing.TB, s *localcluster.Spec) net.Listener {
	t.Helper()
	at := net.JoinHostPort(s.Nodes[0].Address.String(), "2222")
	s.Nodes[0].Setup = []string{fmt.Sprintf("console: {listen: %q}", at)}
	l, err := net.Listen("tcp", at)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// TestTheConsoleBySSH does what docs/operate/remote-access.md says, with OpenSSH.
func TestTheConsoleBySSH(t *testing.T) {
	t.Parallel()
	var taken net.Listener
	c := start(t, alone, func(s *localcluster.Spec) { taken = withConsole(t, s) })
	n := c.Nodes[0]
	crashed := func() string {
		st, err := n.Admin.Status(within(t, 5*time.Second))
		if err != nil {
			return err.Error()
		}
		for _, a := range st.Alarms {
			if a.Code == "child_crashed:console" {
				return ""
			}
		}
		return fmt.Sprintf("no alarm of the console: %+v", st.Alarms)
	}
	eventually.Empty(t, time.Minute, crashed) // the node is up, and its console is not
	taken.Close()

	text, err := os.ReadFile("../../../docs/operate/remote-access.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "## SSH console\n")
	section, _, _ = strings.Cut(section, "\n## ")
	section = strings.NewReplacer("192.0.2.1", n.Address.String(), "/var/lib/bellwether", n.DataDir()).Replace(section)
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1)
	if len(blocks) != 2 {
		t.Fatalf("%d blocks of commands", len(blocks))
	}
	onNode, remote := blocks[0][1], strings.Split(strings.TrimSpace(blocks[1][1]), "\n")
	p := newPerson(t, n.ConfigFile())
	var before ran
	eventually.Empty(t, 2*time.Minute, func() string { // the pause has grown meanwhile
		if before = p.does(t, remote[0]); strings.Contains(before.err, "Permission denied (publickey)") {
			return ""
		}
		return fmt.Sprintf("somebody without a key: %+v", before)
	})

	shown := p.does(t, onNode)
	if shown.code != 0 || !strings.Contains(shown.out, "alice  operator  SHA256:") {
		t.Fatalf("on the node: %+v", shown)
	}
	host := strings.Fields(p.does(t, "ssh-keygen -lf known").out)
	if len(host) < 2 || !strings.Contains(shown.out, "Host key    "+host[1]+"\n") {
		t.Errorf("ssh knows the host key %v, the node says %s", host, shown.out)
	}
	if r := p.does(t, remote[0]); r.code != 0 || !strings.Contains(r.out, "domain "+domain) {
		t.Errorf("%s: %+v", remote[0], r)
	}
	if r := p.does(t, remote[1]); len(read[[]api.Worker](t, r.out)) != 3 {
		t.Errorf("%s: %+v", remote[1], r)
	}
	if r := p.does(t, strings.TrimSuffix(remote[0], "status")); !strings.Contains(r.out, "domain "+domain) {
		t.Errorf("without a command: %+v", r)
	}

	shell, keys, _ := p.screen(t, remote[2])
	if _, err := io.WriteString(keys, "q"); err != nil {
		t.Fatal(err)
	}
	if err := shell.Wait(); err != nil {
		t.Errorf("the screens ended with %v", err)
	}

	// A client that is killed, and then the console itself.
	all := len(n.Processes(""))
	lost, _, _ := p.screen(t, remote[2])
	if err := lost.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = lost.Wait() // it was killed
	eventually.Empty(t, soak.Timeout(20*time.Second), func() string {
		if !strings.Contains(n.LogTail(50), "the client left") {
			return "the session goes on"
		}
		return ""
	})
	if now := len(n.Processes("")); now != all {
		t.Errorf("%d processes, before the session %d", now, all)
	}
	if err := syscall.Kill(n.Processes("console")[0], syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	eventually.Empty(t, 2*time.Minute, func() string {
		if r := p.does(t, remote[0]); r.code != 0 {
			return r.err
		}
		return ""
	})

	if err := os.Truncate(filepath.Join(n.DataDir(), "authorized_keys"), 0); err != nil {
		t.Fatal(err)
	}
	if r := p.does(t, remote[0]); r.code == 0 || !strings.Contains(r.err, "Permission denied") {
		t.Errorf("with a key that was removed: %+v", r)
	}
}

// TestTheConsoleInTheOneProcessOfANode begins where its port is taken.
//
//test:soak
func TestTheConsoleInTheOneProcessOfANode(t *testing.T) {
	t.Parallel()
	var taken net.Listener
	c := start(t, alone, func(s *localcluster.Spec) {
		s.Isolation = "none"
		taken = withConsole(t, s)
	})
	n := c.Nodes[0]
	if !strings.Contains(n.LogTail(100), "console exited and is restarting; the node is not affected") {
		t.Error("the log does not say that the console cannot start")
	}
	taken.Close()
	p := newPerson(t, n.ConfigFile())
	if err := os.Rename(filepath.Join(p.dir, "alice.pub"), filepath.Join(n.DataDir(), "authorized_keys")); err != nil {
		t.Fatal(err)
	}
	eventually.Empty(t, time.Minute, func() string {
		if r := p.does(t, "ssh -p 2222 "+n.Address.String()+" status"); r.code != 0 {
			return r.err
		}
		return ""
	})
}
