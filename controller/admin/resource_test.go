package admin_test

import (
	"strings"
	"testing"

	"bellwether/controller/admin"
	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
)

func TestTheRoutesOfAResourceThatTheSourceLacksSaySo(t *testing.T) {
	socket := open(t, struct{ admin.Source }{cluster()}) // only what a PN has too
	lacking := map[string]string{}
	for _, tt := range admintest.Calls {
		if _, e := ask(t, socket, tt.Call, tt.Body); e.Code == api.Unsupported {
			call, _, _ := strings.Cut(tt.Call, "?")
			lacking[call] = e.Error()
		}
	}
	for call, want := range map[string]string{
		"GET /v1/status":         "",
		"GET /v1/access":         "",
		"GET /v1/calls":          "",
		"GET /v1/settings":       "",
		"GET /v1/audit":          "a ring has no audit log; see the logs of the PNs",
		"PUT /v1/bans":           "a ring has no list of bans; each PN limits floods by itself; block an address in the firewall",
		"POST /v1/plan/run":      "a ring has no workers, controllers or failovers; its PNs are in 'bellwether pn list'",
		"GET " + api.PathSMS:     "a ring has no SMS centre; docs/start/modes.md says what a cluster has beyond it",
		"POST " + api.PathReload: "a ring has no reload; restart the PN after a change of its pn.json",
	} {
		if got := lacking[call]; got != want {
			t.Errorf("%s: got %q, want %q", call, got, want)
		}
	}
}
