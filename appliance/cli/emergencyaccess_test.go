package cli

import (
	"strings"
	"testing"
)

func TestEachCommandThatGivesOutANumberWarnsOfAClash(t *testing.T) {
	s := newDialShell(t)
	s.expect(OK, "route add 9 --trunk acme --strip 1")
	s.stdin = "hunter2\n"
	s.expect(OK, "subscriber add 110@example.org --password-stdin", "calls to 110 go to the emergency services, not to the user")
	s.expect(OK, "subscriber add 9112@example.org --password-stdin --json", `"warnings"`, "calls to 9112 go to sip:9112@example.org, not to the emergency services")
	s.expect(OK, "ifc add --psi 9110 --server 192.0.2.7 --trust", "calls to 9110 go to sip:9110@example.org")
	if r := s.expect(OK, "subscriber add 21@example.org --password-stdin"); strings.Contains(r.err, "emergency") {
		t.Errorf("an unrelated change warns: %s", r.err)
	}
	s.stdin = "user,password\n22@example.org,hunter2\n112@example.org,hunter2\n"
	s.expect(OK, "subscriber import - --dry-run", ":3: warning: calls to 112 go to the emergency services")
	s.expect(OK, "subscriber import -", ":3: warning: calls to 112 go to the emergency services")
	s.expect(OK, "route remove 9", "no longer reach the emergency services")
}

func TestAReplacingImportKeepsTheWayToTheEmergencyServices(t *testing.T) {
	const kept = "1 removed; trunk acme keeps the emergency calls"
	s := newDialShell(t)
	s.stdin = "prefix\n33\n"
	s.expect(OK, "route import - --trunk acme --replace --dry-run", kept, "add calls to emergency numbers: trunk acme")
	s.expect(OK, "route import - --trunk acme --replace", kept)
	s.expect(OK, "route explain 112", "1. trunk acme as 112")
	s.expect(OK, "route explain 0301234567", "there is no route")
	s.stdin = "prefix\n34\n"
	if r := s.expect(OK, "route import - --trunk acme --replace", "1 removed"); strings.Contains(r.out+r.err, "emergency") {
		t.Errorf("the second import says %+v", r)
	}
}
