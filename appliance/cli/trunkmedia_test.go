package cli

import "testing"

func TestATrunksMediaIsPinnedUntilItIsSpread(t *testing.T) {
	s := newDialShell(t)
	const warning = "allow UDP ports 10000-19999 at"
	s.expect(OK, "trunk add b --server b.test")
	s.expect(OK, "trunk set b --max-calls 2")
	s.expect(OK, "trunk set b --spread-media", "media at any node", warning) // only a pinned trunk gets it
	s.expect(OK, "trunk set b --max-calls 3")
	s.expect(OK, "trunk show b --json", `"spread_media": true`)
	s.expect(OK, "trunk set b --spread-media=false")
	s.expect(OK, "trunk set b --spread-media", warning)
}
