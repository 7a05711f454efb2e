package cli

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"bellwether/controller/admin/admintest"

	"github.com/spf13/cobra"
)

// offered returns c and the commands below it that the help lists.
func offered(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, sub := range c.Commands() {
		if !sub.Hidden {
			all = append(all, offered(sub)...)
		}
	}
	return all
}

// commandLists finds the titles of a help that stand over commands, with their lines.
var commandLists = regexp.MustCompile(`(?m)^([A-Z][\w ]*):\n((?:  [a-z-]+ +[A-Z].*\n)*)\n`)

func TestTheHelpListsCommandsInGroupsOfAtMostTwelve(t *testing.T) {
	for _, c := range offered(Commands()) {
		for _, list := range commandLists.FindAllStringSubmatch(c.UsageString(), -1) {
			if n := strings.Count(list[2], "\n"); n > 12 || list[1] == "Additional Commands" {
				t.Errorf("%s lists %d commands as %q; sort them into commandGroups:\n%s", c.CommandPath(), n, list[1], list[2])
			}
		}
	}
}

func TestTheGroupsNameEachCommandOnce(t *testing.T) {
	for path, groups := range commandGroups {
		c, _, err := Commands().Find(strings.Fields(path)[1:])
		noError(t, err)
		var want, got []string
		for _, g := range groups {
			want = append(want, strings.Fields(g.commands)...)
		}
		for _, list := range commandLists.FindAllStringSubmatch(run(t, Hooks{}, "", append(strings.Fields(path)[1:], "--help")...).out, -1) {
			for line := range strings.Lines(list[2]) {
				got = append(got, strings.Fields(line)[0])
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s lists %v, and commandGroups has %v", c.CommandPath(), got, want)
		}
	}
}

func TestAGroupOfHiddenCommandsHasNoTitle(t *testing.T) {
	file := filepath.Join(t.TempDir(), "bellwether.yaml")
	write(t, file, "node: {data_dir: /nonexistent}\nwebcall: {server: pbx.test}\n")
	standalone := func(line string) string {
		return run(t, Hooks{}, "", append(strings.Fields(line), "-c", file)...).out
	}
	bySSH := func(line string) string {
		_, out, _ := runBySSH(t, admintest.Serve(t, cluster()), line)
		return out
	}
	for _, tt := range []struct{ name, help, has, lacks string }{
		{"a standalone node has no IMS", standalone("--help"), "Telephony:\n  webcall ", "IMS:"},
		{"a standalone node is only upgraded", standalone("cluster --help"), "Maintenance:\n  upgrade ", "Recovery:"},
		{"the console offers no command whose subcommands it refuses", bySSH("--help"), "Installation:\n  cluster ", "  pn "},
		{"the console runs no PN", bySSH("pn --help"), "Usage:", "Everyday:"},
	} {
		if !strings.Contains(tt.help, tt.has) || strings.Contains(tt.help, tt.lacks) || strings.Contains(tt.help, ":\n\n") {
			t.Errorf("%s:\n%s", tt.name, tt.help)
		}
	}
}
