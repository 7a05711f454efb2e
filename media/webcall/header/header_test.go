package header

import (
	"strings"
	"testing"

	"bellwether/cscf/sipmsg"
)

const identity = `"{name}" <sip:{field:number}@pbx.test>`

func TestWhatAVisitorTypesStaysInItsPlace(t *testing.T) {
	for _, tt := range []struct{ name, template, typed, want string }{
		{"P-Asserted-Identity", identity, `+4"\@a>`, `"+4\"\\@a>" <sip:+4%22%5C%40a%3E@pbx.test>`},
		{"P-Asserted-Identity", identity, "", ""},
		{"X-Subject", "{subject}", "Zoë;\r\nVia: x", "Zoë; Via: x"},
		{"X-CRM", "name={name};vip=no", "a;vip=yes", "name=a%3Bvip%3Dyes;vip=no"},
		{"call-info", "<https://crm.test/?q={name}>", "a&b>, <c+", "<https://crm.test/?q=a%26b%3E%2C%20%3Cc%2B>"},
		{"Alert-Info", "<http://x>;info={subject}", "alert-autoANSWER", ""},
		{"Call-Info", `<sip:x>;q="{name}"`, "answer-after=0", ""},
		{"Alert-Info", "<http://x>;info=alert-autoanswer;group={group}", "sales", "<http://x>;info=alert-autoanswer;group=sales"},
		{"X-Long", "a={name}", strings.Repeat("é", 256), ""},
	} {
		template, err := Parse(tt.name, tt.template)
		if got := template.Fill(func(string) string { return tt.typed }); got != tt.want || err != nil {
			t.Errorf("%s with %q: got %q, %v, want %q", tt.template, tt.typed, got, err, tt.want)
		}
	}
}

func TestBadTemplatesAreRefused(t *testing.T) {
	for _, tt := range []struct{ name, template, want string }{
		{"Via", "x", "neither an X- header"},
		{"f", "x", "neither an X- header"},
		{"X-a: b", "x", "neither an X- header"},
		{"X-A", "a\nVia: b", "one line"},
		{"X-A", "{nmae}", "placeholder"},
		{"X-A", "{name", "placeholder"},
		{"X-A", `"{name}`, "not closed"},
		{"P-Asserted-Identity", "{name}", "not an address"},
		{"P-Asserted-Identity", "<sip:web@{name}>", "fixed host"},
	} {
		if _, err := Parse(tt.name, tt.template); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %s: got %v, want %q", tt.name, tt.template, err, tt.want)
		}
	}
}

func FuzzTemplate(f *testing.F) {
	f.Add(identity, "\"\r\n<sip:a@b>,")
	f.Fuzz(func(t *testing.T, value, typed string) {
		lookup := func(string) string { return typed }
		if template, err := Parse("X-A", value); err == nil && strings.ContainsAny(template.Fill(lookup), "\r\n") {
			t.Errorf("got %q", template.Fill(lookup))
		}
		template, _ := Parse("Diversion", identity)
		got := template.Fill(lookup)
		a, _ := sipmsg.ParseNameAddr(got)
		if u, _ := sipmsg.ParseURI(a.URI); got != "" && u.Host != "pbx.test" {
			t.Errorf("got %q", got)
		}
	})
}
