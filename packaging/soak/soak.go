// Package soak separates bounds on elapsed real time from the rest of a test.
//
// A busy machine can pause any process for any time, so "make test" checks
// only order and outcome. "make soak" builds the same tests with the tag
// soak, which turns their real-time bounds on and gives them fresh seeds.
//
// Only tests import it. Tests in virtual time (testing/synctest) do not need
// it, and neither do lower bounds, which a pause cannot break.
package soak

import (
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
	"time"
)

// HangTimeout is how long a test waits for something that must happen before
// it reports a hang.
const HangTimeout = time.Minute

// Exceeds reports whether elapsed is longer than limit. Without the tag soak
// it is always false.
func Exceeds(elapsed, limit time.Duration) bool {
	return Enabled && elapsed > limit
}

// Timeout returns the timeout for something that must happen within limit:
// limit with the tag soak, and at least HangTimeout without it.
func Timeout(limit time.Duration) time.Duration {
	if Enabled {
		return limit
	}
	return max(limit, HangTimeout)
}

// Seed returns the seed for a test's random faults, and logs it. It is
// $CHAOS_SEED if that is set, a fresh one with the tag soak, and otherwise 1.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed := uint64(1)
	if text := os.Getenv("CHAOS_SEED"); text != "" {
		var err error
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("CHAOS_SEED: %v", err)
		}
	} else if Enabled {
		seed = rand.Uint64()
	}
	t.Logf("CHAOS_SEED=%d", seed)
	return seed
}
