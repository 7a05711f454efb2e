//go:build integration || soak

package acceptance

import (
	"strings"
	"testing"

	"bellwether/appliance/test/e2e"
)

// The phones are baresip, with the passwords that the commands have printed.
func TestAUserFromTheAdditionToTheNumbersNextHolder(t *testing.T) {
	t.Parallel()
	n := start(t, usual, nil).Node("n1")
	do := func(line string, want ...string) string {
		t.Helper()
		r := bellwether(t, "", append(strings.Fields(line), "--socket", n.AdminSocket())...)
		text := strings.Join(strings.Fields(r.out), " ")
		if r.code != 0 {
			t.Fatalf("%s: %+v", line, r)
		}
		for _, w := range want {
			if !strings.Contains(text, w) {
				t.Errorf("%s: want %q in\n%s", line, w, r.out)
			}
		}
		return r.out
	}
	at, phones := freshNet(), 0
	add := func(number, flags string) *softphone {
		t.Helper()
		made, _ := read[map[string]any](t, do("user add "+number+" --json "+flags))["password"].(string)
		e2e.AddSecrets(made)
		phones++
		p := startBaresipWith(t, n, at(phones), number, made, 440)
		p.Await(t, 0, "200 OK () [") // its event may precede the control connection
		return p
	}
	do("settings set dial.country DE")
	first, colleague := add("21", "--name Anna --number +49305550121 --pickup-group Büro --mailbox"), add("22", "--name Zoë")
	do("user set 22 --forward-busy 21")
	do("group set 60 --members 21")
	colleague.Send(t, "dial", "60")
	first.until(t, "CALL_ESTABLISHED", 1)
	if first.Count(`"peerdisplayname":"60: Zoë"`) == 0 {
		t.Error("the phone is not shown the caller's name")
	}

	do("user remove 21", "(Anna)", "route +49305550121: callee", "group 60: member", "target of a forwarding")
	colleague.until(t, "CALL_CLOSED", 1)
	next := add("21", "--name Ben")
	do("user services 21", "Services none Mailbox none", "Numbers 21 Groups none")
	colleague.Send(t, "dial", "60")
	colleague.until(t, "CALL_CLOSED", 2)
	colleague.Send(t, "dial", "21")
	next.until(t, "CALL_ESTABLISHED", 1)
	if was, is := first.Count(`"type":"CALL_ESTABLISHED"`), next.Count(`"type":"CALL_ESTABLISHED"`); was != 1 || is != 1 {
		t.Errorf("the last holder's phone had %d calls and the next one's %d, want one each", was, is)
	}

	do("hours set 22 --closed 21", "calls go to 21;")
	do("user services 22", "when busy to 21 (has a new holder)")
	do("subscriber export --details", ",Zoë,,,,,,,,,,")
	do("user add 23 --number +49305550121")
	do("user services 23", "Numbers 23, +49305550121")
}
