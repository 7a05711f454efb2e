// Package eventually lets a test poll for a condition that nothing signals.
//
// A condition runs on the caller's goroutine, at least once, and is never
// interrupted. Timeouts are taken as given; packaging/soak has those that suit a
// busy machine. In a synctest bubble the time is virtual. All functions but Poll
// end the test at the timeout, so they belong on the test's goroutine.
package eventually

import (
	"errors"
	"fmt"
	"testing"
	"time"
)

// Poll calls f, every 20 to 50 ms, until it returns nil. After the timeout it returns f's last error.
func Poll(timeout time.Duration, f func() error) (err error) {
	poll(timeout, 20*time.Millisecond, 50*time.Millisecond, func() bool { err = f(); return err == nil })
	return err
}

// NoError fails the test if Poll fails.
func NoError(t testing.TB, timeout time.Duration, f func() error) {
	t.Helper()
	if err := Poll(timeout, f); err != nil {
		t.Fatalf("not within %v: %v", timeout, err)
	}
}

// Holds is NoError with a name for the condition.
func Holds(t testing.TB, timeout time.Duration, what string, f func() error) {
	t.Helper()
	if err := Poll(timeout, f); err != nil {
		t.Fatalf("not within %v: %s: %v", timeout, what, err)
	}
}

// Empty is NoError for a function that says what is still missing.
func Empty(t testing.TB, timeout time.Duration, missing func() string) {
	t.Helper()
	NoError(t, timeout, func() error {
		if m := missing(); m != "" {
			return errors.New(m)
		}
		return nil
	})
}

// True polls a cheap condition every 1 to 5 ms. A failure prints the results of got.
func True(t testing.TB, timeout time.Duration, what string, ok func() bool, got ...func() any) {
	t.Helper()
	if !poll(timeout, time.Millisecond, 5*time.Millisecond, ok) {
		for _, f := range got {
			what += fmt.Sprintf("; got %+v", f())
		}
		t.Fatalf("not within %v: %s", timeout, what)
	}
}

func poll(timeout, interval, maxInterval time.Duration, ok func() bool) bool {
	for deadline := time.Now().Add(timeout); !ok(); interval = min(2*interval, maxInterval) {
		if time.Now().After(deadline) {
			return false
		}
		<-time.After(interval)
	}
	return true
}
