//go:build deb

package installed

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/controller/api"
	"bellwether/packaging/eventually"
)

var (
	bare = flag.String("bare", "", "folder with a Debian")
	deb  = flag.String("deb", "", "the package")
	next = flag.String("next", "", "a later version of it")
	amr  = flag.String("amr", "", "the package bellwether-amr")
)

// Hosts of the one network: the phones, and from these on machines and their service addresses.
const phonesAt, machinesAt, servicesAt = 100, 0, 10

func host(n int) netip.Addr { return netip.AddrFrom4([4]byte{192, 0, 2, byte(n)}) }

// machine is a container.
type machine struct {
	name, dir string
	number    int
	nspawn    *exec.Cmd
	init      int // its first process
	admin     *api.Client
}

func (m *machine) service() netip.Addr { return host(servicesAt + m.number) }

// path is where a file of the machine is seen from here.
func (m *machine) path(file string) string { return fmt.Sprintf("/proc/%d/root%s", m.init, file) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// shell runs a script beside the machines.
func shell(t *testing.T, format string, args ...any) string {
	t.Helper()
	out, err := exec.Command("sh", "-ec", fmt.Sprintf(format, args...)).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", fmt.Sprintf(format, args...), err, out)
	}
	return string(out)
}

// has is nil if a text has all parts.
func has(text string, parts ...string) error {
	for _, p := range parts {
		if !strings.Contains(text, p) {
			return fmt.Errorf("%q is not in:\n%s", p, text)
		}
	}
	return nil
}

// machines boots three.
func machines(t *testing.T) (all []*machine) {
	if os.Getpid() != 1 {
		t.Fatal("this needs namespaces of its own: run make test-deb")
	}
	shell(t, "mount -t tmpfs none /run; ip link set lo up; ip link add lan address 02:00:00:00:00:01 type bridge; ip address add %s/24 dev lan; ip link set lan up", host(phonesAt))
	for n := 1; n <= 3; n++ {
		m := &machine{name: fmt.Sprint("n", n), number: n, dir: t.TempDir()}
		shell(t, `cd %s; mkdir upper work root; mount -t overlay -o lowerdir=%s,upperdir=upper,workdir=work none root; cd root
			echo %s >etc/hostname; rm -f var/lib/dbus/machine-id; : >etc/machine-id; cp %s srv/this.deb; cp %s srv/next.deb
			printf '[Match]\nName=host0\n[Network]\nAddress=%s/24\nLinkLocalAddressing=no\n' >etc/systemd/network/10-lan.network
			systemctl --root . enable systemd-networkd`, m.dir, *bare, m.name, *deb, *next, host(machinesAt+n))
		t.Cleanup(func() {
			if t.Failed() {
				log, _ := m.try("journalctl --no-pager --output short-precise --lines 70")
				t.Logf("journal of %s:\n%s", m.name, log)
			}
			m.cut()
			shell(t, "umount --lazy %s/root", m.dir)
		})
		m.boot(t)
		all = append(all, m)
	}
	return all
}

// groups are its control groups, without which machines would share systemd's.
func (m *machine) groups() (all []string) {
	for _, top := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified", "/sys/fs/cgroup/systemd"} {
		if _, err := os.Stat(top + "/cgroup.procs"); err == nil {
			all = append(all, filepath.Join(top, filepath.Base(os.TempDir())+"-"+m.name))
		}
	}
	return all
}

func (m *machine) boot(t *testing.T) {
	m.nspawn = exec.Command("sh", "-ec", fmt.Sprintf(`for g in %s; do mkdir -p $g; echo 0 >$g/cgroup.procs; done; ip link delete vb-%[2]s 2>/dev/null || true
		SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 exec systemd-nspawn --boot --register=no --keep-unit --link-journal=no --network-bridge=lan --machine %[2]s --directory root >console 2>&1`,
		strings.Join(m.groups(), " "), m.name))
	m.nspawn.Dir = m.dir
	must(t, m.nspawn.Start())
	eventually.Holds(t, time.Minute, m.name+" boots", func() error {
		child, _ := exec.Command("pgrep", "--parent", fmt.Sprint(m.nspawn.Process.Pid), "--exact", "systemd").Output()
		m.init, _ = strconv.Atoi(strings.TrimSpace(string(child)))
		out, _ := m.try("systemctl is-active multi-user.target && ip address")
		console, _ := os.ReadFile(filepath.Join(m.dir, "console"))
		return has(out+string(console), host(machinesAt+m.number).String()+"/24")
	})
	m.admin = api.New(m.path("/run/bellwether/admin.sock"))
}

