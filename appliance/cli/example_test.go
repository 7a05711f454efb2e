package cli

import (
	"slices"
	"strings"
	"testing"
)

func TestEveryCommandWithAnArgumentHasAnExample(t *testing.T) {
	for _, c := range offered(Commands()) {
		ofItself := func(e example) bool { return strings.HasPrefix(e.args+" ", wordsOf(c)+" ") }
		takesOne := strings.Contains(c.Use, " ") || !c.HasSubCommands() && c.ValidateArgs([]string{"21"}) == nil
		if takesOne && !slices.ContainsFunc(examples("```\n"+c.Example), ofItself) {
			t.Errorf("%s has no Example that runs it", c.CommandPath())
		}
	}
}

func TestTheExamplesOfTheHelpParse(t *testing.T) {
	for _, c := range offered(Commands()) {
		block := "```\n" + strings.ReplaceAll(c.Example, " '|' ", " ") // of subscriber add; examples takes it for a pipe
		for _, e := range examples(block) {
			if err := e.parse(); err != nil {
				t.Errorf("help of %s: bellwether %s: %v", c.CommandPath(), e.args, err)
			}
		}
	}
}
