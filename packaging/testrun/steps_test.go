package main

import (
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"bellwether/packaging/tier"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestEveryTestIsInATier checks the steps against all tests of the tree.
func TestEveryTestIsInATier(t *testing.T) {
	tree, dirs := os.DirFS("../.."), map[string]bool{}
	must(t, fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && slices.Contains([]string{".git", "bin", "testdata"}, entry.Name()) {
			return fs.SkipDir
		}
		if strings.HasSuffix(name, "_test.go") {
			dirs[path.Dir(name)] = true
		}
		return err
	}))
	tests, err := load(tree, slices.Sorted(maps.Keys(dirs)), nil)
	must(t, err)
	makefile, err := fs.ReadFile(tree, "Makefile")
	must(t, err)
	recipes := regexp.MustCompile(`-tags integration,(\w+) .*-run '?([\w|]+)'? (.*)`).FindAllStringSubmatch(string(makefile), -1)
	soak, _, err := plan([]string{"soak"}, "")
	must(t, err)
	starved := slices.DeleteFunc(slices.Clone(soak), func(s step) bool { return s.quota == 0 })
	soak = slices.DeleteFunc(soak, func(s step) bool { return s.quota > 0 })
	quick, ci, all := quickSteps(false), furtherSteps(true), furtherSteps(false)

	count := map[tier.Tier]int{}
	for _, test := range tests {
		count[test.Tier]++
		in := func(steps []step) bool {
			return slices.ContainsFunc(steps, func(s step) bool { return s.extent(test) == whole })
		}
		var runs bool
		switch test.Tier {
		case tier.Short:
			runs = in(quick) && in(starved)
		case tier.CI:
			runs = in(ci) && in(all)
		case tier.All:
			runs = in(all) && in(soak)
		case tier.Soak:
			runs = in(soak)
		case tier.Deb:
			runs = test.in(e2e + "installed")
		default:
			runs = slices.ContainsFunc(recipes, func(m []string) bool {
				return m[1] == string(test.Tier) && regexp.MustCompile(m[2]).MatchString(test.Name) && slices.Contains(strings.Fields(m[3]), "./"+test.pkg.dir)
			})
		}
		if !runs {
			t.Errorf("%s in %s belongs to make %s, but a target that should run it does not", test.Name, test.pkg.dir, test.Tier)
		}
		if slices.ContainsFunc(all, func(s step) bool { return s.race && s.extent(test) == whole }) && !in(soak) {
			t.Errorf("%s in %s has the race detector in make test-all, but not in the soak", test.Name, test.pkg.dir)
		}
	}
	t.Log(count)
	if len(count) != 7 {
		t.Error("a tier is empty")
	}
}

var sample = fstest.MapFS{
	"p/p.go":      {Data: []byte(`package p; import "sync"`)},
	"p/a_test.go": {Data: []byte("package p\nfunc TestA() {}\n//test:long -run udp|tcp/v6\nfunc TestB() {}")},
	"p/c_test.go": {Data: []byte("package p\n//test:soak\nfunc TestC() {}")},
}

func TestAChangeWidensTheSelection(t *testing.T) {
	for _, tt := range []struct {
		target, changed string
		want            []string
	}{
		{"test", "p/c_test.go", []string{"unit tests: ^TestA$|^TestB$/(udp|tcp)/(v6)"}},
		{"ci", "q/q.go", []string{"long tests: ^TestB$"}},
		{"ci", "p/p.go", []string{"long tests: ^TestB$", "race detector: ^TestA$"}},
		{"ci", "p/c_test.go", []string{"long tests: ^TestB$|^TestC$", "race detector: ^TestA$"}},
		{"integration", "", []string{"long tests: ^TestB$|^TestC$", "race detector: "}},
	} {
		tests, err := load(sample, []string{"p"}, []string{tt.changed})
		must(t, err)
		steps, _, err := plan([]string{tt.target}, "")
		must(t, err)
		var got []string
		for _, s := range steps {
			if pattern, ok := s.patterns(tests)["p"]; ok {
				got = append(got, s.name+": "+pattern)
			}
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s after a change of %s: got %q, want %q", tt.target, tt.changed, got, tt.want)
		}
	}
}

func TestAShortCaseThatMatchesNothingFails(t *testing.T) {
	tests, err := load(sample, []string{"p"}, nil)
	must(t, err)
	for passed, ok := range map[string]bool{"TestA TestB/udp/v6 TestB": true, "TestA TestB": false, "TestB/udp/v6 TestB": false} {
		var events, out strings.Builder
		for name := range strings.FieldsSeq(passed) {
			events.WriteString(`{"Action":"pass","Package":"bellwether/p","Test":"` + name + "\"}\n")
		}
		r := newReport(&out, false)
		r.read(strings.NewReader(events.String()))
		err := quickSteps(false)[0].verify(tests[:2], r.ran)
		if (err == nil) != ok {
			t.Errorf("after %s: got %v", passed, err)
		}
	}
}

func TestAPackageWithGoroutinesGetsTheRaceDetector(t *testing.T) {
	for body, want := range map[string]bool{"f()": false, "\n\tgo f()\n": true, "go f()": true, "f(); go f()": true, "t.Parallel()": true} {
		tests, err := load(fstest.MapFS{"p/a_test.go": {Data: []byte("package p\nfunc TestA() { " + body + " }")}}, []string{"p"}, nil)
		must(t, err)
		got := slices.ContainsFunc(furtherSteps(false), func(s step) bool { return s.race && s.extent(tests[0]) == whole })
		if got != want {
			t.Errorf("%q: got %t", body, got)
		}
	}
}

func TestEachPatternOfPackagesHasToMatch(t *testing.T) {
	got, err := folders("../tier . ./...")
	if err != nil || !slices.Equal(got, []string{"packaging/testrun", "packaging/tier"}) {
		t.Errorf("got %q, %v", got, err)
	}
	got, err = folders(". ../debian/...")
	if err == nil {
		t.Errorf("got %q, want an error", got)
	}
}

func TestAnUnknownPartIsRefused(t *testing.T) {
	for _, part := range []string{"0", "99", "one"} {
		_, _, err := plan([]string{"soak"}, part)
		if err == nil || !strings.Contains(err.Error(), "the parts 1 to") {
			t.Errorf("PART=%s: got %v", part, err)
		}
	}
}

func TestAShortCaseByTestingShortRunsOnlyInAShortStep(t *testing.T) {
	tests, err := load(fstest.MapFS{simulation + "/a_test.go": {Data: []byte("package sim\n//test:soak -short\nfunc TestA() { go f() }")}}, []string{simulation}, nil)
	must(t, err)
	steps, _, err := plan([]string{"soak"}, "")
	must(t, err)
	raced := 0
	for _, s := range steps {
		extent := s.extent(tests[0])
		if extent != none && s.short != (extent == shortCase) {
			t.Errorf("%s: -short=%t", s.name, s.short)
		}
		if extent != none && s.race {
			raced++
		}
	}
	if raced != 1 {
		t.Errorf("%d steps have the race detector", raced)
	}
}
