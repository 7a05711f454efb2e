//go:build soak

package voicemailworker

import "testing"

func TestAHundredThousandMailboxes(t *testing.T) { manyMailboxes(t, 100_000) }
