package repo

import (
	"bytes"
	"cmp"
	_ "embed"
	"flag"
	"fmt"
	"go/ast"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"bellwether/cscf/sipmsg/torture"
	"bellwether/packaging/tier"
)

const (
	conformance = "docs/reference/conformance.md"
	checks      = 50
	bugClasses  = 34
)

var update = flag.Bool("update", false, "write "+conformance)

// specifications is the table that opens the page. Unlike the rest, it is not derived from the tests.
//
//go:embed testdata/specifications.md
var specifications string

// claim is what the comment of a test function says it proves.
type claim struct {
	kind   string // "Check", "Bug class", "Bad input", or a specification such as "RFC 4475"
	number int    // of a check or bug class
	source string // specification and section, or what a bad input is
	text   string
	test   string
	pkg    string
	tier   string // the command that runs the test
}

var claimed = regexp.MustCompile(`^(?:(Check|Bug class) (\d+)|(Bad input)|(RFC \d+|TS \d+\.\d+))(?: \(([^)]*)\))?: (.+)$`)

// parseClaim reads the first paragraph of a comment.
func parseClaim(comment string) (c claim, ok bool) {
	paragraph, _, _ := strings.Cut(comment, "\n\n")
	m := claimed.FindStringSubmatch(strings.Join(strings.Fields(paragraph), " "))
	if m == nil {
		return c, false
	}
	c = claim{kind: m[1] + m[3] + m[4], source: m[5], text: m[6]}
	if m[2] != "" {
		c.number, _ = strconv.Atoi(m[2])
	}
	return c, true
}

