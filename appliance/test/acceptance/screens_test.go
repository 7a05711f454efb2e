package acceptance

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

const screensFile = "../../../docs/screens.md"

var update = flag.Bool("update", false, "write docs/screens.md")

// picture is a screen as it was seen.
type picture struct{ title, text string }

// keep puts what was seen last into the album, in place of an earlier try.
func (c *console) keep(title string) {
	c.album = slices.DeleteFunc(c.album, func(p picture) bool { return p.title == title })
	c.album = append(c.album, picture{title, regexp.MustCompile(`\n{3,}`).ReplaceAllString(c.last, "\n\n")})
}

// tour opens the screens that the operator's work does not lead to.
func (c *console) tour() {
	c.t.Helper()
	for _, s := range []struct{ title, keys, shows string }{
		{"Workers", "2", `(?s) 2 workers .*▶ i1 `},
		{"A pair", "Down Down Enter", `(?s)p-cscf on n1.*esc back`},
		{"Nodes", "3", `(?s)NODE +STATE.*▶ n1 `},
		{"A node", "Enter", `(?s)Service +127\.0\.0\.1.*esc back`},
		{"Users", "4", `(?s)P-CSCF +S-CSCF.*▶ \S*u\d+`},
		{"A user", "Enter", `State +registered`},
		{"What the phones of a user did", "t", `LAST +WHAT +FROM|No node holds messages`},
		{"Subscribers", "6", `(?s)SECRET.*▶ alice`},
		{"A new subscriber", "a", `(?s)─ new subscriber ─.*\[ Add \]`},
		{"", "Escape", `q quit`},
		{"Alarms", "7", `(?s) 7 alarms .*(no alarms|SEVERITY)`},
		{"Events and the audit log", "8", `worker giveback`},
		{"Settings", "9", `ha\.giveback +auto`},
		{"Commands", ": ban Space list", `(?s):ban list.*▶ ban list`},
		{"Bans", "Enter", `No address is banned|ADDRESS +STATE`},
		{"Calls that have ended", "5 e", `ENDED +FROM +TO`},
		{"Help", "1 ?", `What the keys do now`},
		{"", "Escape", `calls/s`},
		{"A drill", "T", `Ready: `},
		{"", "Escape", `q quit`},
	} {
		c.press(strings.Fields(s.keys)...)
		if c.sees(s.shows); s.title != "" {
			c.keep(s.title)
		}
	}
}

// publish writes the album with -update, and else wants each of its screens in the docs.
func (c *console) publish() {
	c.t.Helper()
	if *update {
		var b strings.Builder
		b.WriteString("# The screens\n\nEach screen of `bellwether tui` at 120x40, without its empty lines, taken from a running `bellwether demo` by `make docs`. [operations.md](operations.md) says what to do there.\n")
		for _, p := range c.album {
			fmt.Fprintf(&b, "\n## %s\n\n```text\n%s```\n", p.title, p.text)
		}
		if err := os.WriteFile(screensFile, []byte(b.String()), 0o644); err != nil {
			c.t.Fatal(err)
		}
	}
	text, err := os.ReadFile(screensFile)
	for _, p := range c.album {
		if !strings.Contains(string(text), "\n## "+p.title+"\n") {
			c.t.Errorf("%s lacks %q (%v); run make docs", screensFile, p.title, err)
		}
	}
}
