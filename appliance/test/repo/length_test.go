package repo

import (
	"path"
	"slices"
	"strings"
	"testing"
)

// firstGuides each lead one kind of user to a working system.
var firstGuides = []string{"docs/start/install.md", "docs/guides/office.md", "docs/guides/ring.md", "docs/guides/webcall-pbx.md", "docs/guides/volte.md"}

func TestTheManualCanBeFinished(t *testing.T) {
	const guideWords, pageBytes, allWords = 1500, 12_000, 46_000
	total := 0
	walk(t, func(name string) {
		if !isPage(name) || !slices.Contains([]string{"docs/start", "docs/guides", "docs/operate"}, path.Dir(name)) {
			return
		}
		text := string(read(t, name))
		words := len(strings.Fields(text))
		if total += words; len(text) > pageBytes || slices.Contains(firstGuides, name) && words > guideWords {
			t.Errorf("%s has %d bytes and %d words; move corner cases to docs/reference or docs/internals", name, len(text), words)
		}
	})
	if total == 0 || total > allWords {
		t.Errorf("start, guides and operate have %d words, of at most %d", total, allWords)
	}
}
