package main

import (
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"bellwether/packaging/tier"
)

const module = "bellwether/"

// pkg is a package of the tree.
type pkg struct {
	dir        string
	nodes      bool // its tests start real nodes
	concurrent bool // the race detector has something to check
	soaks      bool // the tag soak changes its tests
	timed      bool // that tag may bound their real time
	changed    bool
}

// test is a test with its place in the tree.
type test struct {
	tier.Test
	pkg     *pkg
	changed bool // its file
}

// in reports whether the test is in one of the folders, or below it.
func (t test) in(dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(t.pkg.dir+"/", dir+"/") })
}

var (
	startsNodes = regexp.MustCompile(`e2e\.(Main|Runner)`)
	goStatement = regexp.MustCompile(`(\t|[{;] )go \pL`)
	boundsTime  = regexp.MustCompile(`soak\.(Exceeds|Timeout|Enabled)`)
	soakTag     = regexp.MustCompile(`^//go:build .*soak`)
	// Each of these in a file means goroutines, locks or another process.
	concurrency = []string{".Go(", ".Parallel()", "AfterFunc(", `"sync"`, `"sync/atomic"`, `/cscftest"`, `/ivrtest"`, `/httptest"`, "tea.NewProgram", "//go:build integration"}
)

// folders returns those of the packages that match the patterns. Each pattern has to match.
func folders(patterns string) ([]string, error) {
	var dirs []string
	for pattern := range strings.FieldsSeq(patterns) {
		list, err := output(goCommand, "list", "-find", "-tags", "integration,soak", pattern)
		if err != nil || list == "" {
			return nil, fmt.Errorf("cannot list the packages of %s; PKG takes folders such as ./ha or ./cscf/... (with those below)", pattern)
		}
		for name := range strings.FieldsSeq(list) {
			dirs = append(dirs, strings.TrimPrefix(name, module))
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs), nil
}

// load reads the tests of the folders, whatever their build constraints.
func load(tree fs.FS, dirs, changed []string) ([]test, error) {
	var all []test
	for _, dir := range dirs {
		p := &pkg{dir: dir, changed: slices.ContainsFunc(changed, func(name string) bool { return path.Dir(name) == dir })}
		names, err := fs.Glob(tree, dir+"/*.go")
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			tests, err := p.read(tree, name)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
			for _, t := range tests {
				all = append(all, test{t, p, slices.Contains(changed, name)})
			}
		}
	}
	return all, nil
}

// read adds to p what one of its files shows, and returns the file's tests.
func (p *pkg) read(tree fs.FS, name string) ([]tier.Test, error) {
	data, err := fs.ReadFile(tree, name)
	if err != nil {
		return nil, err
	}
	text := string(data)
	has := func(s string) bool { return strings.Contains(text, s) }
	p.nodes = p.nodes || startsNodes.MatchString(text)
	p.concurrent = p.concurrent || goStatement.MatchString(text) || slices.ContainsFunc(concurrency, has)
	p.soaks = p.soaks || soakTag.MatchString(text) || has(`/packaging/soak"`)
	p.timed = p.timed || boundsTime.MatchString(text)
	if !strings.HasSuffix(name, "_test.go") {
		return nil, nil
	}
	f, err := parser.ParseFile(token.NewFileSet(), name, data, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	return tier.Tests(f)
}

// changedFiles lists the files that differ from a commit in more than comments, and the untracked ones.
func changedFiles(base string) ([]string, error) {
	untracked, err := output("git", "ls-files", "--others", "--exclude-standard")
	if err != nil {
		return nil, err
	}
	names := strings.Fields(untracked)
	diff, err := output("git", "diff", "--numstat", "--no-renames", "--ignore-matching-lines=^[[:space:]]*//( |$|test:)", base, "--")
	for line := range strings.Lines(diff) {
		names = append(names, strings.Fields(line)[2])
	}
	return names, err
}
