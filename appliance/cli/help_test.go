package cli

import (
	"bufio"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"
)

func TestEveryCommandHasHelp(t *testing.T) {
	for _, command := range []string{"", "node", "worker", "worker show", "subscriber import", "cluster", "cluster issue", "demo", "completion bash", "status", "user list", "config check"} {
		for _, args := range [][]string{append(strings.Fields(command), "--help"), append([]string{"help"}, strings.Fields(command)...)} {
			r := run(t, Hooks{}, "", args...)
			if r.code != OK || r.err != "" || !strings.Contains(r.out, "Usage:\n  bellwether") {
				t.Errorf("%v: code %d, stderr %q, stdout %q", args, r.code, r.err, r.out)
			}
			if strings.Contains(r.out, "front-process") {
				t.Errorf("%v shows a hidden command", args)
			}
		}
	}
	if r := run(t, Hooks{}, ""); r.code != OK || !strings.Contains(r.out, "Everyday:\n  status ") {
		t.Errorf("bellwether alone = %+v", r)
	}
}

func TestHelpFitsATerminal(t *testing.T) {
	root := (&app{out: bufio.NewWriter(io.Discard)}).root()
	var walk func(c *cobra.Command)
	walk = func(c *cobra.Command) {
		if c.Name() == "completion" {
			return // cobra's own
		}
		c.InitDefaultHelpFlag()
		for line := range strings.Lines(c.Long + "\n" + c.UsageString()) {
			if strings.HasPrefix(line, "Use \"") {
				continue // cobra's own
			}
			if n := utf8.RuneCountInString(strings.TrimRight(line, "\n")); n > columns {
				t.Errorf("help of %s has a line of %d columns: %q", c.CommandPath(), n, line)
			}
		}
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	walk(root)
}

func TestCompletionOffersWhatThereIs(t *testing.T) {
	src := cluster()
	socket := node(t, src)
	for _, name := range []string{"alice", "bob"} {
		if r := run(t, Hooks{}, "secret", "subscriber", "add", name+"@example.test", "--password-stdin", "--socket", socket); r.code != OK {
			t.Fatalf("add %s = %+v", name, r)
		}
	}
	n1 := configFile(t, t.TempDir(), "n1", filepath.Dir(socket))
	for _, tt := range []struct{ command, begun, want string }{
		{"worker show", "", "p1\ns1\n:4\n"},
		{"worker show", "s", "s1\n:4\n"},
		{"worker show p1", "", ":4\n"},
		{"subscriber show", "", "alice@example.test\nbob@example.test\n:4\n"},
		{"subscriber remove", "b", "bob@example.test\n:4\n"},
		{"user show", "al", "alice@example.test\n:4\n"},
		{"cluster issue", "", "n2\nn3\n:4\n"},
	} {
		if r := run(t, Hooks{}, "", append(append([]string{"__complete", "-c", n1}, strings.Fields(tt.command)...), tt.begun)...); r.out != tt.want || r.code != OK {
			t.Errorf("completion of %s %q = %+v", tt.command, tt.begun, r)
		}
	}
	if r := run(t, Hooks{}, "", "__complete", "worker", "show", "--socket", socket+"x", ""); r.out != ":4\n" || r.code != OK {
		t.Errorf("completion without a node = %+v", r)
	}
	if r := run(t, Hooks{}, "", "completion", "bash"); r.code != OK || !strings.Contains(r.out, "bash completion V2 for bellwether") {
		t.Errorf("completion bash: code %d, stderr %q", r.code, r.err)
	}
}
