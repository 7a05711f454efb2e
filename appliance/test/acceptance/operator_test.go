//go:build integration || soak

package acceptance

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/tshark"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// console is a terminal of tmux, with a shell in it.
type console struct {
	t      testing.TB
	socket string
	last   string // what was seen last
}

// sit opens a terminal that runs a line of a shell.
func sit(t testing.TB, dir, line string) *console {
	t.Helper()
	c := &console{t: t, socket: filepath.Join(dir, "tmux")}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the last screen:\n%s", c.last)
		}
		_ = exec.Command("tmux", "-S", c.socket, "kill-server").Run() // it may have ended
	})
	c.tmux("-f", "/dev/null", "new-session", "-d", "-x", "120", "-y", "40", "-c", dir, line)
	return c
}

func (c *console) tmux(args ...string) string {
	c.t.Helper()
	cmd := exec.CommandContext(within(c.t, 10*time.Second), "tmux", append([]string{"-S", c.socket}, args...)...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		c.t.Fatalf("tmux %s: %v: %s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

// press presses keys, by the names that tmux has for them.
func (c *console) press(keys ...string) {
	c.t.Helper()
	c.tmux(append([]string{"send-keys"}, keys...)...)
}

// sees waits until all patterns are on the screen, and returns what the first one
// found.
func (c *console) sees(patterns ...string) []string {
	c.t.Helper()
	var found []string
	eventually.Empty(c.t, soak.Timeout(40*time.Second), func() string {
		c.last = c.tmux("capture-pane", "-p")
		for i, p := range patterns {
			m := regexp.MustCompile(p).FindStringSubmatch(c.last)
			if m == nil && strings.Contains(c.last, "\nended with ") {
				c.t.Fatalf("%q is not on the screen, and the program has ended", p)
			}
			if m == nil {
				return fmt.Sprintf("%q is not on the screen", p)
			}
			if i == 0 {
				found = m
			}
		}
		return ""
	})
	return found
}

// moves carries out the plan that a key opens, when it was shown that nothing is lost,
// and returns what it was about and for how many ms nobody was served. On a machine
// with too much to do a standby may be behind just then: nothing is changed, and it is
// tried again as an operator would.
func (c *console) moves(key, kind string) (target, outage string) {
	c.t.Helper()
	for end := time.Now().Add(soak.Timeout(30 * time.Second)); time.Now().Before(end); {
		c.press(key)
		target = c.sees(`─ `+kind+` (\w\d) ─`, `▶\[ Cancel \]|not in sync|wait until`)[1]
		if strings.Contains(c.last, "▶[ Cancel ]") && regexp.MustCompile(`Moves +\d+ users, [1-9]\d* calls?`).MatchString(c.last) {
			c.sees(`(nothing|no registration or call state) is lost`)
			c.keep(kind + " plan")
			c.press("y")
			end := c.sees(`Result +(done|rolled back)(?:, longest outage ([0-9.]+) ms)?|Nothing was (?:done|changed)`)
			if end[1] == "done" {
				kept := c.sees(`Kept +(\d+) of (\d+) registrations(?: and (\d+) of (\d+) call legs)?`) // those of the plan may have ended
				c.sees(`leader n\d  quorum`)
				c.keep(kind + " result")
				if kept[1] != kept[2] || kept[3] != kept[4] {
					c.t.Errorf("after the %s of %s: %s", kind, target, kept[0])
				}
				c.press("Escape")
				c.sees(`q quit`)
				return target, end[2]
			}
		}
		c.t.Logf("not yet:\n%s", c.last)
		c.press("Escape")
		c.sees(`q quit`)
	}
	c.t.Fatalf("the %s of %s is not done in time", kind, target)
	return "", ""
}

// sitAtDemo runs bellwether demo in a network of its own, until calls are on the screen.
func sitAtDemo(t *testing.T) (c *console, dir string) {
	t.Helper()
	dir, err := os.MkdirTemp("", "bw-") // short: it holds unix sockets
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	script := fmt.Sprintf(`ip link set lo up
export LANG=C.UTF-8 TMPDIR=$PWD GORACE='atexit_sleep_ms=0 log_path=%s/race'
echo the screen of before
was=$(stty -g)
%s demo
code=$?
[ "$(stty -g)" = "$was" ] && echo the terminal is set as before
echo "ended with $code"
exec cat`, dir, e2e.Binary(t))
	if err := os.WriteFile(filepath.Join(dir, "work"), []byte(script), 0o600); err != nil {
		t.Fatal(err)
	}
	own := "unshare -n"
	if os.Getuid() != 0 {
		own = "unshare -rn"
	}
	c = sit(t, dir, own+" sh work")
	c.sees(`[1-9]\d* calls  `, `demo: [1-9]\d* calls ok`, `HEALTHY`, `quorum 3/3`, `─ leader ─`, `q quit`)
	if *update {
		c.sees(`demo: [4-9]\d\d calls ok`) // the graphs are full
	}
	return c, dir
}

// TestAnOperatorsFirstHour does with keys alone what an operator does: bellwether
// demo opens the screens, the busiest worker is failed over under calls and gets its
// users back, and the ladder of a call is written to files. Then the terminal is as
// it was, and nothing is left.
func TestAnOperatorsFirstHour(t *testing.T) {
	e2e.Progress("%s", t.Name()) // not parallel: the demo has a hundred phones
	began := time.Now()
	c, dir := sitAtDemo(t)
	c.press("2")
	c.sees(`WORKER +KIND`)
	c.press("s", "s")
	c.sees(`CALLS▼`, `▶ s\d `)
	who, outage := c.moves("F", "worker failover")
	t.Logf("%s was failed over: nobody served for %s ms", who, outage)
	c.sees(`▶ ` + who + ` .*failed over`)
	if back, _ := c.moves("B", "worker giveback"); back != who {
		t.Errorf("%s is given back, and not %s", back, who)
	}
	c.sees(`▶ ` + who + ` .*● active`)

	c.tour()
	c.press("5")
	for c.sees(`▶ (?:webcall|u\d+ .*(confirmed|ended))`)[1] != "confirmed" { // the oldest has ended, or is a web call
		c.press("Down")
	}
	c.sees(`Ladder ─`, `200 OK`)
	c.keep("calls")
	c.press("Enter")
	c.sees(`▶.* INVITE .*├─*▶├─*▶`, `200 OK`, `x export to files`)
	c.keep("ladder")
	c.press("x")
	c.sees(`File +call-`)
	c.press("Enter")
	c.sees(`▶\[ Write \]`)
	c.press("Enter")
	files := c.sees(`(\d+) messages are in (\S+)\.pcap and`)
	c.press("?")
	c.sees(`What the keys do now`, `x +export to files`)
	c.press("Escape")
	c.sees(`INVITE .*├─*▶│`)
	eventually.Empty(t, soak.Timeout(30*time.Second), func() string { // see moves
		c.press(":")
		c.sees(`─ command ─`)
		c.press("-l", "node drain n2")
		c.sees(`▶ node drain n2 `)
		c.press("Enter")
		refusal := c.sees(`▶\[ Cancel \]|(not in sync|wait until)`, `─ node drain n2 ─`)[1]
		c.press("Enter")
		c.sees(`q quit`)
		return refusal
	})
	c.press("q")

	c.sees(`the screen of before`, `ended with \d+\n`, `the terminal is set as before`)
	c.last = c.tmux("capture-pane", "-p", "-J")
	if !strings.Contains(c.last, " 100 phones registered ") {
		t.Error("phones are missing in what the demo says")
	}
	// No call fails where the demo has the machine for itself. Where it has not, a node
	// may seem to be gone for a moment, and phones lose connections and time. What a
	// failover could do to a call is another thing: it is refused, as by 481.
	if refused := regexp.MustCompile(`(?m)^  \d+ × .*(answered|refused|481).*`).FindAllString(c.last, -1); len(refused) > 0 {
		t.Errorf("calls were refused: %q", refused)
	}
	if got := strings.TrimSpace(c.tmux("display-message", "-p", "#{alternate_on} #{cursor_flag} #{mouse_any_flag}")); got != "0 1 0" {
		t.Errorf("other screen, cursor and mouse are %s, want 0 1 0", got)
	}
	read, err := tshark.Fields(within(t, 20*time.Second), files[2]+".pcap", "sip && !_ws.malformed", "sip.Call-ID")
	if got := strings.Fields(read); err != nil || fmt.Sprint(len(got)) != files[1] || got[0] != got[len(got)-1] {
		t.Errorf("tshark: %v; it reads %d messages, want %s of one call", err, len(got), files[1])
	}
	checkLeft(t, dir)
	t.Logf("all of it took %v; the demo says\n%s", time.Since(began), strings.TrimSpace(c.last))
}

// checkLeft wants no folder of a demo, no report of a data race and no process that
// was started with a file in dir.
func checkLeft(t *testing.T, dir string) {
	t.Helper()
	for _, what := range []string{"bellwether-demo-*", "race.*"} {
		files, err := filepath.Glob(filepath.Join(dir, what))
		if err != nil || len(files) > 0 {
			t.Errorf("left are %v, %v", files, err)
		}
		for _, f := range files {
			if b, err := os.ReadFile(f); err == nil {
				t.Logf("%.4000s", b)
			}
		}
	}
	all, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range all {
		if b, err := os.ReadFile(f); err == nil && strings.Contains(string(b), filepath.Join(dir, "bellwether-demo-")) {
			t.Errorf("left is %s", strings.ReplaceAll(string(b), "\x00", " "))
		}
	}
}
