package cli

import (
	"strings"
	"testing"

	"bellwether/controller/admin/admintest"
	"bellwether/tui/view"
)

// ifcShell runs ifc commands at one node.
type ifcShell struct {
	*testing.T
	prefix, socket, stdin string
}

func newIFCShell(t *testing.T) *ifcShell {
	return &ifcShell{T: t, prefix: "ifc ", socket: node(t, cluster())}
}

// expect checks the exit code, and texts in the output with white space collapsed.
func (s *ifcShell) expect(code int, line string, texts ...string) result {
	s.Helper()
	words, _ := view.Words(s.prefix + line)
	r := run(s.T, Hooks{}, s.stdin, append(words, "--socket", s.socket)...)
	if r.code != code || code != OK && strings.Count(r.err, "\n") != 1 {
		s.Errorf("%s: got %+v, want code %d", line, r, code)
	}
	for _, want := range texts {
		if got := strings.Join(strings.Fields(r.out+r.err), " "); !strings.Contains(got, want) {
			s.Errorf("%s: got %s\nwant %s", line, got, want)
		}
	}
	return r
}

func TestIFCsOfUsersAndSets(t *testing.T) {
	s := newIFCShell(t)
	s.expect(OK, "add --user alice --method invite --case orig --server 192.0.2.7 --trust", "criterion 10 of alice@example.org", "now trusted: 192.0.2.7")
	s.expect(OK, "add --set 01 --priority 5 --method 'not REGISTER,OPTIONS' --sdp m=video --server sip:pool.example.org",
		"run: bellwether settings set sip.trusted_servers '192.0.2.7 pool.example.org=192.0.2.9'")
	s.expect(OK, "add --all --use-set 1", "set 1 applies to all users")
	s.expect(OK, "list --user alice", "set 1 5 sip:pool.example.org continue not REGISTER and not OPTIONS and sdp m ~ video alice@example.org 10",
		"tel:+15550100 has the criteria of alice@example.org", "does not trust 192.0.2.9")
	s.stdin = "INVITE sip:bob@example.org\nc: application/sdp\n\nm=audio 9"
	s.expect(OK, "check --user alice --request -", "as orig-registered matches 1 of 2", "no sdp m ~ video (found m=audio 9)", "MATCH 10 of alice")
	s.expect(OK, "check --user alice --request - --case term-unregistered", "matches 0 of 2")
	s.expect(OK, "check --user bob --request - --json", `"case": "term-registered"`)
	s.expect(Failed, "add --user alice --priority 10 --server sip:192.0.2.8", "give --replace")
	s.expect(OK, "add --user alice --priority 10 --replace --server sip:192.0.2.8 --method REGISTER --registration deregister "+
		"--default-handling terminate --service-info 'a<b' --include-register-response", "no longer trusted: 192.0.2.7")
	s.expect(OK, "show 10 --user alice", "REGISTER:deregister Server sip:192.0.2.8 On failure terminate Service info a<b Includes the REGISTER response")
	s.stdin = "REGISTER sip:example.org\nExpires: 0"
	s.expect(OK, "check --user alice --request -", "MATCH 10")
	s.expect(Failed, "remove 5 --user alice", "give --set 1")
	s.expect(Failed, "add --set 2 --use-set 1", "cannot use another set")
	s.expect(OK, "remove 5 --set 1")
	s.expect(OK, "list", "set 1 does not exist")
	s.expect(OK, "remove --all --use-set 1")
	s.expect(OK, "remove --user alice --everything")
	s.expect(OK, "list --json", `{ "criteria": [], "profiles": [] }`)
}

func TestIFCsOfPSIs(t *testing.T) {
	s := newIFCShell(t)
	s.expect(OK, "add --psi '8![0-9]{2}!' --server sip:voicemail@example.org", "no voicemail worker")
	s.stdin = "INVITE tel:812"
	s.expect(OK, "check --psi 812 --request -", "INVITE sip:812@example.org as term-unregistered matches 1 of 1")
	s.expect(Failed, "remove 10 --psi 812", "'sip:8![0-9]{2}!@example.org'")
	s.stdin = s.expect(OK, "export --psi 812", "<IdentityType>2</IdentityType>").out
	s.expect(OK, "remove 10 --psi '8![0-9]{2}!'", "is removed")
	s.expect(Failed, "list --psi 812", "there is no PSI")
	s.expect(OK, "import -")
	s.expect(OK, "list --psi 899", "sip:voicemail@example.org")
}

