//go:build soak

package chaos

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/test/e2e"
)

// capture is what a node puts on its wire with a source address.
type capture struct {
	cmd  *exec.Cmd
	file string
}

// watch begins a capture: outside of the node, at its port of the bridge.
func (b *bed) watch(i int, from netip.Addr) (*capture, error) {
	c := &capture{file: filepath.Join(e2e.Dir(b), fmt.Sprintf("%s-%d.pcap", nodeName(i), time.Now().UnixNano()))}
	c.cmd = exec.Command("ip", "netns", "exec", namespace("bridge"), "tcpdump", "-Z", "root", "-i", nodeName(i), "-Q", "in", "-nn", "-U", "-w", c.file,
		fmt.Sprintf("src host %v and (udp or tcp[tcpflags] & tcp-push != 0)", from))
	c.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	said, err := c.cmd.StderrPipe()
	if err == nil {
		err = c.cmd.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("capture: %w", err)
	}
	for lines := bufio.NewScanner(said); lines.Scan(); {
		if strings.Contains(lines.Text(), "listening on") {
			return c, nil
		}
	}
	return nil, fmt.Errorf("capture at %s: %w", nodeName(i), c.cmd.Wait())
}

// end ends the capture and returns what was sent before a time, a line a packet.
func (c *capture) end(before time.Time) (lines []string, err error) {
	if err := c.cmd.Process.Signal(syscall.SIGINT); err != nil {
		return nil, err
	}
	if err := c.cmd.Wait(); err != nil {
		return nil, fmt.Errorf("end of the capture: %w", err)
	}
	out, err := exec.Command("tcpdump", "-nn", "-tt", "-r", c.file).Output()
	if err != nil {
		return nil, fmt.Errorf("read the capture: %w", err)
	}
	for l := range strings.Lines(string(out)) {
		at, _, _ := strings.Cut(l, " ")
		if s, err := strconv.ParseFloat(at, 64); err == nil && s < float64(before.UnixNano())/1e9 {
			lines = append(lines, strings.TrimSpace(l))
		}
	}
	return lines, os.Remove(c.file)
}

// waiting is how many bytes wait in the UDP sockets of a process's namespace at
// an address.
func waiting(pid int, at netip.Addr) (n int, err error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/udp", pid))
	if err != nil {
		return 0, err
	}
	a := at.As4()
	prefix := fmt.Sprintf("%02X%02X%02X%02X:", a[3], a[2], a[1], a[0])
	for l := range strings.Lines(string(text)) {
		f := strings.Fields(l)
		if len(f) < 5 || !strings.HasPrefix(f[1], prefix) {
			continue
		}
		_, rx, _ := strings.Cut(f[4], ":")
		bytes, err := strconv.ParseInt(rx, 16, 64)
		if err != nil {
			return 0, err
		}
		n += int(bytes)
	}
	return n, nil
}

var servedHere = regexp.MustCompile(`(?m)^time=(\S+) .*serving service addresses.*addresses=(.*)$`)

// servedSince is when a node first served an address again after a time; the
// zero time if it does not.
func servedSince(log []byte, address netip.Addr, after time.Time) time.Time {
	for _, m := range servedHere.FindAllSubmatch(log, -1) {
		at, err := time.Parse(time.RFC3339, string(m[1]))
		if err == nil && at.After(after) && bytes.Contains(m[2], []byte(address.String())) {
			return at
		}
	}
	return time.Time{}
}

// thawed freezes all of a node for as long as freeze, while
// datagrams for it pile up, and lets it go on: it must not send anything from its
// service address before that is given back to it.
func (b *bed) thawed(i int) fault {
	n := b.Nodes[i]
	f := b.freezeProcesses(i, "")
	f.kind, f.name = "node frozen, with a look at its wire", f.name+", with a look at its wire"
	thaw := f.parts[1].do
	f.parts[1].do = func(ctx context.Context) error {
		pids := n.Processes("front")
		if len(pids) == 0 {
			return fmt.Errorf("%s has no front process", n.Name)
		}
		if backlog, err := waiting(pids[0], n.Service); err != nil {
			return err
		} else if backlog == 0 {
			return fmt.Errorf("nothing waits in the sockets of the frozen %s", n.Name)
		}
		c, err := b.watch(i, n.Service)
		if err != nil {
			return err
		}
		began := time.Now()
		if err := thaw(ctx); err != nil {
			return err
		}
		if err := wait(ctx, 2500*time.Millisecond); err != nil {
			return err
		}
		log, err := os.ReadFile(n.LogFile())
		if err != nil {
			return err
		}
		until := servedSince(log, n.Service, began)
		if until.IsZero() {
			until = time.Now()
		}
		sent, err := c.end(until)
		if len(sent) > 0 {
			b.Errorf("%s sent %d packets from %v after it was thawed, before %v, when that was its own again: %.1000s", n.Name, len(sent), n.Service, until, strings.Join(sent, "\n"))
		}
		return err
	}
	return f
}

// TestAThawedNodeIsSilent wants no packet from an address that has moved meanwhile.
func TestAThawedNodeIsSilent(t *testing.T) {
	b := startFull(t, small)
	b.each(t, []named{
		{"a follower", func() fault { return b.thawed(b.follower()) }},
		{"the leader", func() fault { return b.thawed(b.leader()) }},
	})
}
