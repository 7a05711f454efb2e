// Command manual writes the manual pages and the completions of the package into a folder:
// bellwether(8) from the commands, bellwether.yaml(5) from the table of keys in
// docs/reference/configuration.md, which a test holds to the code.
//
// It is run from the top of the source, and is not installed. The same source gives the
// same bytes. It fails where that table is not found.
package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"bellwether/appliance/cli"
)

func main() {
	err := errors.New("usage: manual FOLDER")
	if len(os.Args) == 2 {
		err = write(os.Args[1])
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "manual:", err)
		os.Exit(1)
	}
}

func write(dir string) error {
	doc, err := os.ReadFile("docs/reference/configuration.md")
	if err != nil {
		return err
	}
	os.Clearenv() // defaults come from it
	root, in := cli.Commands(), func(name string) string { return filepath.Join(dir, name) }
	page, err := keys(string(doc))
	return errors.Join(err,
		os.WriteFile(in("bellwether.8"), []byte(commands(root)), 0o644), os.WriteFile(in("bellwether.yaml.5"), []byte(page), 0o644),
		root.GenBashCompletionFileV2(in("bellwether"), true), root.GenZshCompletionFile(in("_bellwether")), root.GenFishCompletionFile(in("bellwether.fish"), true))
}

var links = regexp.MustCompile(`\[([^]]+)\]\([^)]+\)`)

// roff is text that is taken for nothing else.
func roff(text string) string {
	return `\&` + strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", "", "§", `\(sc`, "\n\n", "\n.PP\n\\&", "\n", "\n\\&").Replace(links.ReplaceAllString(text, "$1"))
}

const head = ".TH %s %d \"\" Bellwether\n.ad l\n.nh\n.SH NAME\n%s \\- %s\n"

func commands(root *cobra.Command) string {
	b := new(strings.Builder)
	flag := func(f *pflag.Flag) {
		takes, usage := pflag.UnquoteUsage(f)
		if !slices.Contains([]string{"", "false", "0", "0s", "[]"}, f.DefValue) {
			usage += " (default " + f.DefValue + ")"
		}
		if name := strings.TrimPrefix("-"+f.Shorthand+", --"+f.Name, "-, "); !f.Hidden {
			fmt.Fprintf(b, ".TP\n\\fB%s\\fR %s\n%s\n", roff(name), roff(takes), roff(usage))
		}
	}
	fmt.Fprintf(b, head, "BELLWETHER", 8, "bellwether", root.Short)
	fmt.Fprintf(b, ".SH SYNOPSIS\n\\fBbellwether\\fR [\\fIcommand\\fR] [\\fIflags\\fR]\n.SH DESCRIPTION\n%s\n.SH OPTIONS\n", roff(root.Long))
	root.PersistentFlags().VisitAll(flag)
	var walk func(*cobra.Command)
	walk = func(c *cobra.Command) {
		if c.Hidden || c.Name() == "completion" {
			return
		}
		fmt.Fprintf(b, ".SS \"%s\"\n%s\n", roff(c.Parent().CommandPath()+" "+c.Use), roff(cmp.Or(c.Long, c.Short+".")))
		for _, g := range c.Groups() {
			var names []string
			for _, sub := range members(c, g) {
				names = append(names, sub.Name())
			}
			fmt.Fprintf(b, ".TP\n%s\n%s\n", roff(g.Title), roff(strings.Join(names, ", ")))
		}
		c.LocalFlags().VisitAll(flag)
		if c.Example != "" {
			fmt.Fprintf(b, ".PP\n.nf\n%s\n.fi\n", roff(c.Example))
		}
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	for _, g := range root.Groups() {
		fmt.Fprintf(b, ".SH \"COMMANDS: %s\"\n", strings.ToUpper(g.ID))
		for _, c := range members(root, g) {
			walk(c)
		}
	}
	b.WriteString(".SH EXIT STATUS\n" +
		"0: success. 1: failure. 2: usage error. 78: the cluster rejects this node's configuration.\n" +
		".SH SEE ALSO\n" +
		".BR bellwether.yaml (5),\n" +
		".I /usr/share/doc/bellwether/start/install.md\n" +
		".br\n.I /usr/share/doc/bellwether/guides/webcall\\-pbx.md\n")
	return b.String()
}

// members returns the subcommands of c that are in a group.
func members(c *cobra.Command, g *cobra.Group) []*cobra.Command {
	return slices.DeleteFunc(slices.Clone(c.Commands()), func(sub *cobra.Command) bool { return sub.GroupID != g.ID })
}

var key = regexp.MustCompile("(?m)^\\| `([a-z0-9_.]+)` \\| ([^|]+) \\| (restart|reload) \\| (.*) \\|$")

func keys(doc string) (string, error) {
	_, text, _ := strings.Cut(doc, "\n\n")
	about, text, _ := strings.Cut(text, "\n\n```yaml\n")
	example, _, _ := strings.Cut(text, "\n```")
	rows := key.FindAllStringSubmatch(text, -1)
	if len(rows) == 0 {
		return "", errors.New("docs/reference/configuration.md has no example with a table of keys behind it")
	}
	b := new(strings.Builder)
	fmt.Fprintf(b, head, "BELLWETHER.YAML", 5, "bellwether.yaml", "configuration of a node")
	fmt.Fprintf(b, ".SH DESCRIPTION\n%s\n.SH EXAMPLE\n.nf\n%s\n.fi\n.SH KEYS\n", roff(about), roff(example))
	for _, r := range rows {
		fmt.Fprintf(b, ".TP\n\\fB%s\\fR (default: %s; a change needs a %s)\n%s\n", r[1], roff(r[2]), r[3], roff(r[4]))
	}
	b.WriteString(".SH SEE ALSO\n.BR bellwether (8)\n")
	return b.String(), nil
}
