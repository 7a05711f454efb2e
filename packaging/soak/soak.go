// Package soak separates bounds on elapsed real time from the rest of a test.
//
// A busy machine can pause any process for any time, so "make test" checks
// only order and outcome. "make soak" builds the same tests with the tag
// soak, which turns their real-time bounds on.
//
// Only tests import it. Tests in virtual time (testing/synctest) do not need
// it, and neither do lower bounds, which a pause cannot break.
package soak

import "time"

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