// claims reads the comments of all test functions.
func claims(t *testing.T) []claim {
	t.Helper()
	var all []claim
	for _, s := range sources(t) {
		if !s.test {
			continue
		}
		tests, err := tier.Tests(s.file)
		if err != nil {
			t.Fatalf("%s: %v", s.name, err)
		}
		for _, d := range s.file.Decls {
			fn, ok := d.(*ast.FuncDecl)
			if !ok || fn.Doc == nil || fn.Recv != nil || !strings.HasPrefix(fn.Name.Name, "Test") {
				continue
			}
			if c, ok := parseClaim(fn.Doc.Text()); ok {
				i := slices.IndexFunc(tests, func(t tier.Test) bool { return t.Name == fn.Name.Name })
				c.test, c.pkg, c.tier = fn.Name.Name, s.pkg, "make "+string(tests[i].Tier)
				all = append(all, c)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b claim) int {
		return cmp.Or(cmp.Compare(a.kind, b.kind), a.number-b.number, cmp.Compare(a.pkg, b.pkg), cmp.Compare(a.test, b.test))
	})
	return all
}

// TestConformanceIsDocumented keeps the document in step with the tests; with
// -update it writes it.
func TestConformanceIsDocumented(t *testing.T) {
	all := claims(t)
	for kind, most := range map[string]int{"Check": checks, "Bug class": bugClasses} {
		for n := 1; n <= most; n++ {
			name := fmt.Sprintf("Test%s%02d", map[string]string{"Check": "Check", "Bug class": "BugClass"}[kind], n)
			if !slices.ContainsFunc(all, func(c claim) bool {
				return c.kind == kind && c.number == n && strings.HasPrefix(c.test, name)
			}) {
				t.Errorf("no %s... says that it proves %s %d; write // %s %d (source): what it proves, above the test that does", name, kind, n, kind, n)
			}
		}
	}
	text := document(all)
	if *update {
		if err := os.WriteFile(filepath.Join(root(t), conformance), text, 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if !bytes.Equal(read(t, conformance), text) {
		t.Errorf("%s is not what the tests say; run make docs", conformance)
	}
}

func document(all []claim) []byte {
	var b bytes.Buffer
	b.WriteString("# Conformance\n\n" +
		"The RFCs and 3GPP specifications that a cluster supports. A ring has [fewer features](../start/modes.md#features-by-mode). " +
		"*Supported* means implemented for the roles that Bellwether has; it is no certification.\n\n" +
		specifications + "\n## The tests\n\n" +
		"The tables below list the behaviour that the tests verify. " +
		"`make docs` generates them from the comments of the tests.\n\n" +
		"Tests in `appliance/test/acceptance` run a cluster of the real program, over real sockets. " +
		"`make test`, `test-ci` and `test-all` check order and outcome; a time limit in a row is checked only by `make soak`. To run one test:\n\n" +
		"```\ngo test -tags integration -run TestCheck12 ./appliance/test/acceptance\n```\n")
	table := func(title, intro, head string, rows []string) {
		fmt.Fprintf(&b, "\n## %s\n\n%s\n\n%s\n%s\n", title, intro, head, strings.Join(rows, "\n"))
	}
	var check, bug, bad, spec []string
	for _, c := range all {
		test := fmt.Sprintf("`%s` in `%s`", c.test, c.pkg)
		tier := "`" + c.tier + "`"
		switch c.kind {
		case "Check":
			check = append(check, row(strconv.Itoa(c.number), c.source, c.text, test, tier))
		case "Bug class":
			bug = append(bug, row(strconv.Itoa(c.number), c.source, c.text, test, tier))
		case "Bad input":
			bad = append(bad, row(c.source, c.text, test, tier))
		default:
			spec = append(spec, row(strings.TrimSpace(c.kind+" "+c.source), c.text, test, tier))
		}
	}
	table("Proxy and registrar", "Fifty checks of the behaviour that RFC 3261 and its extensions require.",
		"| check | source | verified behaviour | test | run by |\n| --- | --- | --- | --- | --- |", check)
	table("Other specifications", "Further RFCs and 3GPP specifications, with their test vectors where they have any.",
		"| source | verified behaviour | test | run by |\n| --- | --- | --- | --- |", spec)
	var messages []string
	for _, m := range torture.Own() {
		parsed := strconv.Itoa(m.Parse)
		switch m.Parse {
		case torture.Accepted:
			parsed = "accepted"
		case 0:
			parsed = torture.None
		}
		messages = append(messages, row("`"+m.Name+"`", "§"+m.Section+" `"+m.File+"`", parsed, m.Stranger, m.Phone, m.TCP, m.Description))
	}
	table("Torture messages", "`make test-all` checks each row with a message written for this project, from `cscf/sipmsg/torture` (the tests `TestTorture...`). "+
		"`make conformance CORPUS=DIR` checks the same row with the message published in RFC 4475 (the tests `TestCorpus...`). "+
		"The published messages are not part of this project: DIR, or its subfolder `rfc4475`, must hold the 49 `.dat` files of the RFC's archive, "+
		"and `baddn-blankline.dat`, which is `baddn.dat` with one more CRLF at its end.\n\n"+
		"Each message goes to the parser, and to a cluster in three ways: over UDP from a sender that is not registered, from a registered phone with the home domain as its host, and over TCP. "+
		"A number is the status of the response; for a registered phone, 200, 406, 415 and 486 come from the called phone or the registrar. "+
		"`none`: the message is discarded. `wait`: no response, because the message is incomplete. `close`: 400, then the connection is closed. `two`: both requests are answered.",
		"| class | in RFC 4475 | parser | unregistered, UDP | registered phone | TCP | message |\n| --- | --- | --- | --- | --- | --- | --- |", messages)
	table("Bad input", "Floods, malformed messages, damaged files and faulty peers.",
		"| input | verified behaviour | test | run by |\n| --- | --- | --- | --- |", bad)
	table("Bug classes", "Inputs of the kinds that caused published vulnerabilities and crashes in other SIP software.",
		"| class | seen in | verified behaviour | test | run by |\n| --- | --- | --- | --- | --- |", bug)
	return b.Bytes()
}

func row(cells ...string) string {
	for i, c := range cells {
		cells[i] = strings.ReplaceAll(c, "|", "\\|")
	}
	return "| " + strings.Join(cells, " | ") + " |"
}

func TestCommentsAreReadAsClaims(t *testing.T) {
	for _, tt := range []struct {
		name, comment string
		want          claim
	}{
		{"a check", "Check 12 (RFC 3261 §18.3): a datagram that\nis too short is answered 400.\n\nMore.", claim{kind: "Check", number: 12, source: "RFC 3261 §18.3", text: "a datagram that is too short is answered 400."}},
		{"a bug class", "Bug class 4 (Kamailio CVE-2018-14767): two To headers.", claim{kind: "Bug class", number: 4, source: "Kamailio CVE-2018-14767", text: "two To headers."}},
		{"a bad input", "Bad input (header bombs): refused.", claim{kind: "Bad input", source: "header bombs", text: "refused."}},
		{"a specification", "RFC 5118: IPv6 forms.", claim{kind: "RFC 5118", text: "IPv6 forms."}},
		{"a section of one", "TS 35.208 (§4): test set 1.", claim{kind: "TS 35.208", source: "§4", text: "test set 1."}},
		{"any other comment", "TestX checks something: more.", claim{}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got, _ := parseClaim(tt.comment); got != tt.want {
				t.Errorf("got %+v, want %+v", got, tt.want)
			}
		})
	}
}
