package cli

import (
	"fmt"
	"strings"
	"testing"
)

func newDialShell(t *testing.T) *ifcShell { return &ifcShell{T: t, socket: node(t, cluster())} }

func TestTrunkCommands(t *testing.T) {
	s := newDialShell(t)
	s.expect(Usage, "trunk add b --server b.test --user 555", "--password-stdin")
	s.stdin = "hunter2\n"
	s.expect(OK, "trunk add b --server B.test:5071 --transport TLS --user 555 --register --password-stdin --number '030 555020' --source 192.0.2.9",
		"sip:b.test:5071;transport=tls")
	s.expect(OK, "trunk set b --max-calls 3 --probe 1m --proxy 2001:db8::1")
	for _, r := range []result{
		s.expect(OK, "trunk show b", "Our address 192.0.2.1:5061", "555, with a password", "0 of 3", "+4930555020", "192.0.2.9/32", "sip:[2001:db8::1]"),
		s.expect(OK, "trunk list --json", `"has_password": true`, `"probe_seconds": 60`),
		s.expect(Failed, "trunk add c --server sip:me:hunter2@c.test", "without a user"),
	} {
		if strings.Contains(r.out+r.err, "hunter2") {
			t.Errorf("the password is shown: %+v", r)
		}
	}
	s.expect(OK, "trunk set b --user= --register=false --source=")
	s.expect(OK, "trunk show b --json", `"has_password": false`, `"from": "number"`)
	s.expect(OK, "trunk test acme", "200 OK", "is up")
	s.expect(Failed, "trunk test b", "is down: no response")
	s.expect(Failed, "trunk add b --server b.test", "trunk set")
	s.expect(Failed, "trunk add c --server 192.0.2.1", "loop")
	s.expect(Failed, "trunk add c --server c.test --source 0.0.0.0/0", "whole Internet")
	s.expect(Failed, "trunk add c --server c.test --ca -", "no certificate")
	s.expect(Failed, "trunk remove acme", "1 route", "--force")
	s.expect(OK, "trunk remove acme --force", "no trunk carries emergency calls")
	s.expect(OK, "routes", "No route")
}

func TestTheEmergencyNumbersAreListed(t *testing.T) {
	s := newDialShell(t)
	s.expect(OK, "emergency list", "110 police built in", "112 general, ambulance, fire built in", "116xxx help line built in")
	s.expect(OK, "emergency list --json", `"number": "110"`, `"police"`, `"set": false`)
	s.expect(OK, "route explain 116117", "is a help line", "1. trunk acme as 116117")
}

func TestRouteCommands(t *testing.T) {
	s := newDialShell(t)
	s.expect(OK, "trunk add b --server b.test --format national")
	s.expect(OK, "route add any --trunk b")
	s.expect(OK, "route add '030 555 0121' --user bob,alice --ring 20s", "incoming calls to +49305550121")
	s.expect(OK, "route explain '(089)' 123-4567 --from bob", "1. trunk acme as +49891234567", "2. trunk b as 0891234567, caller id 0305550121", "b is down")
	s.expect(OK, "route explain 0305550121 --from-trunk b", "1. sip:alice@example.org, sip:bob@example.org, for 20s")
	s.expect(OK, "route explain 00442079460000 --from bob", "403", "needs the class international")
	s.expect(OK, "caller set bob --class international --caller-id 0305550199")
	s.expect(OK, "route explain 00442079460000 --from bob", "as 00442079460000, caller id 0305550199")
	s.expect(OK, "caller set bob --class default")
	s.expect(OK, "callers", "bob@example.org national (default) +49305550199")
	s.expect(OK, "caller set bob --max-calls 2 --max-minutes 90", "outside calls at once: 2, minutes of each: 90")
	s.expect(OK, "caller set bob --max-minutes unlimited")
	s.expect(OK, "callers", "+49305550199 2 unlimited")
	s.expect(Failed, "caller set bob --max-calls 0", "give a number from 1")
	s.expect(OK, "caller set bob --max-calls default", "at once: unlimited")
	s.expect(Failed, "route add '030 555 0121' --user bob", "+49305550121 already rings", "route remove")
	s.expect(OK, "route add '030 555 0121' --user bob --weight 2", "gets a share of these calls")
	s.expect(OK, "route remove '030 555 0121' --user bob")
	s.expect(OK, "group set 65 --members bob")
	s.expect(OK, "route add '030 555 0165' --user 65")
	s.expect(OK, "group remove 65")
	s.expect(OK, "route add '030 555 0165' --user bob", "removed the route to sip:65@")
	s.expect(Failed, "route remove '030 555 0165' --user 65")
	s.expect(OK, "route remove '030 555 0165' --user bob")
	s.expect(OK, "route add '030 555 0198' --user '*98'", "voicemail of sip:*98@")
	s.expect(OK, "route remove '030 555 0198' --voicemail '*98'")
	s.expect(OK, "route add '+4940*' --from-trunk acme --trunk b")
	for line, want := range map[string]string{
		"'+4940*' --from-trunk b --trunk acme": "loop", "any --from-trunk b --trunk b": "loop", "example.org --trunk b": "loop",
		"any --incoming --trunk b": "must name the trunk", "+44 --trunk c": "no trunk", "100 --user carol": "not a subscriber",
		"100 --voicemail bob": "no mailbox", "+44 --trunk b --strip 3": "cannot strip", "030 --trunk b --strip 1": "write +4930",
		"emergency --block": "cannot be blocked", "+44 --trunk b --block": "one target", "4x --trunk b": "not a number",
	} {
		s.expect(Failed, "route add "+line, want)
	}
	s.expect(OK, "route add 0 --trunk b", "begin with +49:")
	s.expect(Failed, "route remove +49", "2 routes")
	s.expect(OK, "route remove +49 --all")
	s.expect(OK, "route remove '+4940*'")
	s.expect(OK, "route explain 0110", "110 is an emergency call", "1. trunk b as 110")
	s.expect(OK, "route explain 911", "refused with 380")
	s.expect(OK, "route remove any", "no trunk carries emergency calls")
	s.expect(OK, "route explain 110", "refused with 380")
}

func TestRouteImport(t *testing.T) {
	s := newDialShell(t)
	s.stdin = "Prefix;Rate;Priority\next 8;;\n"
	for i := range 1500 {
		s.stdin += fmt.Sprintf("44%d;0,02;0\n", i)
	}
	good := s.stdin
	s.stdin += "+441;;\n"
	s.expect(Failed, "route import - --trunk acme", "line 1503", "repeats line 4")
	s.stdin = good
	s.expect(OK, "route import - --trunk acme --replace --dry-run", "1501 routes added")
	s.expect(OK, "route import - --trunk acme --replace", "1501 routes added, 0 replaced, 1 removed", "ignored columns: Rate")
	if r := s.expect(OK, "route list", "out +441499 0 trunk acme", "out 8 10"); strings.Count(r.out, "\n") != 1503 {
		t.Errorf("the list has %d lines", strings.Count(r.out, "\n"))
	}
}
