package document

import (
	"encoding/xml"
	"strings"
	"testing"

	"bellwether/cscf/sipmsg"
)

func pidf(content string) string {
	return `<presence xmlns="urn:ietf:params:xml:ns:pidf" xmlns:r="urn:r" entity="sip:forged@x">` + content + `</presence>`
}

func tuple(id, basic string) string {
	return `<tuple id="` + id + `"><status><basic>` + basic + `</basic></status></tuple>`
}

func TestPublicationsAreComposed(t *testing.T) {
	const open = `<tuple id="registration"><status><basic>open</basic></status><contact>sip:a@x</contact></tuple>`
	for _, tt := range []struct {
		name      string
		published []string
		want      string
	}{
		{"nothing published is open", nil, open},
		{"an unknown status is open", []string{pidf(tuple("a", "?"))}, open},
		{
			"tuples come first, and prefixes stay",
			[]string{pidf(`<r:a> <r:busy></r:busy><!-- c --></r:a>` + tuple("a", "open"))},
			tuple("a", "open") + `<r:a xmlns:r="urn:r"><r:busy/></r:a>`,
		},
		{
			"the newest tuple of an id and the newest note count",
			[]string{pidf(tuple("a", "closed") + "<note>new</note>"), pidf(tuple("a", "open") + tuple("b", "open") + "<note>old</note>")},
			tuple("a", "closed") + tuple("b", "open") + "<note>new</note>",
		},
		{"text stays text", []string{pidf(`<note xml:lang="en"><![CDATA[</note>&]]></note>`)}, open + `<note xml:lang="en">&lt;/note&gt;&amp;</note>`},
		{"Latin-1 becomes UTF-8", []string{`<?xml version="1.0" encoding="iso-8859-1"?>` + pidf("<note>B\xfcro</note>")}, open + "<note>Büro</note>"},
		{"a byte order mark is ignored", []string{"\ufeff" + xml.Header + pidf(tuple("a", "closed"))}, tuple("a", "closed")},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var all []Presence
			for _, body := range tt.published {
				p, err := ParsePIDF([]byte(body))
				if err != nil {
					t.Fatal(err)
				}
				all = append(all, p)
			}
			if got := string(PIDF("sip:a@x", true, Compose(all))); !strings.HasSuffix(got, `entity="sip:a@x">`+tt.want+"</presence>\n") {
				t.Errorf("got %s, want the content %s", got, tt.want)
			}
		})
	}
}

func TestBadPublicationsAreRefused(t *testing.T) {
	for name, body := range map[string]string{
		"nothing":                     "",
		"another namespace":           `<presence xmlns="urn:other"/>`,
		"an end tag alone":            "</presence>",
		"a missing end tag":           pidf("<note>"),
		"an entity":                   `<!DOCTYPE presence [<!ENTITY a "b">]>` + pidf(""),
		"an undeclared prefix":        pidf("<x:a/>"),
		"a repeated attribute":        pidf(`<note a="" a=""/>`),
		"deep nesting":                pidf(strings.Repeat("<a>", 20) + strings.Repeat("</a>", 20)),
		"growth through declarations": pidf(strings.Repeat("<r:a/>", 500)),
	} {
		if _, err := ParsePIDF([]byte(body)); err == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}

func FuzzParsePIDF(f *testing.F) {
	f.Add(pidf(tuple("a", "open") + `<r:a r:b="c"><d xmlns="">&amp;</d></r:a>`))
	f.Fuzz(func(t *testing.T, body string) {
		if p, err := ParsePIDF([]byte(body)); err == nil {
			out := PIDF("sip:a@x", true, p)
			if err := xml.Unmarshal(out, new(struct{})); err != nil {
				t.Fatalf("%v in %s", err, out)
			}
		}
	})
}

func FuzzTextStaysText(f *testing.F) {
	f.Add("\"/><a b='&\x00\xff]]>")
	f.Fuzz(func(t *testing.T, s string) {
		for _, out := range [][]byte{
			Reginfo(1, []Registration{{s, []Contact{{Key: s, URI: s, Params: sipmsg.Params(";" + s), Event: Registered}}}}),
			DialogInfo(1, s, []Dialog{{ID: s, State: Early, Remote: s}}),
			PIDF(s, false, Presence{}),
		} {
			if root, err := parseRoot(out); err != nil || len(root.children) != 1 {
				t.Fatalf("%v in %s", err, out)
			}
		}
	})
}
