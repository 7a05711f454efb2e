package cscftest_test

import "testing"

func TestAnInstanceMovesAndRemovesItsOldContact(t *testing.T) {
	const (
		instance = `;+sip.instance="<urn:uuid:7>"`
		before   = "<sip:192.0.2.1:5060>" + instance
		after    = "<sip:192.0.2.77:5064>" + instance
		removal  = before + ";expires=0"
	)
	for name, registers := range map[string][]string{
		"the removal comes last":           {after + ", " + removal},
		"the removal comes first":          {removal + ", " + after},
		"the removal has its own REGISTER": {after, removal},
	} {
		run(t, name, func(t *testing.T, c *ims) {
			alice, bob := c.alice(), c.bob()
			registered(bob)
			alice.Register("Contact: " + before)
			alice.Rebind("192.0.2.77:5064")
			for _, contacts := range registers {
				alice.Register("Contact: " + contacts)
			}
			reaches(bob, alice, aliceAOR)
			reaches(alice, bob, bobAOR)
		})
	}
}
