package eventually

import (
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

type recorder struct {
	testing.TB
	failure string
}

func (r *recorder) Fatalf(format string, args ...any) { r.failure = fmt.Sprintf(format, args...) }

func TestOnlyALateConditionFailsTheTest(t *testing.T) {
	var due time.Time
	ok := func() bool { return time.Now().After(due) }
	check := func() error { return map[bool]error{false: io.EOF}[ok()] }
	missing := func() string { return map[bool]string{false: "no leader"}[ok()] }
	for failure, wait := range map[string]func(testing.TB){
		"EOF":             func(t testing.TB) { NoError(t, time.Second, check) },
		"it is up: EOF":   func(t testing.TB) { Holds(t, time.Second, "it is up", check) },
		"no leader":       func(t testing.TB) { Empty(t, time.Second, missing) },
		"it is up; got 7": func(t testing.TB) { True(t, time.Second, "it is up", ok, func() any { return 7 }) },
	} {
		for delay, want := range map[time.Duration]string{999 * time.Millisecond: "", 1100 * time.Millisecond: "not within 1s: " + failure} {
			synctest.Test(t, func(t *testing.T) {
				due = time.Now().Add(delay)
				r := &recorder{TB: t}
				if wait(r); r.failure != want || ok() != (want == "") {
					t.Errorf("due after %v: got %q, want %q; the condition is %t", delay, r.failure, want, ok())
				}
			})
		}
	}
}
