package cli

import "testing"

func TestATrunksHeadersAndTransfers(t *testing.T) {
	s := newDialShell(t)
	s.expect(OK, "trunk add b --server b.test --preset sipgate-trunking --called-header X-DID --allow-refer", "may transfer calls")
	s.expect(OK, "trunk set b --max-calls 3")
	s.expect(OK, "trunk show b --json", `"caller_id_header": "P-Preferred-Identity"`, `"called_header": "X-DID"`, `"allow_refer": true`)
	s.expect(Failed, "trunk set b --caller-id-header Via", "cannot carry the caller id")
	s.expect(Failed, "trunk set b --called-header To:", "not the name of a header")
	s.expect(Usage, "trunk set b --preset acme", "no preset")
}

func TestARouteForwardsOverItsOwnTrunk(t *testing.T) {
	s := newDialShell(t)
	s.expect(OK, "trunk add b --server b.test")
	const over = " --from-trunk b --trunk b --strip 10 --prepend "
	s.expect(OK, "route add +4930555011"+over+"+4930555012")
	s.expect(Failed, "route add +4930555012"+over+"+4930555011", "loop")
	s.expect(Failed, "route add +4930555012"+over+"+4930555012", "loop")
	s.expect(OK, "route add +4930555012"+over+"+491711234567")
}
