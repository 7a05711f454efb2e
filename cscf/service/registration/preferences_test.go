package registration

import (
	"testing"

	"bellwether/cscf/sipmsg"
)

func preferring(h sipmsg.Header, value string) *sipmsg.Message {
	m := sipmsg.NewRequest("MESSAGE", "sip:a@ims.test")
	m.Add(h, value)
	return m
}

// RFC 3841 (§7.2.4): Accept-Contact and Reject-Contact choose among the contacts.
func TestEligible(t *testing.T) {
	const accept, reject = sipmsg.AcceptContact, sipmsg.RejectContact
	for _, tt := range []struct {
		name           string
		header         sipmsg.Header
		value, contact string
		want           bool
	}{
		{"a mere preference drops nobody", accept, "*;video;explicit", `;video="FALSE"`, true},
		{"a requirement drops who contradicts it", accept, "*;video;require", `;+sip.Video="FALSE"`, false},
		{"but not who is silent", accept, "*;video;require", ";audio", true},
		{"unless it is explicit", accept, "*;audio, *;video;require;explicit", ";audio", false},
		{"a contact without features is immune", accept, "*;video;require;explicit", `;q=1;reg-id=1;+sip.instance="<urn:a>"`, true},
		{"an instance can be required", accept, `*;+sip.instance="<urn:A>";require`, `;+sip.instance="<urn:a>"`, false},
		{"one value of a list suffices", accept, `*;+g.x="b,urn%3Aa";require`, `;+g.x="c, URN:a"`, true},
		{"a negation excludes its value", accept, `*;class="!business";require`, `;class="business"`, false},
		{"and admits another", accept, `*;class="!business";require`, `;class="personal"`, true},
		{"ranges overlap", accept, `*;priority="#>=20";require`, `;priority="#10:30"`, true},
		{"or do not", accept, `*;priority="#<=20";require`, `;priority="#=30"`, false},
		{"a rejection needs all its features", reject, "*;audio;video", ";audio", true},
		{"and then drops", reject, "*;audio;video", ";video;audio;text", false},
		{"a rejection without features is ignored", reject, "*;x", ";audio", true},
	} {
		if got := Eligible(preferring(tt.header, tt.value), []Contact{{Params: tt.contact}}); (len(got) == 1) != tt.want {
			t.Errorf("%s: got %v", tt.name, got)
		}
	}
}

// Whatever the preferences, a phone without features stays, and no-fork leaves one contact.
func FuzzPreferences(f *testing.F) {
	f.Add(`*;+g.x="!a,#1:2,%3A";audio;require;explicit`, `;+g.x="#>=1";+sip.instance="<a>"`)
	f.Fuzz(func(t *testing.T, value, params string) {
		for _, h := range []sipmsg.Header{sipmsg.AcceptContact, sipmsg.RejectContact} {
			m := preferring(h, value)
			m.Add(sipmsg.RequestDisposition, "no-fork")
			if got := LimitForking(m, Eligible(m, []Contact{{Params: params}, {}})); len(got) != 1 {
				t.Errorf("got %v", got)
			}
		}
	})
}
