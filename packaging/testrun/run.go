package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/controller/machine/quota"
)

// patterns returns for each package of the step its go test -run, which is empty for all its tests.
func (s step) patterns(tests []test) map[string]string {
	alternatives, partial := map[string][]string{}, map[string]bool{}
	for _, t := range tests {
		dir, pattern, extent := t.pkg.dir, "^"+t.Name+"$", s.extent(t)
		partial[dir] = partial[dir] || extent != whole && s.builds(t)
		if extent == shortCase && t.Subtests != "" {
			for level := range strings.SplitSeq(t.Subtests, "/") {
				pattern += "/(" + level + ")" // after a bare |, go test expects the name of a test
			}
		}
		if extent != none {
			alternatives[dir] = append(alternatives[dir], pattern)
		}
	}
	patterns := map[string]string{}
	for dir, list := range alternatives {
		if !partial[dir] {
			list = nil
		}
		patterns[dir] = strings.Join(list, "|")
	}
	return patterns
}

// selectsTests matches the flags by which a developer chooses the tests instead of the step.
var selectsTests = regexp.MustCompile(`(^|\s)--?(run|skip|list)\b`)

func hasTestFlag(flag string) bool {
	return slices.Contains(strings.Fields(os.Getenv("TESTFLAGS")), flag)
}

// run compiles and runs the step.
func (s step) run(tests []test, r *report) (err error) {
	s.race = s.race || hasTestFlag("-race")
	patterns := s.patterns(tests)
	if len(patterns) == 0 {
		return nil
	}
	tests = slices.DeleteFunc(slices.Clone(tests), func(t test) bool { return s.extent(t) == none })
	if s.quota > 0 {
		s.name += fmt.Sprintf(", on %d %% of a core", s.quota)
	}
	began := time.Now()
	r.printf("== %s\n", s.name)
	defer func() { r.printf("== %s: %v\n", s.name, time.Since(began).Round(time.Second)) }()

	env, args := s.environment(), []string{"-tags=" + s.tag, fmt.Sprint("-race=", s.race)}
	for _, dir := range slices.Sorted(maps.Keys(patterns)) {
		args = append(args, "./"+dir)
	}
	err = compile(env, "the tests", append([]string{"-test"}, args...)...)
	if err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	wrapper := fmt.Sprintf("-exec='%s' exec", self)
	nodes := slices.ContainsFunc(tests, func(t test) bool { return t.pkg.nodes })
	if nodes {
		program, err := s.prepareNodes(patterns)
		if err != nil {
			return err
		}
		env = append(env, "E2E_BINARY="+program)
	}
	if nodes && s.tag != "" { // make test needs no root
		wrapper += " -netns"
	}
	if s.quota > 0 {
		var cgroup string
		cgroup, err = quota.New(float64(s.quota)/100, 100*time.Millisecond)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, os.Remove(cgroup)) }()
		wrapper += " -cgroup " + cgroup
	}
	for dir, pattern := range patterns {
		env = append(env, patternVariable(dir)+"="+pattern)
	}
	syscall.Sync() // tests with real timers must not wait for the compiler's writes
	err = goTest(r, env, slices.Concat(s.testFlags(nodes), []string{wrapper}, args))
	if err != nil || selectsTests.MatchString(os.Getenv("TESTFLAGS")) {
		return err
	}
	return s.verify(tests, r.ran)
}

func (s step) environment() []string {
	env := []string{"GORACE=atexit_sleep_ms=0"}
	if s.race {
		env = append(env, "CGO_ENABLED=1")
	}
	// The nodes keep their real timers, and their syncs would wait behind the linker's writes to
	// the same disk. So only the soak uses it, if 4 GB of memory are free.
	var shm unix.Statfs_t
	err := unix.Statfs("/dev/shm", &shm)
	if err == nil && s.tag != "soak" && os.Getenv("TMPDIR") == "" && shm.Flags&unix.ST_NOEXEC == 0 && shm.Bavail*uint64(shm.Bsize) >= 4e9 {
		env = append(env, "TMPDIR=/dev/shm")
	}
	return env
}

func (s step) testFlags(nodes bool) []string {
	flags := []string{"-json", "-vet=off", "-timeout=30m", fmt.Sprint("-p=", s.packages), fmt.Sprint("-short=", s.short)}
	if s.parallel > 0 {
		flags = append(flags, fmt.Sprint("-parallel=", s.parallel))
	}
	if nodes || s.quota > 0 || s.tag == "soak" {
		flags = append(flags, "-count=1")
	}
	return flags
}

// goTest runs go test with TESTFLAGS, which are quoted for a shell.
func goTest(r *report, env, args []string) error {
	cmd := command(env, "sh", append([]string{"-c", `exec "$0" test "$@" 2>&1 ` + os.Getenv("TESTFLAGS"), goCommand}, args...)...)
	cmd.Stdout = nil
	events, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return err
	}
	r.read(events)
	return cmd.Wait()
}

// verify returns an error for each test that has not run, and each short case that matches no subtest.
func (s step) verify(tests []test, ran map[string]int) (err error) {
	for _, t := range tests {
		depth := 1
		if s.extent(t) == shortCase && t.Subtests != "" {
			depth = 2 + strings.Count(t.Subtests, "/")
		}
		if ran[module+t.pkg.dir+" "+t.Name] < depth {
			err = errors.Join(err, fmt.Errorf("%s: nothing matches %s/%s", t.pkg.dir, t.Name, t.Subtests))
		}
	}
	return err
}

// compile comes first, since tests with real timers must not compete with the compiler.
func compile(env []string, what string, args ...string) error {
	return command(env, "packaging/compile.sh", append([]string{what}, args...)...).Run()
}

// prerequisites fetch and compile what a package needs. Its namespace has no way out.
var prerequisites = map[string]string{
	e2e + "volte":     `packaging/kernel.sh && packaging/compile.sh "the handset" ./appliance/test/e2e/handset/agent/guestinit`,
	e2e + "webcall":   "packaging/widget.sh axe",
	e2e + "reconnect": "packaging/widget.sh jssip",
}

// prepareNodes returns the program for the packages' nodes.
func (s step) prepareNodes(packages map[string]string) (program string, err error) {
	for dir := range packages {
		if script, ok := prerequisites[dir]; ok {
			_, err = output("sh", "-c", script)
			if err != nil {
				return "", err
			}
		}
	}
	var env, flags []string
	if s.tag == "soak" {
		env, flags = s.environment(), []string{"-race"}
	}
	program, err = filepath.Abs("bin/test" + strings.Join(flags, "") + "/bellwether")
	if err == nil {
		err = compile(env, "the program", append(flags, "./appliance/cmd/bellwether", "./appliance/cmd/addresses")...)
	}
	if err != nil {
		return "", err
	}
	return program, command(env, goCommand, slices.Concat([]string{"build", "-ldflags=-w", "-o", program}, flags, []string{"./appliance/cmd/bellwether"})...).Run()
}
