//go:build integration || soak

package acceptance

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/screenshot"
)

var update = flag.Bool("update", false, "write the pictures in docs/screens")

// pictures are the screens that the docs show.
var pictures = []string{"overview", "node down", "node failover result", "workers", "users", "calls", "ladder", "router", "web calls"}

// keep writes the screen into the docs with -update, if it is one of pictures, and else
// wants its file there.
func (c *console) keep(name string) {
	c.t.Helper()
	if !slices.Contains(pictures, name) {
		return
	}
	file := filepath.Join("../../../docs/screens", strings.ReplaceAll(name, " ", "-")+".svg")
	if *update {
		if err := os.WriteFile(file, []byte(screenshot.SVG(c.tmux("capture-pane", "-p", "-e", "-N"), screenshot.Dark)), 0o644); err != nil {
			c.t.Fatal(err)
		}
	}
	if _, err := os.Stat(file); err != nil {
		c.t.Errorf("%v; run make docs", err)
	}
}

// tour opens the screens that the operator's work does not lead to.
func (c *console) tour() {
	c.t.Helper()
	for _, s := range []struct{ name, keys, shows string }{
		{"workers", "2", `(?s)─ Workers ─.*─ standby ─`},
		{"a pair", "Enter", `(?s)Workers > s\d.*s-cscf on n\d`},
		{"nodes", "3", `(?s)NODE +STATE.*▶ n1 `},
		{"a node", "Enter", `(?s)Nodes > n1.*Service +127\.0\.0\.1`},
		{"users", "4", `(?s)P-CSCF +S-CSCF.*▶ \S*u\d+.*Contacts ─`},
		{"a user", "Enter", `(?s)Users > .*State +● registered`},
		{"a user's messages", "t", `Users > .* > messages of`},
		{"subscribers", "6", `(?s)─ Subscribers ─.*▶ alice`},
		{"a new subscriber", "a", `(?s)─ new user ─.*\[ Add \]`},
		{"", "Escape", `q quit`},
		{"alarms", "7", `(?is)─ Alarms ─.*(no alarms|SEVERITY)`},
		{"events", "8", `worker giveback`},
		{"settings", "9", `ha\.giveback +auto`},
		{"commands", ": ban Space list", `(?s):ban list.*▶ ban list`},
		{"bans", "Enter", `No address is banned|ADDRESS +STATE`},
		{"ended calls", "5 e", `ENDED +FROM +TO`},
		{"router", "0", `(?s)EXECUTORS.*▶ n1 .*Queue delay`},
		{"web calls", "w", `(?s)Web calls.*▶.*echo.*Call-ID +\w`},
		{"failures", "1 f", `Overview > failed requests`},
		{"help", "1 ?", `What the keys do now`},
		{"", "Escape", `Calls/s`},
		{"a drill", "T", `─ drill ─`},
		{"", "Escape", `q quit`},
	} {
		c.press(strings.Fields(s.keys)...)
		c.sees(s.shows)
		c.keep(s.name)
	}
}

// TestANewcomerFailsANodeOverAndKillsOne does what the README invites to, on the overview.
func TestANewcomerFailsANodeOverAndKillsOne(t *testing.T) {
	e2e.Progress("%s", t.Name()) // not parallel: the demo has a hundred phones
	c, dir := sitAtDemo(t)
	c.tmux("resize-window", "-x", "120", "-y", "36")
	c.sees(`\A(?:.*\n){35}.*q quit`)
	c.keep("overview")
	c.press("Right")
	c.sees(`▶ n2`)
	if node, _ := c.moves("F", "node failover"); node != "n2" {
		t.Errorf("%s is failed over, want n2", node)
	}
	c.sees(`n2 +▲ failed over`, `127\.0\.0\.2 → n\d`, `p2 .*failed over → p1`, `\+p2 .*active`, `DEGRADED`)
	c.moves("B", "node giveback")
	c.sees(`n2 +● up`, `│ 127\.0\.0\.2 +│`, `HEALTHY`)

	c.press("Left", "K") // n1 serves the UI, too
	c.sees(`n1 +✗ down`, `127\.0\.0\.1 → n\d`, `p1 .*failed over → p2`, `→ \w1 failed over to \w2`, `DEGRADED`, `quorum 2/3`, `▲─`)
	c.sees(`web call: http://127\.0\.0\.2:`)
	c.keep("node down")
	c.press("U")
	c.sees(`quorum 3/3`)
	c.press("q")
	c.sees(`ended with \d+\n`)
	checkLeft(t, dir)
}
