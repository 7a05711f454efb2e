package cli

import (
	"strings"
	"testing"
)

func TestUserServicesChangeOnlyWhatIsGiven(t *testing.T) {
	s := newDialShell(t)
	s.expect(OK, "user services", "No user has a service")
	s.expect(OK, "user services bob --forward-busy '0171 / 234 56-78' --also-ring sip:alice@example.org --ring 15 --withhold on")
	s.expect(OK, "user services bob --block '0900*,(089) 1234567,alice,+49 89 1234567' --dnd on",
		"forward when busy to +491712345678; also ring alice; ring for 15s; refuse all calls (do not disturb); withhold the own number; block +49900*, +49891234567, alice")
	s.expect(OK, "user services bob --unblock 0891234567 --dnd off --also-ring off --ring 1m",
		"+491712345678; ring for 60s; withhold the own number; block +49900*, alice")
	s.expect(OK, "route explain bob", "at once: bob (phones", "when busy: +491712345678 (trunk acme, class national")
	s.expect(OK, "route explain bob --from alice", "refused with 603")
	s.expect(OK, "caller set bob --class internal")
	s.expect(OK, "user services", "+491712345678 (needs the class national)")
	s.expect(OK, "user services bob --withhold off")
	s.expect(OK, "user services bob", "Class internal", "Block +49900*")
	s.expect(OK, "user services bob --json", `"to": "+491712345678"`, `"withhold": false`)
	s.expect(OK, "user services bob --forward-busy= --ring 0 --unblock all", "no services")
	s.expect(OK, "user services --json", "[]")
}

func TestGroupsAreTargetsLikeUsers(t *testing.T) {
	s := newDialShell(t)
	s.expect(OK, "group list --json", "[]")
	s.expect(OK, "route add 60 --user alice,bob", "bellwether group set 60 --members alice,bob")
	s.expect(OK, "group set 60 --name Sales --members 'bob, alice'", "group 60 (Sales) rings bob, alice together for 20s")
	s.expect(OK, "group set 60 --strategy linear --ring 10s --overflow 01712345678", "(Sales) rings bob, alice in turn, 10s each, then +491712345678")
	s.expect(OK, "group set 61 --members 60")
	s.expect(OK, "route add 030555010 --user 60")
	s.expect(OK, "route explain 030555010 --from-trunk acme", "1. sip:60@example.org", "at once: bob (user, for 10 s) then: alice", "then: +491712345678 (trunk acme")
	s.expect(OK, "user services bob", "Groups 60")
	s.stdin = "a password\n"
	s.expect(OK, "subscriber add bob@example.org --password-stdin")
	s.expect(OK, "subscriber remove bob@example.org --dry-run", "route 60: callee group 60: member")
	s.expect(OK, "group remove 60", "still a target of the route for +4930555010, group 61")
	s.expect(OK, "groups", "60 (does not exist)")
	s.expect(OK, "group set 61 --members 60,bob")
}

func TestHoursOfAPublicNumber(t *testing.T) {
	s := newDialShell(t)
	s.expect(OK, "hours set '030 555010' --closed bob", "+4930555010 is open now", "has no incoming route")
	s.expect(OK, "route add 030555010 --user alice")
	s.expect(OK, "route explain 030555010 --from-trunk acme", "when +4930555010 is closed: bob")
	s.expect(OK, "hours night 004930555010 on", "closed by the night switch")
	s.expect(OK, "route explain 030555010 --from-trunk acme", "1. the opening hours of +4930555010", "closed now: bob")
	s.expect(OK, "hours set +4930555010 --hours 'mon-fri 09:00-17:00' --hours 'sat 10:00-12:00' --timezone Europe/Berlin --closed-days 01-01..12-31")
	s.expect(OK, "hours list", "night mon-fri 09:00-17:00; sat 10:00-12:00, Europe/Berlin, not on 01-01..12-31 bob")
	s.expect(OK, "hours night 030555010 off", "closed now")
	s.expect(OK, "hours set 030555010 --hours= --closed-days=", "open now")
	s.expect(OK, "hours remove 030555010", "always open")
	s.expect(OK, "hours list", "No opening hours")
}

func TestExplainKnowsFeatureCodes(t *testing.T) {
	s := newDialShell(t)
	s.expect(OK, "route explain *6701712345678 --from alice", "+491712345678 is allowed", "acme")
	s.expect(OK, "route explain *7201712345678 --from alice", "is a feature code")
	s.expect(OK, "route explain *8", "is a feature code")
	s.expect(OK, "user services bob --dnd on")
	s.expect(OK, "route explain bob", "do not disturb: bob (busy)")
}

