package cli

import "testing"

func TestTheOperatorNamesWhoSetsANightSwitch(t *testing.T) {
	s := newDialShell(t)
	s.expect(OK, "group set 60 --members alice")
	s.expect(OK, "hours set 60 --closed bob", "night switch by callees") // at schema 4
	s.expect(OK, "hours set 60 --night-by anybody", "night switch by anybody")
	s.expect(OK, "hours set 60 --night-by Callees,bob", "night switch by callees, bob")
	s.expect(OK, "hours set 60 --closed bob", "night switch by callees, bob")
	s.expect(OK, "hours list", "NIGHT BY", "bob callees, bob")
	s.expect(Failed, "hours set 60 --night-by 60", "no subscriber", "callees, anybody or nobody")
	s.expect(Failed, "hours set 60 --night-by nobody,bob", "excludes")
	s.expect(Usage, "hours set 60 --night-by=", "is empty")
	s.expect(OK, "room set 70")
	s.expect(OK, "hours set 70 --closed bob", "night switch by callees", "no phone can set", "hours set 70 --night-by USERS")
}

func TestARemovedTargetIsMarkedAndStaysInternal(t *testing.T) {
	s := newDialShell(t)
	s.expect(OK, "hours set +4930555010 --closed alice --night-by nobody") // raises the schema
	s.expect(OK, "room set 115")
	s.expect(OK, "group set 60 --members alice,115")
	s.expect(OK, "user services bob --forward 115")
	s.expect(OK, "room remove 115")
	s.expect(OK, "group list", "115 (does not exist)")
	s.expect(OK, "route explain 60", "115 (skipped: does not exist)")
	s.expect(OK, "group set 60 --members alice,115,bob", "alice, 115 (does not exist), bob")
	s.expect(OK, "user services bob --forward 115", "115 (does not exist)")
	s.expect(OK, "user services alice --forward 115")
	s.expect(OK, "route explain alice", "115 (trunk acme")
}
