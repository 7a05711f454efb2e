package cscftest_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
	"bellwether/cscf/hss/ifc"
)

// Bad input (thousands of filter criteria): with 8,704 criteria of one priority, the most that
// a user can have, each matching server gets the request once and in order.
func TestTheMostCriteriaOfAUser(t *testing.T) {
	threePhones(t, "two profiles have 16 full sets each", func(t *testing.T, c *ims, alice, bob, _ *Phone) {
		other := criterion(1, "sip:198.51.100.99", required, divertedCase)
		endingAt := func(server int) string {
			return strings.Repeat(other, ifc.MaxCriteria-1) + criterion(1, c.appServer(server).stamping().uri(), required, termCase)
		}
		share := func(name, content string) {
			profile := state.Profile{Name: name, Shared: true, XML: "<ServiceProfile>" + content + "</ServiceProfile>"}
			c.Apply(state.Command{PutProfile: &state.PutProfile{Profile: profile}})
		}
		var sets [2]string
		for i := range 2 * ifc.MaxSharedSets {
			share(strconv.Itoa(i), strings.Repeat(other, ifc.MaxCriteria))
			sets[i/ifc.MaxSharedSets] += fmt.Sprintf("<SharedIFCSetID>%d</SharedIFCSetID>", i)
		}
		c.setCriteria("bob", endingAt(1), "<Extension>"+sets[0]+"</Extension>")
		share("0", endingAt(2))
		share(state.AllSubscribers, endingAt(3)+"<Extension>"+sets[1]+"</Extension>")
		share("31", endingAt(4))

		invite := alice.Call("INVITE", bobsNumber)
		got := bob.Expect(0, "INVITE")
		const served = " <sip:bob@ims.test>;sescase=term;regstate=reg"
		wantTrail(t, got, "1"+served, "2"+served, "3"+served, "4"+served)
		c.converse(alice, bob, invite, got)
	})
}
