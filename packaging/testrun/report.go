package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// quietLimit is the silence after which the running packages are named.
const quietLimit = 30 * time.Second

// slowTest is the duration from which a test is named below its package.
const slowTest = 5 * time.Second

// event is that of go doc test2json.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64 // seconds
}

// running is a package that has not ended.
type running struct {
	output map[string][]string // by test, until that has passed; "" is the package itself
	passed int
	latest string // test
	cpu    string
	slow   string // a line for each slow test
}

// report prints a line for each package, the output of what has failed, and a count.
type report struct {
	verbose          bool           // print the output of every test at once
	ran              map[string]int // in the last read, by package and test: 1, and the levels of its subtests
	out              io.Writer
	running          map[string]*running
	passed, packages int
	failed           []string
	began, printed   time.Time
}

func newReport(out io.Writer, verbose bool) *report {
	return &report{out: out, verbose: verbose, running: map[string]*running{}, began: time.Now(), printed: time.Now()}
}

// read takes the output of one go test -json. Other lines pass through.
func (r *report) read(in io.Reader) {
	r.ran = map[string]int{}
	lines := make(chan string)
	go func() {
		defer close(lines)
		for reader := bufio.NewReader(in); ; {
			line, err := reader.ReadString('\n')
			if lines <- line; err != nil {
				return
			}
		}
	}()
	for {
		select {
		case line, more := <-lines:
			if !more {
				for name, p := range r.running {
					r.endPackage(event{Action: "fail", Package: name}, p)
				}
				return
			}
			r.take(line)
		case <-time.After(quietLimit - time.Since(r.printed)):
			r.showRunning()
		}
	}
}

func (r *report) printf(format string, args ...any) {
	r.printed = time.Now()
	_, _ = fmt.Fprintf(r.out, format, args...) // the exit code has the result
}

func (r *report) take(line string) {
	var e event
	switch {
	case json.Unmarshal([]byte(line), &e) != nil:
		if part, failed := strings.CutPrefix(line, "FAIL"); failed {
			r.failed = append(r.failed, strings.TrimSpace(part))
		}
		r.printf("%s", line)
		return
	case e.Package == "": // of the compiler
		r.printf("%s", e.Output)
		return
	case r.running[e.Package] == nil:
		r.running[e.Package] = &running{output: map[string][]string{}}
	}
	switch p := r.running[e.Package]; {
	case e.Test == "" && strings.HasPrefix(e.Output, cpuPrefix):
		p.cpu = "\t" + strings.TrimSpace(e.Output)
	case e.Action == "output" && e.Test != "" && r.verbose:
		r.printf("%s", e.Output)
	case e.Action == "output":
		p.output[e.Test] = append(p.output[e.Test], e.Output)
	case e.Action != "pass" && e.Action != "fail" && e.Action != "skip":
		p.latest = e.Test
	case e.Test == "":
		r.endPackage(e, p)
	default:
		r.endTest(e, p)
	}
}

func (r *report) endTest(e event, p *running) {
	levels := strings.Split(e.Test, "/")
	top := e.Package + " " + levels[0]
	r.ran[top] = max(r.ran[top], len(levels))
	if e.Action != "pass" {
		name := e.Package + " " + e.Test
		if e.Action == "skip" {
			name += " (no test may be skipped)"
		}
		r.failed = append(r.failed, name+lastMessages(p.output[e.Test]))
		r.printf("%s", strings.Join(p.output[e.Test], ""))
	} else if len(levels) == 1 {
		p.passed++
		if e.Elapsed >= slowTest.Seconds() {
			p.slow += fmt.Sprintf("    \t%4.0fs %s\n", e.Elapsed, e.Test)
		}
	}
	delete(p.output, e.Test)
}

var message = regexp.MustCompile(`^\s+\w+_test\.go:\d+: `)

// lastMessages returns the first lines of a test's last messages, which the logs of its nodes would bury.
func lastMessages(output []string) (text string) {
	lines := slices.DeleteFunc(slices.Clone(output), func(line string) bool { return !message.MatchString(line) })
	for _, line := range lines[max(0, len(lines)-3):] {
		text += fmt.Sprintf("\n    %.300s", strings.TrimSpace(line))
	}
	return text
}

func (r *report) endPackage(e event, p *running) {
	delete(r.running, e.Package)
	r.passed += p.passed
	switch own := p.output[""]; {
	case e.Action == "fail": // after a panic or a timeout, tests are left without a result
		r.failed = append(r.failed, e.Package)
		for _, test := range slices.Backward(slices.Sorted(maps.Keys(p.output))) {
			r.printf("%s", strings.Join(p.output[test], ""))
		}
	case p.passed > 0 && len(own) > 0:
		r.packages++
		r.printf("%s%s\n%s", strings.TrimSpace(own[len(own)-1]), p.cpu, p.slow)
	}
}

func (r *report) showRunning() {
	r.printed = time.Now()
	for _, name := range slices.Sorted(maps.Keys(r.running)) {
		r.printf("... \t%s\t%d passed, at %s\n", name, r.running[name].passed, r.running[name].latest)
	}
}

// check records the error of a step.
func (r *report) check(step string, err error) {
	if err != nil {
		r.failed = append(r.failed, step+": "+err.Error())
	}
}

func (r *report) finish() error {
	if r.passed == 0 && r.failed == nil {
		r.failed = []string{"no test has run; CONTRIBUTING.md says which target runs a test"}
	}
	r.printf("== %d tests passed in %d packages, in %v\n", r.passed, r.packages, time.Since(r.began).Round(time.Second))
	for _, name := range r.failed {
		r.printf("== FAILED: %s\n", name)
	}
	if r.failed != nil {
		return errors.New("the tests have failed")
	}
	return nil
}
