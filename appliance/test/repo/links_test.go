package repo

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	fencedCode  = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	inlineCode  = regexp.MustCompile("`[^`\n]*`")
	inlineLink  = regexp.MustCompile(`\[([^\]\n]*)\]\(([^)\s]+)\)`)
	headingLine = regexp.MustCompile(`(?m)^#{1,6} +(.+)$`)
	notInAnchor = regexp.MustCompile(`[^\pL\pN _-]`)
	// pageMention is a page of the manual as code and scripts name it, in the tree or in the package.
	pageMention = regexp.MustCompile(`\b(?:docs|doc/bellwether)/([\w/-]+\.md(?:#[\w-]+)?)`)
)

// links returns the relative targets of the links and images of a Markdown page.
func links(page string) []string {
	prose := inlineCode.ReplaceAllString(fencedCode.ReplaceAllString(page, ""), "")
	var targets []string
	for _, m := range inlineLink.FindAllStringSubmatch(prose, -1) {
		if !strings.Contains(m[2], ":") {
			targets = append(targets, m[2])
		}
	}
	return targets
}

// anchors returns the anchors that GitHub gives to the headings of a Markdown page.
func anchors(page string) []string {
	var all []string
	seen := map[string]int{}
	for _, m := range headingLine.FindAllStringSubmatch(fencedCode.ReplaceAllString(page, ""), -1) {
		title := strings.ToLower(strings.TrimSpace(inlineLink.ReplaceAllString(m[1], "$1")))
		anchor := strings.ReplaceAll(notInAnchor.ReplaceAllString(title, ""), " ", "-")
		if n := seen[anchor]; n > 0 {
			all = append(all, fmt.Sprintf("%s-%d", anchor, n))
		} else {
			all = append(all, anchor)
		}
		seen[anchor]++
	}
	return all
}

func TestLinksLeadToAFileAndAHeading(t *testing.T) {
	checked := 0
	check := func(from, dir, target string) {
		checked++
		file, anchor, _ := strings.Cut(target, "#")
		if file == "" {
			file = path.Base(from)
		}
		file = path.Join(dir, file)
		if isPage(from) && !strings.HasPrefix(file, "docs/") {
			t.Errorf("%s links to %s, which the Debian package lacks", from, target)
		}
		if _, err := os.Stat(filepath.Join(root(t), filepath.FromSlash(file))); err != nil {
			t.Errorf("%s links to %s, but %s does not exist", from, target, file)
		} else if anchor != "" && !slices.Contains(anchors(string(read(t, file))), anchor) {
			t.Errorf("%s links to %s, but %s has no such heading", from, target, file)
		}
	}
	walk(t, func(name string) {
		if strings.Contains(name, "/node_modules/") || strings.Contains(name, "/testdata/") {
			return
		}
		text := string(read(t, name))
		if strings.HasSuffix(name, ".md") {
			for _, target := range links(text) {
				check(name, path.Dir(name), target)
			}
		} else if strings.Contains(text, ".md") && !strings.Contains(text, "\x00") {
			for _, m := range pageMention.FindAllStringSubmatch(text, -1) {
				check(name, "docs", m[1])
			}
		}
	})
	if checked == 0 {
		t.Error("no link was found")
	}
}

func isPage(name string) bool { return strings.HasPrefix(name, "docs/") && path.Ext(name) == ".md" }

func TestTheIndexLinksToEveryPage(t *testing.T) {
	const index = "docs/README.md"
	linked := map[string]bool{index: true}
	for _, target := range links(string(read(t, index))) {
		file, _, _ := strings.Cut(target, "#")
		linked[path.Join("docs", file)] = true
	}
	walk(t, func(name string) {
		if isPage(name) && !linked[name] {
			t.Errorf("%s has no link to %s; add a row to one of its tables", index, name)
		}
	})
}

func TestLinksAndAnchorsAreReadAsGitHubDoes(t *testing.T) {
	const page = "# P2P-SIP: a `ring`\n" +
		"[a](a.md#x), ![b](b.png), [`c`](#c), [web](https://example.org), `[code](no.md)`\n" +
		"```\n# comment\n[fenced](no.md)\n```\n" +
		"## Limits\n## Limits\n## A user's [mailbox](m.md)\n"
	if got, want := links(page), []string{"a.md#x", "b.png", "#c", "m.md"}; !slices.Equal(got, want) {
		t.Errorf("links = %q, want %q", got, want)
	}
	if got, want := anchors(page), []string{"p2p-sip-a-ring", "limits", "limits-1", "a-users-mailbox"}; !slices.Equal(got, want) {
		t.Errorf("anchors = %q, want %q", got, want)
	}
}
