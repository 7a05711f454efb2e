package demo

import (
	"errors"
	"strings"
	"testing"
)

func TestGuestIsChallengedWithMD5Only(t *testing.T) {
	g := guest("alice", "secret")
	if err := g.Check(); err != nil {
		t.Fatal(err)
	}
	if g.HA1.MD5 == "" || g.HA1.SHA256 != "" {
		t.Error("a phone that knows only MD5 cannot register as the guest")
	}
}

func TestVerdict(t *testing.T) {
	good := Result{Nodes: 3, Registered: 12, CallsOK: 9, AudioOK: true}
	if err := good.verdict(3, 12); err != nil {
		t.Error(err)
	}
	for name, spoil := range map[string]func(r *Result){
		"a failed call":        func(r *Result) { r.CallsFailed = 1 },
		"a missing phone":      func(r *Result) { r.Registered-- },
		"a call without audio": func(r *Result) { r.AudioOK = false },
		"a failed web call":    func(r *Result) { r.WebCallsFailed = 1 },
		"a failed refresh":     func(r *Result) { r.RefreshesFailed = 1 },
		"a missing node":       func(r *Result) { r.Nodes-- },
	} {
		r := good
		r.Failures = []string{"1 × why"}
		spoil(&r)
		if err := r.verdict(3, 12); !errors.Is(err, ErrFailed) || !strings.Contains(err.Error(), "why") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