// cut cuts the power. The cable goes first: a dead machine does not close its connections.
func (m *machine) cut() {
	_ = exec.Command("ip", "link", "set", "vb-"+m.name, "down").Run()
	if m.init > 0 {
		_ = syscall.Kill(m.init, syscall.SIGKILL)
		_ = m.nspawn.Wait()
	}
	m.init = 0
	for _, g := range m.groups() {
		_ = exec.Command("find", g, "-type", "d", "-delete").Run()
	}
}

// enter is the beginning of a command line that runs on the machine.
func (m *machine) enter() []string {
	return []string{"nsenter", "--all", "--target", fmt.Sprint(m.init), "env", "-i", "PATH=/usr/sbin:/usr/bin", "LANG=C.UTF-8", "TERM=screen", "DEBIAN_FRONTEND=noninteractive"}
}

func (m *machine) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	out, err := exec.CommandContext(ctx, "nsenter", append(m.enter()[1:], "sh", "-ec", script)...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %s: %w\n%s", m.name, script, err, out)
	}
	return string(out), err
}

// do runs a script, which has to say some things.
func (m *machine) do(t *testing.T, script string, says ...string) string {
	t.Helper()
	out, err := m.try(script)
	must(t, errors.Join(err, has(out, says...)))
	return out
}

// refuses runs a command that has to fail with one line, which says what to do, and to
// change no file. The node must not run.
func (m *machine) refuses(t *testing.T, script, says string) {
	t.Helper()
	const files = "find /etc/bellwether /var/lib/bellwether -type f -exec sha256sum {} + -o -print | sort"
	before := m.do(t, files)
	out, err := m.try(script)
	if t.Log(strings.TrimSpace(out)); err == nil || strings.Count(out, "\n") != 1 || has(out, says, "; ") != nil {
		t.Errorf("want a failure of one line with %q", says)
	}
	if after := m.do(t, files); after != before {
		t.Errorf("the files were\n%sand are\n%s", before, after)
	}
}

// terminal is a command at a terminal of 80 by 24 on a machine.
type terminal struct{ *testing.T }

func (m *machine) terminal(t *testing.T, command string) terminal {
	shell(t, "tmux -u -S /run/%s.tmux new-session -d -x 80 -y 24 '%s %s; echo exit $?; cat'", filepath.Base(t.Name()), strings.Join(m.enter(), " "), command)
	t.Cleanup(func() { terminal{t}.tmux("kill-server") })
	return terminal{t}
}

func (t terminal) tmux(args string) string {
	return shell(t.T, "tmux -u -S /run/%s.tmux %s", filepath.Base(t.Name()), args)
}

// at waits for a text, presses keys, and returns what was seen.
func (t terminal) at(text, keys string) (screen string) {
	t.Helper()
	eventually.Holds(t.T, time.Minute, "the screen", func() error {
		screen = t.tmux("capture-pane -p -J -S -")
		return has(screen, text)
	})
	if keys != "" {
		t.tmux("send-keys " + keys)
	}
	return screen
}

// console starts bellwether-console@.service on a new terminal; see waits until that shows a text.
func (m *machine) console(t *testing.T) (keys *os.File, see func(string)) {
	keys, err := os.OpenFile(m.path("/dev/pts/ptmx"), os.O_RDWR|syscall.O_NOCTTY, 0)
	must(t, err)
	raw, err := keys.SyscallConn()
	must(t, err)
	var number uint32
	must(t, raw.Control(func(fd uintptr) {
		number, err = unix.IoctlGetUint32(int(fd), unix.TIOCGPTN)
		must(t, errors.Join(err, unix.IoctlSetPointerInt(int(fd), unix.TIOCSPTLCK, 0)))
	}))
	m.do(t, fmt.Sprint("systemctl start bellwether-console@pts-", number))
	t.Cleanup(func() {
		m.do(t, fmt.Sprint("systemctl stop bellwether-console@pts-", number))
		keys.Close()
	})
	return keys, func(text string) {
		t.Helper()
		seen, part := "", make([]byte, 4096)
		eventually.Holds(t, time.Minute, "the console", func() error {
			_ = keys.SetReadDeadline(time.Now().Add(time.Second))
			n, _ := keys.Read(part) // fails while nobody has the other end
			seen += string(part[:n])
			return has(seen, text)
		})
	}
}
