package main

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestTheReport(t *testing.T) {
	line := func(action, test, output string) string {
		text, _ := json.Marshal(event{action, "p", test, output, 0})
		return string(text) + "\n"
	}
	passes := line("output", "TestA", "chatter\n") + line("pass", "TestA/case", "") + line("pass", "TestA", "")
	cause, end := line("output", "TestB", "the cause\n"), line("output", "", "ok p\n")+line("pass", "", "")
	for name, tt := range map[string]struct {
		in, want string
		ok       bool
	}{
		"all pass":            {passes + end, "ok p\n== 1 tests passed in 1 packages", true},
		"CPU time is known":   {passes + line("output", "", "CPU 1.5s\n") + end, "ok p\tCPU 1.5s\n", true},
		"a test fails":        {passes + cause + line("fail", "TestB", "") + line("fail", "", ""), "the cause", false},
		"logs follow a cause": {line("output", "TestB", "    b_test.go:7: got 503\n") + cause + line("fail", "TestB", ""), "FAILED: p TestB\n    b_test.go:7: got 503\n==", false},
		"a test is skipped":   {passes + line("skip", "TestB", "") + end, "FAILED: p TestB", false},
		"no test runs":        {end, "no test has run", false},
		"a test panics":       {passes + cause + line("fail", "", ""), "the cause", false},
		"go test is killed":   {passes + cause, "FAILED: p", false},
		"a part has no JSON":  {passes + end + "FAIL smoke\n", "FAILED: smoke", false},
	} {
		var out strings.Builder
		r := newReport(&out, false)
		r.read(strings.NewReader(tt.in))
		ok := r.finish() == nil
		if ok != tt.ok || !strings.Contains(out.String(), tt.want) || strings.Contains(out.String(), "chatter") {
			t.Errorf("%s: got %t and %q, want %t and %q", name, ok, &out, tt.ok, tt.want)
		}
	}
}
