package repo

import (
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// retired matches the phrases that messages must not use. The usual terms are: down, up,
// stalled, fix, acknowledged, leadership, active worker, no service, permanently, rolled back.
var retired = regexp.MustCompile(`(?i)\b((is|was) away|(is|are) not there|stood still|mend(s|ed)?|promised|the lead|who serves|nobody (serves|was served)|for good|taken back)\b`)

// releasedTexts are literals that must stay as released, by file.
var releasedTexts = map[string][]string{
	// The state machine writes this into the audit log. Controllers of every version must compute the same hash.
	"controller/state/pair.go": {"nobody serves group of "},
}

func TestMessagesUseNoRetiredPhrase(t *testing.T) {
	for _, s := range sources(t) {
		if s.test || strings.HasPrefix(s.name, "appliance/test/") {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			lit, ok := n.(*ast.BasicLit)
			if !ok || lit.Kind != token.STRING {
				return true
			}
			text, err := strconv.Unquote(lit.Value)
			if err != nil {
				t.Fatalf("%s: %v", s.name, err)
			}
			phrase := retired.FindString(strings.ReplaceAll(text, "\n", " "))
			if phrase != "" && !slices.Contains(releasedTexts[s.name], text) {
				t.Errorf("%s: %q has the retired phrase %q", s.name, text, phrase)
			}
			return true
		})
	}
}
