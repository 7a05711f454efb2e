// Package tier reads from a test's source how often the test runs. It runs nothing.
//
// The build constraint of a file says what its tests need. A directive above a test says what it costs:
//
//	//test:long    more than a second: CI runs it, and make test does not
//	//test:soak    too long for CI too, unless its file has changed
//
// Either may be followed by the short case that still runs in the test's place: "-run PATTERN" for
// some of its subtests, or "-short" if it asks testing.Short. A test in no tier is an error.
package tier

import (
	"fmt"
	"go/ast"
	"go/build/constraint"
	"regexp"
	"slices"
	"strings"
)

// Tier is the quickest target of make that runs all of a test.
type Tier string

// Each of the first three includes those before it.
const (
	Short       Tier = "test"
	CI          Tier = "test-ci"
	All         Tier = "test-all"
	Soak        Tier = "soak"
	Interop     Tier = "interop"
	Deb         Tier = "test-deb"
	Conformance Tier = "conformance"
)

// Test is a test, fuzz target or example.
type Test struct {
	Name      string
	Tier      Tier
	Long      bool   // it has a directive
	ShortCase bool   // the directive names one
	Subtests  string // of the short case, as for go test -run; "" for -short

	constraint constraint.Expr // nil: none
}

// Builds reports whether the test is compiled with these build tags.
func (t Test) Builds(tags ...string) bool {
	return t.constraint == nil || t.constraint.Eval(func(tag string) bool { return tag == "linux" || slices.Contains(tags, tag) })
}

var (
	testName  = regexp.MustCompile(`^(Test|Fuzz|Example)($|[^a-z])`)
	directive = regexp.MustCompile(`^//test:(long|soak)( -short| -run (\S+))?$`)
)

// Tests returns the tests of a file that was parsed with its comments.
func Tests(f *ast.File) ([]Test, error) {
	var expr constraint.Expr
	var unused []*ast.Comment // directives
	for _, group := range f.Comments {
		for _, c := range group.List {
			if strings.HasPrefix(c.Text, "//test:") {
				unused = append(unused, c)
			}
			if c.Pos() < f.Package && constraint.IsGoBuild(c.Text) {
				var err error
				expr, err = constraint.Parse(c.Text)
				if err != nil {
					return nil, err
				}
			}
		}
	}
	var tests []Test
	for _, decl := range f.Decls {
		fn, ok := decl.(*ast.FuncDecl)
		if !ok || fn.Recv != nil || fn.Name.Name == "TestMain" || !testName.MatchString(fn.Name.Name) {
			continue
		}
		t := testOf(fn, expr)
		if t.Tier == "" {
			return nil, fmt.Errorf("%s is in no tier: no target of make builds %q", t.Name, expr)
		}
		if t.Long {
			unused = slices.DeleteFunc(unused, func(c *ast.Comment) bool { return c.End() == fn.Doc.End() })
		}
		tests = append(tests, t)
	}
	if len(unused) > 0 {
		return nil, fmt.Errorf("%q has no effect; write //test:long or //test:soak, then nothing, -short or -run PATTERN (with _ for a space), in the line above a test of make test-all", unused[0].Text)
	}
	return tests, nil
}

func testOf(fn *ast.FuncDecl, expr constraint.Expr) Test {
	t := Test{Name: fn.Name.Name, constraint: expr}
	switch {
	case t.Builds():
		t.Tier = Short
	case t.Builds("integration"):
		t.Tier = CI
	case t.Builds("soak", "race"):
		t.Tier = Soak
	case t.Builds("integration", "interop"):
		t.Tier = Interop
	case t.Builds("deb"):
		t.Tier = Deb
	case t.Builds("conformance"):
		t.Tier = Conformance
	}
	if fn.Doc == nil || !t.Builds("integration") {
		return t
	}
	m := directive.FindStringSubmatch(fn.Doc.List[len(fn.Doc.List)-1].Text)
	if m == nil {
		return t
	}
	t.Tier, t.Long, t.ShortCase, t.Subtests = CI, true, m[2] != "", m[3]
	if m[1] == "soak" {
		t.Tier = All
	}
	return t
}
