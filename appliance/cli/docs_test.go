package cli

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

var (
	codeSpan  = regexp.MustCompile("`([^`]+)`")
	quotedArg = regexp.MustCompile(`"[^"]*"|'[^']*'`)
	// shellCommand starts where a shell expects a program, and ends at a comment, pipe or redirection.
	shellCommand = regexp.MustCompile(`(?:^|[$|&;(])\s*(?:\w+=\S* +)*(?:sudo )?(?:bin/)?bellwether( [^#|<>&;)]+)`)
	// quotedCommand is a command that a message or a screen recommends.
	quotedCommand = regexp.MustCompile("[`'\"]bellwether( [^`'\"#|>\n]+(?:\"[^`'\"\n]+\")?)")
)

// unquote makes one plain word of each quoted argument.
func unquote(line string) string {
	return quotedArg.ReplaceAllStringFunc(line, func(arg string) string {
		if word := arg[1 : len(arg)-1]; word != "" && !strings.ContainsAny(word, " #|<>&;()") {
			return word
		}
		return "TEXT"
	})
}

// example is a command line of the documentation, without the program's name.
type example struct {
	args string
	// complete is true in a code block. A sentence may name a command without its arguments.
	complete bool
}

// examples returns the commands in the code blocks, code spans and quoted messages of a Markdown page.
func examples(page string) []example {
	var all []example
	add := func(command *regexp.Regexp, text string, complete bool) {
		for _, m := range command.FindAllStringSubmatch(text, -1) {
			all = append(all, example{strings.TrimSpace(m[1]), complete})
		}
	}
	fenced := false
	for line := range strings.Lines(strings.ReplaceAll(page, "\\\n", "")) {
		switch {
		case strings.HasPrefix(strings.TrimSpace(line), "```"):
			fenced = !fenced
		case fenced:
			add(shellCommand, unquote(line), true)
		default:
			for _, span := range codeSpan.FindAllStringSubmatch(line, -1) {
				add(shellCommand, unquote(span[1]), false)
			}
		}
		add(quotedCommand, codeSpan.ReplaceAllString(line, ""), false)
	}
	return all
}

// parse checks the subcommands, flags and number of arguments, and runs nothing.
func (e example) parse() error { return e.parseBy(Commands()) }

func (e example) parseBy(root *cobra.Command) error {
	c, rest, err := root.Find(strings.Fields(e.args))
	if err != nil {
		return err
	}
	if err := c.ParseFlags(rest); errors.Is(err, pflag.ErrHelp) {
		return nil
	} else if err != nil {
		return err
	}
	if args := c.Flags().Args(); e.complete || len(args) > 0 {
		return errors.Join(c.ValidateArgs(args), c.ValidateFlagGroups())
	}
	return nil
}

// screenExamples returns the commands that the source of a screen names.
func screenExamples(source string) []example {
	var all []example
	for _, m := range quotedCommand.FindAllStringSubmatch(source, -1) {
		args := unquote(m[1])
		if strings.HasSuffix(args, " ") { // the screen appends a name
			args += "NAME"
		}
		all = append(all, example{args: strings.TrimSpace(args)})
	}
	return all
}

func TestCommandsOfTheDocumentationParse(t *testing.T) {
	for pattern, find := range map[string]func(string) []example{
		"*.md": examples, "docs/*.md": examples, "docs/*/*.md": examples, "tui/*/*.go": screenExamples,
	} {
		files, err := filepath.Glob("../../" + pattern)
		if err != nil {
			t.Fatal(err)
		}
		found := 0
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			for _, e := range find(string(text)) {
				found++
				if err := e.parse(); err != nil {
					t.Errorf("%s: bellwether %s: %v", file, e.args, err)
				}
			}
		}
		t.Logf("%s: %d commands", pattern, found)
		if found == 0 && pattern != "*.md" {
			t.Errorf("no command was found in %s", pattern)
		}
	}
}

func TestCommandsOfTheDocumentationAreFoundWhereverTheyStand(t *testing.T) {
	const page = "Run `sudo bellwether check`, not `journalctl -u bellwether -f`; see 'bellwether audit'.\n" +
		"   ```sh\n" +
		"   $ bellwether status # a comment\n" +
		"   echo x | A=b bellwether ifc check --header 'a | b' \\\n--all > out && bellwether reload\n" +
		"   ```\n"
	want := []example{{"check", false}, {"audit", false}, {"status", true}, {"ifc check --header TEXT --all", true}, {"reload", true}}
	if got := examples(page); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestCommandsOfTheDocumentationAreRefusedIfWrong(t *testing.T) {
	for _, e := range []example{
		{args: "frobnicate"},
		{args: "worker frobnicate p1"},
		{args: "worker failover p1 --frobnicate"},
		{args: "worker show p1 p2"},
		{args: "worker show", complete: true},
	} {
		if e.parse() == nil {
			t.Errorf("bellwether %s is accepted", e.args)
		}
	}
}
