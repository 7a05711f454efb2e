package agents

import (
	"testing"

	"bellwether/cscf/ua"
)

func TestAPartyIsFoundByNumberOrCallerID(t *testing.T) {
	const office = "sip:+4930100@192.0.2.5"
	var d Directory
	all := []string{a, b, b, "sip:c@other.test"}
	d.Learn(Entry{Agent: a, CallerID: ua.Party{URI: office, Name: "A"}}, all)
	d.Learn(Entry{Agent: b, CallerID: ua.Party{URI: office, Name: "B"}}, all)
	for party, want := range map[ua.Party]string{
		{URI: "sip:b@192.0.2.5"}: b, {URI: "sip:c@192.0.2.5"}: "", {URI: "sip:c@other.test"}: "sip:c@other.test",
		{URI: office, Name: "B"}: b, {URI: office}: "",
	} {
		if got := d.Find(party, a, all); got != want {
			t.Errorf("%+v is %q, want %q", party, got, want)
		}
	}
}