func TestARoomsPINIsNeverShown(t *testing.T) {
	s := newDialShell(t)
	s.stdin = "918273\n"
	for _, r := range []result{
		s.expect(OK, "room set 70 --pin-stdin", "asks for a PIN", "voicemail worker"),
		s.expect(OK, "room set 70 --name Board", "room 70 (Board) asks for a PIN"),
		s.expect(OK, "room list --json", `"has_pin": true`),
		s.expect(OK, "rooms", "70 Board yes"),
		s.expect(Usage, "room set 70 --pin 918273", "--pin-stdin"),
	} {
		if strings.Contains(r.out+r.err, "918273") {
			t.Errorf("the PIN is shown: %+v", r)
		}
	}
	s.stdin = "12x4\n"
	s.expect(Failed, "room set 70 --pin-stdin", "4 to 12 digits")
	s.expect(OK, "room set 70 --no-pin", "has no PIN")
	s.expect(OK, "room remove 70")
}

func TestGroupsThatCannotRingAreNamed(t *testing.T) {
	const deep = "contains group 62, which is nested too deep to ring"
	s := newDialShell(t)
	for _, line := range []string{"group set 62 --members bob", "group set 61 --members alice", "group set 60 --members 61"} {
		s.expect(OK, line)
	}
	s.expect(OK, "group set 61 --members alice,62", "in group 60, the member 61 "+deep)
	s.expect(OK, "group set 63 --members 61", "in group 63, the member 61 "+deep)
	s.expect(OK, "group list", "61 ("+deep+")")
	s.expect(OK, "group set 61 --members alice,0305550160")
	if r := s.expect(OK, "group list --json"); strings.Contains(r.out, "problem") {
		t.Errorf("two levels have a problem: %s", r.out)
	}
	s.expect(OK, "route add 0305550160 --user 60")
	s.expect(OK, "group list", "61 (leads back to group 60)")
	s.expect(OK, "group set 60 --ring 5s", "in group 60, the member 61 leads back to group 60")
}

func TestWrongServicesAreRefusedAndChangeNothing(t *testing.T) {
	s := newDialShell(t)
	for _, line := range []string{"group set 60 --members bob", "group set 61 --members 60", "route add +44 --trunk acme", "route add 0305550122 --user bob", "route add 0305550160 --user 60"} {
		s.expect(OK, line)
	}
	before := s.expect(OK, "group list --json")
	for line, want := range map[string]string{
		"user services carol --dnd on":                  "no subscriber",
		"user services bob --dnd on --forward carol":    "carol does not exist",
		"user services bob --forward alice@example.net": "not a target",
		"user services bob --forward '60;61'":           "more than one number",
		"user services bob --forward 112":               "emergency number",
		"user services bob --forward *97":               "feature code",
		"user services bob --forward bob":               "to itself",
		"user services bob --also-ring 0305550122":      "to itself",
		"user services alice --forward +15550100":       "to itself",
		"user services bob --forward 00442079460000":    "needs the class international, and bob has national",
		"user services bob --forward +33142685300":      "has no route",
		"user services bob --forward mailbox":           "bob has no mailbox",
		"user services bob --ring 5m":                   "to 170",
		"hours set bob --timezone EST --closed alice":   "America/New_York",
		"user services bob --pickup-group a,b":          "not the name of a pickup group",
		"user services bob --block anonymous":           "--block-anonymous",
		"user services bob --unblock alice":             "does not block",
		"group set alice --members bob":                 "is a subscriber",
		"group set 110 --members bob":                   "emergency number",
		"group set *72 --members bob":                   "feature codes",
		"group set 0305550199 --members bob":            "public number",
		"group set 'a b' --members bob":                 "not a number",
		"group set 62":                                  "--members",
		"group set 60 --members=":                       "members, not 0",
		"group set 62 --members 62":                     "contain itself",
		"group set 60 --members 61":                     "contain itself",
		"group set 60 --members 0305550160":             "contain itself",
		"group set 60 --members bob,bob@example.org":    "twice",
		"group set 60 --members bob,,alice":             "not a member",
		"group set 60 --overflow 60":                    "to itself",
		"group set 60 --strategy random":                "ring-all, linear",
		"room set 60":                                   "both a group and a room",
		"room remove 60":                                "no room",
		"hours set 99 --closed bob":                     "does not exist",
		"hours set 60":                                  "--closed",
		"hours set 60 --closed bob --closed-days 12-25": "time zone",
		"hours set 030555010 --closed 030555010":        "to itself",
		"hours night 60 on":                             "no opening hours",
	} {
		s.expect(Failed, line, want)
	}
	s.expect(Usage, "user services --dnd on", "needs a USER")
	s.expect(Usage, "user services bob --dnd maybe", "on or off")
	s.expect(Usage, "hours night 60 maybe", "on or off")
	s.expect(OK, "user services --json", "[]")
	if after := s.expect(OK, "group list --json"); after.out != before.out {
		t.Errorf("the groups are %s, want %s", after.out, before.out)
	}
}
