package cli

import (
	"bufio"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

// Every command line in the documentation, in a sentence or in a block, and in the
// screens is one that the program takes.
func TestCommandsOfTheDocumentationExist(t *testing.T) {
	files := []string{"../../README.md", "../../CONTRIBUTING.md"}
	for _, in := range []string{"../../docs/*.md", "../../docs/*/*.md", "../../tui/*/*.go"} {
		more, err := filepath.Glob(in)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, more...)
	}
	found := 0
	command := regexp.MustCompile("(?m)(?:[`'\"]|^(?:sudo )?)(?:bin/)?bellwether( [^`'\"#|>\n]+(?:\"[^`'\"\n]+\")?)")
	quoted := regexp.MustCompile(`"[^"]*"`)
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range command.FindAllStringSubmatch(string(text), -1) {
			found++
			line := quoted.ReplaceAllString(m[1], "TEXT")
			if strings.HasSuffix(file, ".go") && strings.HasSuffix(line, " ") { // a screen appends a name
				line += "NAME"
			}
			if err := understood(strings.Fields(line)); err != nil {
				t.Errorf("%s: bellwether%s: %v", filepath.Base(file), m[1], err)
			}
		}
	}
	if found < 50 {
		t.Errorf("only %d commands were found", found)
	}
	for _, wrong := range []string{"frobnicate", "worker frobnicate p1", "worker failover p1 --frobnicate", "worker show p1 p2"} {
		if understood(strings.Fields(wrong)) == nil {
			t.Errorf("bellwether %s is taken for a command", wrong)
		}
	}
}

// understood reads a command line and runs nothing. Arguments may be left out whole,
// as where a sentence is about a command.
func understood(line []string) error {
	root := (&app{out: bufio.NewWriter(io.Discard), err: io.Discard}).root()
	c, rest, err := root.Find(line)
	if err == nil {
		if err = c.ParseFlags(rest); errors.Is(err, pflag.ErrHelp) {
			return nil
		}
	}
	if args := c.Flags().Args(); err == nil && len(args) > 0 {
		err = c.ValidateArgs(args)
	}
	return err
}