func TestIFCImportAndExport(t *testing.T) {
	const file = "../../cscf/hss/ifc/testdata/alice.xml"
	s := newIFCShell(t)
	s.expect(OK, "import --dry-run "+file, "would have 2 criteria", "line 33: <Tariff> is unknown", "sip.trusted_servers 192.0.2.7")
	s.expect(OK, "list", "There are no criteria")
	s.expect(OK, "import "+file)
	s.expect(OK, "list --user tel:+15550100", "There are no criteria")
	s.expect(OK, "remove 10 --user alice")
	exported := s.expect(OK, "export --user alice", "<Tariff>gold</Tariff>", "<b>this</b>", "<BarringIndication>1").out
	s.stdin = exported
	s.expect(OK, "import -")
	s.expect(OK, "export --user alice").is(t, exported, "", OK)
	s.expect(Failed, "import - --user bob", "none of the 2 service profiles")
	s.stdin = strings.ReplaceAll(exported, "alice", "carol")
	s.expect(Failed, "import -", "bellwether subscriber add carol@example.org")
	s.stdin = strings.NewReplacer("0100<", "0101<", "sip:192", "sips:192").Replace(exported)
	s.expect(Failed, "import -", "would lose tel:+15550100", "--force")
	s.expect(OK, "import - --force", "only UDP and TCP")
	s.stdin = "<ServiceProfile>\n<Priority/></ServiceProfile>"
	s.expect(Failed, "import - --all", "line 2: <Priority> belongs in <InitialFilterCriteria>")
}

func TestIFCListHasEveryPageAndAProfileHasALimit(t *testing.T) {
	s := newIFCShell(t)
	s.stdin = "<ServiceProfile>" + strings.Repeat("<InitialFilterCriteria><Priority>1</Priority><ApplicationServer>"+
		"<ServerName>sip:192.0.2.7</ServerName></ApplicationServer></InitialFilterCriteria>", 256) + "</ServiceProfile>"
	for _, owner := range []string{"--all", "--set 1", "--user alice", "--user bob", "--psi 800"} {
		s.expect(OK, "import - "+owner)
	}
	if got := strings.Count(s.expect(OK, "list").out, "always"); got != 5*256 {
		t.Errorf("got %d criteria, want %d", got, 5*256)
	}
	s.expect(Failed, "add --all --server sip:192.0.2.7", "more than 256")
}

func TestWrongIFCsChangeNothing(t *testing.T) {
	s := newIFCShell(t)
	for flags, want := range map[string]string{
		"--user carol": "no subscriber has", "--set gold": "not the number", "--psi alice": "belongs to subscriber",
		"--psi a@other.example": "not in the domain", "--all --method INVTE": "write some of INVITE", "--all --case out": "not a session case",
		"--all --uri +49": "not a regular expression", "--all --uri 'not '": "is empty", "--all --sdp video": "not the type of an SDP line",
		"--all --registration initial": "only to REGISTER", "--all --priority -1": "not a number from 0", "--all --use-set 1": "its own criteria",
		"--all --server sips:192.0.2.7": "only UDP and TCP", "--all --server 'sip:192.0.2.7;transport=TLS'": "only UDP and TCP",
		"--all --server http://as": "not a SIP URI", "--all --server sip:typo.example.org": "cannot resolve",
	} {
		s.expect(Failed, "add --trust --server sip:192.0.2.7 "+flags, want)
	}
	s.expect(Usage, "add --server sip:192.0.2.7", "give one of --user")
	s.expect(Usage, "add --user alice --set 1", "--use-set")
	s.expect(Failed, "remove --all", "give one of a PRIORITY")
	s.expect(OK, "list", "There are no criteria")
	s.expect(OK, "add --all --server sip:192.0.2.7", "does not trust")
}

func TestIFCReadsNoFileOfTheNodeBySSH(t *testing.T) {
	client := admintest.Serve(t, cluster())
	for _, line := range []string{"ifc import ifc.go", "ifc check --all --request ifc.go"} {
		var out strings.Builder
		if Remote(t.Context(), strings.Fields(line), IO{Out: &out, Err: &out}, "", client) != Usage || !strings.Contains(out.String(), "standard input") {
			t.Errorf("%s: got %s", line, &out)
		}
	}
}

func TestUserDeregister(t *testing.T) {
	run(t, Hooks{}, "", "user", "deregister", "+491", "--socket", node(t, cluster())).
		is(t, "alice@example.test is de-registered: 1 contact removed\nPhones that subscribe to the reg event are told not to register again.\n"+
			"Other phones are unreachable until their next refresh registers them again.\n", "", OK)
}
