package ifc

import (
	"strings"
	"testing"
)

func TestProfilesOfOtherCores(t *testing.T) {
	const (
		good     = "<PublicIdentity><Identity>sip:a@ims.test</Identity></PublicIdentity>"
		bad      = "<PublicIdentity><Identity>sip:36013</Identity></PublicIdentity>"
		server   = "<ApplicationServer><ServerName>sip:as</ServerName></ApplicationServer></InitialFilterCriteria>"
		bare     = "<InitialFilterCriteria>" + server
		numbered = "<InitialFilterCriteria><Priority>1</Priority>" + server
		spt      = "<SPT><Group>0</Group><Method>MESSAGE</Method></SPT>"
		untyped  = "<InitialFilterCriteria><Priority>1</Priority><TriggerPoint><ConditionTypeCNF/>" + spt
	)
	for _, tt := range []struct{ name, profile, warning, refusal string }{
		{"a bad identity is skipped", bad + good, `line 1: "sip:36013" is not an identity`, ""},
		{"so is its profile", bad + numbered + "</ServiceProfile><ServiceProfile>" + good, "it is skipped", ""},
		{"unless it is the only one", bad, "", `line 1: "sip:36013" is not an identity`},
		{"criteria without priorities keep their order", good + bare + bare, "has no <Priority>; 1 is assumed", ""},
		{"beside a priority the order is unclear", good + numbered + bare, "", "needs <Priority>"},
		{"one trigger needs no condition type", good + untyped + "</TriggerPoint>" + server, "<ConditionTypeCNF> is empty", ""},
		{"two do", good + untyped + spt + "</TriggerPoint>" + server, "", `<ConditionTypeCNF> is "", not 0 or 1`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			d, err := Parse([]byte("<IMSSubscription><PrivateID>a</PrivateID><ServiceProfile>" + tt.profile + "</ServiceProfile></IMSSubscription>"))
			switch {
			case (err != nil) != (tt.refusal != ""), err != nil && !strings.Contains(err.Error(), tt.refusal):
				t.Errorf("got %v, want %q", err, tt.refusal)
			case err != nil:
			case !strings.Contains(strings.Join(d.Warnings, "\n"), tt.warning) || len(d.Profiles) != 1 || len(d.Profiles[0].Identities) != 1:
				t.Errorf("got %s with the warnings %q", d.XML(), d.Warnings)
			default:
				if stored, err := Parse(d.XML()); err != nil || stored.Warnings != nil {
					t.Errorf("the stored form %s needs leniency too: %v", d.XML(), err)
				}
			}
		})
	}
}
