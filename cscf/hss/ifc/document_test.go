package ifc

import (
	"bytes"
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
)

//go:embed testdata/alice.xml
var alice string

func parse(t testing.TB, text string) *Document {
	t.Helper()
	d, err := Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestParse(t *testing.T) {
	var got []string
	for _, p := range parse(t, alice).Profiles {
		got = append(got, fmt.Sprint(p.Identities[0].URI, " ", p.Identities[0].Barred, p.SharedSets))
		for _, c := range p.Criteria {
			got = append(got, fmt.Sprintf("%d %v %s [%s]", c.Priority, c.Server, c.Trigger(), c.Part))
		}
	}
	want := []string{
		"sip:alice@example.org false [3]",
		"10 {sip:voicemail@example.org false  false false} always [unregistered]",
		"20 {sip:192.0.2.7:5060 true a & b true false} (INVITE or REGISTER:deregister) and not header Privacy ~ id []",
		"tel:+15550100 true []",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TS 29.228 (annex E): unknown elements of User-Data are kept where the schema allows extensions,
// with a warning.
func TestUnknownElementsAreKeptWhereTheSchemaAllows(t *testing.T) {
	d := parse(t, alice)
	for _, want := range []string{
		"</TriggerPoint><ApplicationServer>", "<DisplayName>Alice Müller</DisplayName>", "<Extension><IMSI>001010000000001</IMSI>",
		`</ApplicationServer><Note xmlns="urn:example:vendor" xmlns:a0="urn:example:vendor" a0:by="ops">see <b>this</b> first</Note>`,
		"<SharedIFCSetID>3</SharedIFCSetID><Extension><Tariff>gold</Tariff></Extension>",
	} {
		if !bytes.Contains(d.XML(), []byte(want)) {
			t.Errorf("%s is not in %s", want, d.XML())
		}
	}
	if want := "line 33: <Tariff> is unknown; it is kept and has no effect"; !slices.Contains(d.Warnings, want) {
		t.Errorf("got warnings %q, want %q", d.Warnings, want)
	}
}

func TestEncodings(t *testing.T) {
	for _, e := range []encoding.Encoding{unicode.UTF8BOM, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), charmap.Windows1252} {
		text, _ := e.NewEncoder().String(strings.ReplaceAll(alice, "\n", "\r\n"))
		if got := parse(t, text).XML(); !bytes.Equal(got, parse(t, alice).XML()) {
			t.Errorf("%v: got %s", e, got)
		}
	}
}

// Bad input (User-Data): wrong values, misplaced elements, a DOCTYPE, deep nesting and 5,000
// criteria are refused with their line.
func TestWrongUserDataIsRefusedWithItsLine(t *testing.T) {
	const one = "<InitialFilterCriteria><Priority>1</Priority><ApplicationServer><ServerName>sip:a</ServerName></ApplicationServer></InitialFilterCriteria>\n"
	for _, tt := range []struct{ old, wrong, want string }{
		{">20<", ">-1<", `line 10: <Priority> is "-1", not a number`},
		{"Priority>", "Priorty>", "line 9: <InitialFilterCriteria> needs <Priority>"},
		{"TriggerPoint>", "Triggerpoint>", "line 17: <Triggerpoint> must be written <TriggerPoint>"},
		{"<Tariff>gold</Tariff>", "<SharedIFCSetID>1</SharedIFCSetID>", "line 33: <SharedIFCSetID> belongs in <ServiceProfile><Extension>"},
		{">true<", ">yes<", `line 18: <ConditionTypeCNF> is "yes", not 0 or 1`},
		{"<Method>INVITE</Method>", "", "line 19: <SPT> needs exactly one of"},
		{"<Method>INVITE</Method>", "<SessionCase>5</SessionCase>", "line 19: <SessionCase> is"},
		{"INVITE", "INVITE|BYE", `line 19: "INVITE|BYE" is not one SIP method`},
		{">id<", ">+49<", "line 23: `+49` is not a regular expression"},
		{">id<", ">(ab){900}<", "line 23: the regular expression"},
		{"Privacy", "Privacy:", `line 23: "Privacy:" is not the name of a header`},
		{"sip:192.0.2.7:5060", "sip:a;x&gt;,&lt;sip:b", "line 12: the server"},
		{"<Identity>", "<Identity>?", `line 6: "?sip:alice@Example.org" is not an identity`},
		{"&amp;", "&", "line 14: malformed XML"},
		{"</IMSSubscription>\n", "", "line 40: malformed XML"},
		{"<IMSSubscription ", "<!DOCTYPE a [<!ENTITY b 'c'>]><IMSSubscription ", "line 2: a DOCTYPE"},
		{"IMSSubscription", "Sh-Data", "line 2: the root is <Sh-Data>"},
		{"gold", strings.Repeat("<a>", 10000), "line 33: elements are nested"},
		{"<Tariff>", strings.Repeat(one, 5000) + "<Tariff>", "line 287: <ServiceProfile> has more than 256 <InitialFilterCriteria>"},
		{"gold", strings.Repeat("x", MaxSize), "the document has more than 524288 bytes"},
		{alice, "", "line 1: the document is not XML"},
	} {
		if _, err := Parse([]byte(strings.ReplaceAll(alice, tt.old, tt.wrong))); err == nil || !strings.HasPrefix(err.Error(), tt.want) {
			t.Errorf("got %v, want %s", err, tt.want)
		}
	}
}

func TestNewPSI(t *testing.T) {
	for uri, want := range map[string]string{
		"sip:Room@IMS.test:5060": "sip:Room@ims.test", `sip:room-![A-Z]\d+!@IMS.test`: `sip:room-![A-Z]\d+!@ims.test`,
		"tel:+1-800!.*!": "tel:+1800!.*!", "sip:a@!.*!": "", "sip:!(!@ims.test": "", "sip:!!@ims.test": "", "room": "",
	} {
		if id, err := NewPSI(uri); id.URI != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %q, %v; want %q", uri, id.URI, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(alice))
	f.Add(compile(f, Criterion{}, target("^a"), line("m", "b"), direction(Originating)).XML())
	f.Fuzz(func(t *testing.T, data []byte) {
		d, err := Parse(data)
		if err != nil {
			return
		}
		for _, c := range d.Profiles[0].Criteria {
			c.Explain(invite(t))
		}
		indented, err := Indent(d.XML())
		if err != nil {
			t.Fatalf("%s: %v", d.XML(), err)
		}
		if again := parse(t, string(indented)).XML(); !bytes.Equal(again, d.XML()) {
			t.Errorf("got %s, want %s", again, d.XML())
		}
	})
}

func TestWhatHasNoEffectGivesAWarning(t *testing.T) {
	const wildcard = "line 2: wildcarded user identities are not supported"
	identity := func(user, extension string) string {
		return "<PublicIdentity><Identity>sip:" + user + "@example.org</Identity><Extension>" + extension + "</Extension></PublicIdentity>"
	}
	for name, c := range map[string]struct{ xml, want string }{
		"an identity has the type of a wildcard": {identity("10", "<IdentityType>3</IdentityType>"), wildcard},
		"a wildcard has no type":                 {identity("1!.*!", ""), wildcard},
		"a WildcardedIMPU has no type": {
			identity("10", "<Extension><Extension><WildcardedIMPU>sip:1!.*!@example.org</WildcardedIMPU></Extension></Extension>"), wildcard,
		},
		"a wildcard follows many unknown elements": {strings.Repeat("<X/>", 30) + identity("10", "<IdentityType>4</IdentityType>"), wildcard},
		"there are too many warnings":              {strings.Repeat("<X/>", 30), "further warnings of this kind are omitted"},
		"services are restricted":                  {"<CoreNetworkServicesAuthorization/>", "line 2: <CoreNetworkServicesAuthorization> is kept and has no effect"},
	} {
		d := parse(t, "<ServiceProfile>\n"+c.xml+"</ServiceProfile>")
		if got := strings.Join(d.Warnings, "\n"); strings.Count(got, c.want) != 1 {
			t.Errorf("%s: got %.80q, want %q once", name, got, c.want)
		}
	}
}

func TestLimitsOfAWholeDocument(t *testing.T) {
	var identities strings.Builder
	for i := range MaxIdentities {
		fmt.Fprintf(&identities, "<PublicIdentity><Identity>sip:%d@example.org</Identity></PublicIdentity>", i)
	}
	costly := "<InitialFilterCriteria><Priority>1</Priority><TriggerPoint><ConditionTypeCNF>0</ConditionTypeCNF>" +
		strings.Repeat("<SPT><Group>0</Group><RequestURI>[ab]{900}</RequestURI></SPT>", MaxSPTs) +
		"</TriggerPoint><ApplicationServer><ServerName>sip:a</ServerName></ApplicationServer></InitialFilterCriteria>"
	for want, text := range map[string]string{
		"more than 64 identities":           strings.Replace(alice, "<ServiceProfile>", "<ServiceProfile>"+identities.String()+"</ServiceProfile><ServiceProfile>", 1),
		"too many long regular expressions": "<ServiceProfile>" + strings.Repeat(costly, 50) + "</ServiceProfile>",
	} {
		if _, err := Parse([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
