package roundtrip

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/controller/api"
)

// doubtful is what an earlier release may have exported: each of its numbers and time zones is refused as a new one.
const doubtful = `settings: {dial.country: DE, dial.area_code: 30}
trunks:
  acme: {server: 192.0.2.99, number: "+4930"}
users:
  21: {number: "49305550121", caller-id: "+1212555", mailbox: true}
  22: {number: 5550122}
attendants:
  50: {timezone: EST, hours: {mon-fri: 09:00-17:00}, menus: {main: {keys: {1: transfer 21, 2: transfer 1712345678}}}}
routes:
  - {match: any, trunk: acme}
  - {match: 49900, block: true}
hours:
  21: {hours: mon-fri 09:00-17:00, timezone: MST, closed: mailbox:21}
`

const doubtfulAgents = "agent-groups: {sales: {agent: 1001@192.0.2.7, hours: mon 09:00-17:00, timezone: GMT}}\n"

// Doubts has an empty system take values that a newer check refuses. They then block no other change, and are listed.
func Doubts(t *testing.T, c *api.Client) {
	s, ctx := newSystem(t, c), t.Context()
	text, stored := doubtful, []string{"+4930 ", "49305550121", "+1212555", "5550122", "EST", "1712345678", "49900", "MST"}
	if s.ring {
		text += fmt.Sprintf("pns: {%q: {emergency-caller-id: '+4989'}}\n", s.pns()[0])
		stored = append(stored, "+4989")
	} else {
		text += doubtfulAgents
		stored = append(stored, "GMT")
	}
	s.expectRefusal(parse(text), "wrong country code or length")
	export := parse(text)
	export.Exported = true
	warnings := fmt.Sprint(s.plan(export, text).Warnings)
	s.run(export, 6, text)
	s.run(export, -1, text)
	listed := fmt.Sprint(must(c.ConfigDoubts(ctx)))
	for _, value := range stored {
		if !strings.Contains(warnings, value) || !strings.Contains(listed, value) {
			t.Errorf("%s is not in both of\n%s\n%s", value, warnings, listed)
		}
	}

	edited := strings.NewReplacer("server:", "max-calls: 3, server:", " caller-id:", " class: premium, caller-id:", "17:00", "18:00",
		"22: {number: 5550122}", "22: {}\n  23: {number: 5550122}", "{emergency", "{name: north, emergency").Replace(text)
	s.run(parse(edited), -1, edited)
	s.expectSame("the system's own export", s.export())
	s.run(api.ConfigRequest{Rollback: true}, -1, "the saved configuration")
	settle()
	menu := must(c.Attendant(ctx, "50")).Menu
	if _, err := c.SetAttendant(ctx, "50", api.AttendantChange{Menu: []byte(menu)}); err != nil {
		t.Errorf("the unchanged menu gets %v", err)
	}
	if _, err := c.SetAttendant(ctx, "51", api.AttendantChange{Menu: []byte(menu)}); !strings.Contains(fmt.Sprint(err), "no summer time") {
		t.Errorf("the menu at a new number gets %v", err)
	}
	if _, err := c.SetVoicemailSettings(ctx, api.VoicemailSettingsChange{Operator: new("21-22")}); !strings.Contains(fmt.Sprint(err), `"21" and "22"`) {
		t.Errorf("two operators get %v", err)
	}

	for file, want := range map[string]string{
		"users: {24: {number: 49305550124}}":                                         "write +49305550124",
		"users: {24: {number: 55524}}":                                               "write +493055524",
		"users: {24: {number: 0305550124; 0305550125}}":                              `"0305550124" and "0305550125"`,
		"users: {22: {forward: 1712345678}}":                                         "+491712345678",
		"users: {22: {block: 0900 0137*}}":                                           `"0900" and "0137"`,
		"users: {22: {block: 49137*}}":                                               "write +49137*",
		"groups: {60: {members: 21 22}}":                                             `"21" and "22"`,
		"routes: [{match: 0900 0137, block: true}]":                                  `"0900" and "0137"`,
		"hours: {22: {closed: 21, timezone: GMT}}":                                   "no summer time",
		"attendants: {52: {menus: {main: {keys: {1: transfer 1712345679}}}}}":        "+491712345679",
		"hours: {0305550124 0305550125: {closed: mailbox 21, hours: mon 1:00-2:00}}": "more than one number",
	} {
		r := parse(file)
		r.Exported = true // which counts only for an empty system
		s.expectRefusal(r, want)
	}
	const usual = "groups: {60: {members: [21, 0171 2345678], overflow: mailbox 21}}"
	s.run(parse(usual), -1, usual)
}

func (s system) expectRefusal(r api.ConfigRequest, want string) {
	settle()
	if p := must(s.PlanConfig(s.t.Context(), r)); len(p.Problems) == 0 || !strings.Contains(p.Problems[0].Message, want) {
		s.t.Errorf("got the problems %+v and the changes %+v, want %s", p.Problems, p.Changes, want)
	}
}
