package soak

import (
	"testing"
	"time"
)

func TestBoundsHoldOnlyWithTheTag(t *testing.T) {
	if Exceeds(time.Second, time.Second) {
		t.Error("a second exceeds a second")
	}
	if got := Exceeds(time.Hour, time.Second); got != Enabled {
		t.Errorf("Exceeds(1h, 1s) = %t, want %t", got, Enabled)
	}
	want := map[bool]time.Duration{true: time.Second, false: HangTimeout}[Enabled]
	if got := Timeout(time.Second); got != want {
		t.Errorf("Timeout(1s) = %v, want %v", got, want)
	}
	if got := Timeout(time.Hour); got != time.Hour {
		t.Errorf("Timeout(1h) = %v, want 1h", got)
	}
}

func TestSeedIsFreshOnlyWithTheTag(t *testing.T) {
	t.Setenv("CHAOS_SEED", "")
	if a, b := Seed(t), Seed(t); (a != b) != Enabled {
		t.Errorf("two seeds are %d and %d", a, b)
	}
	t.Setenv("CHAOS_SEED", "7")
	if got := Seed(t); got != 7 {
		t.Errorf("Seed = %d, want 7 from the environment", got)
	}
}
