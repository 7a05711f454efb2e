package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"bellwether/appliance/ops/p2p"
	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/controller/backend/trunking"
	"bellwether/tui/draw"
	"bellwether/tui/viewtest"
)

const (
	longDomain = "pbx.musterfirma.example.org"
	longCallID = "0b5e1c7a-93d4-4f1e-a2c8-5d7e90f3b6a1"
	longPrefix = "2001:db8:4711:815::/64"
)

func longURI(user string) string { return "sip:" + user + "@" + longDomain }

// busyCluster serves a cluster in trouble, whose names and texts are as long as real ones, and returns its socket.
func busyCluster(t *testing.T) string {
	src := &admintest.Source{
		State: viewtest.Troubled().Status, SettingOf: trunking.Settings, Happened: viewtest.Incidents(),
		Unanswered: viewtest.MissedCalls(), MediaServer: officeMedia{viewtest.NewVoicemail()},
	}
	src.Web, src.Groups = viewtest.WebCalls()
	for i := range src.Web.Calls {
		src.Web.Calls[i].CallID = fmt.Sprint("71HPUoz3Mt6hSAsNpjg", i)
	}
	src.State.Refused = map[string]uint64{"malformed": 5, "source-limited": 1200, "banned": 310}
	for i, name := range []string{"Anna Berg-Lindqvist", "Front desk"} {
		user, number := fmt.Sprint(21+i), fmt.Sprint("+493055501", 21+i)
		uri, outside := longURI(user), "sip:+491710000001@sip.example.net"
		serving := api.Serving{Home: "s3", Serving: "s1"}
		src.Registered = append(src.Registered, api.User{Identity: uri, IMPI: user + "@" + longDomain, Name: name, PCSCF: serving, SCSCF: serving})
		noError(t, src.AddSubscriber(t.Context(), api.NewSubscriber{
			IMPI: user + "@" + longDomain, Name: name, Realm: longDomain, HA1: api.Credentials{MD5: strings.Repeat("a", 32), SHA256: strings.Repeat("a", 64)},
			Identities: []api.Identity{{URI: uri}, {URI: "tel:" + number}},
		}, false))
		src.CallList = append(src.CallList, api.Call{CallID: longCallID, From: outside, To: longURI(number), Callee: uri, State: "confirmed", Started: at(i)})
		src.Records = append(src.Records, api.CallRecord{CallID: longCallID, From: outside, To: longURI(number), Start: at(i), Answer: at(5), Duration: 754, Outcome: "answered"})
		src.Failed = append(src.Failed, api.Failure{At: at(i), CallID: longCallID, Method: "INVITE", From: uri, To: longURI("+491710000001"), Status: 503, Cause: "trunk acme is down: no response to OPTIONS"})
		src.Texts = append(src.Texts, api.SMS{ID: uint64(17 + i), Time: at(i), From: "tel:+491710000001", To: "tel:" + number, Parts: 1, State: api.SMSWaiting, Reason: "the handset is not registered"})
		src.AuditTrail.Entries = append(src.AuditTrail.Entries, api.AuditEntry{Seq: 4711, At: at(i), Who: "root@n1", What: "subscriber remove", Target: user + "@" + longDomain, Result: "done", Detail: "with its mailbox and 2 routes"})
		noError(t, src.Grant(t.Context(), api.Grant{Name: "operator" + user, Role: api.Administrator, Until: at(i)}))
	}
	for _, prefix := range []string{longPrefix, "198.51.100.117/32"} {
		src.Banned = append(src.Banned, api.Ban{Prefix: netip.MustParsePrefix(prefix), Automatic: true, Node: "n1", Since: at(0), Until: at(9), Hits: 1200, Reason: "20 wrong passwords within a minute"})
	}
	socket := node(t, src)
	for _, line := range []string{
		"trunk add deutsche-telefon --server sip-trunk.telefon.example.net --transport tls",
		"route add +49305550160 --user alice,bob --ring 20s", "route add any --trunk deutsche-telefon --priority 20",
		"group set 60 --name Kundendienst --members alice,bob,+491710000001 --overflow bob", "group set 61 --name Sales --members bob --strategy linear",
		"room set 70 --name Board", "room set 71",
		"hours set 60 --closed-days 12-24..01-01 --timezone Europe/Berlin --closed alice", "hours set 61 --closed-days 05-01 --timezone Europe/Berlin --closed +491710000001",
		"caller set alice --class international --caller-id +49305550121 --max-calls 2", "caller set bob --max-minutes 120",
		"user services alice --forward-no-answer +491710000001 --dnd on",
		"ifc add --user alice --method INVITE --case orig --server sip:192.0.2.7 --trust", "ifc add --all --method MESSAGE --server sip:192.0.2.8:5070 --trust",
	} {
		if r := run(t, Hooks{}, "", append(strings.Fields(line), "--socket", socket)...); r.code != OK {
			t.Errorf("%s: %+v", line, r)
		}
	}
	return socket
}

// officeMedia has mailboxes with the names of that cluster.
type officeMedia struct{ *viewtest.Voicemail }

func (m officeMedia) Mailboxes(ctx context.Context, q api.MediaListQuery) (api.MailboxPage, error) {
	page, err := m.Voicemail.Mailboxes(ctx, q)
	for i := range page.Mailboxes {
		b := &page.Mailboxes[i]
		b.User, b.Name = strings.Replace(b.User, "example.org", longDomain, 1), "Anna Berg-Lindqvist"
	}
	return page, err
}

// branches serves the list of a ring's PNs, and returns the directory of the one that answers.
func branches(t *testing.T) string {
	ring, err := viewtest.NewRing(2, 1).Named("hamburg", "munich", "frankfurt-oder").Ring(t.Context())
	noError(t, err)
	for i := range ring.PNs {
		ring.PNs[i].Storage = &api.VoicemailStorage{Bytes: 12 << 20, Limit: 256 << 20}
	}
	pn := p2p.Client{Dir: t.TempDir()}
	l, err := net.Listen("unix", pn.Socket())
	noError(t, err)
	server := &httptest.Server{Listener: l, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(ring) // the command reports a broken answer
	})}}
	server.Start()
	t.Cleanup(server.Close)
	return pn.Dir
}

func TestListsFitEightyColumns(t *testing.T) {
	socket, backups := busyCluster(t), "backups"
	t.Chdir(t.TempDir())
	noError(t, os.Mkdir(backups, 0o700))
	for _, name := range []string{"bellwether-20261129T030000.tar", "bellwether-20261130T030000.tar"} {
		write(t, filepath.Join(backups, name), "damaged")
	}
	where := map[string][]string{"pn list": {"--dir", branches(t)}, "backup list": {backups}}
	// What each list must show whole.
	lists := map[string][]string{
		"access list":         {"operator21", "administrator"},
		"alarm list":          {"no_standby:s3@n1", "start the node\n  if it was stopped"},
		"attendant list":      {"sip:100@example.org"},
		"audit":               {"11-30 12:00:01  root@n1  subscriber remove  22@…    done"},
		"backup list":         {"backups/bellwether-20261130T030000.tar"},
		"ban list":            {longPrefix, "198.51.100.117", "Not shown: HITS, SINCE. Add --wide to see all."},
		"call failures":       {longCallID, "trunk acme is down: no response to OPTIONS"},
		"call list":           {"+491710000001  +49305550122", "confirmed"},
		"caller list":         {"international", "+49305550121"},
		"cdr list":            {"+491710000001  +49305550122", "answered"},
		"controller list":     {"192.0.2.3:7400"},
		"emergency list":      {"general, ambulance, fire"},
		"group list":          {"Kundendienst  alice, bob, +491710000001"},
		"hours list":          {"+491710000001"},
		"hss peers":           {"hss2.ims.test  hss   down"},
		"ifc list":            {"sip:192.0.2.8:5070"},
		"incident list":       {"lost: 42 registrations"},
		"node list":           {"192.0.2.103 (at n1)", "down"},
		"pn list":             {"frankfurt-oder", "192.0.2.3:5060", "USERS"},
		"room list":           {"Board"},
		"route list":          {"+49305550160", "alice@…, bob@…", "trunk deutsche-telefon"},
		"settings list":       {"dial.emergency_corrections", "\nAdd --wide to see all."},
		"sms list":            {"+491710000001  +49305550122  waiting"},
		"status":              {"failed over", "\n             banned 310, malformed 5"},
		"subscriber list":     {"21@…  Anna Berg-Lindqvist", "tel:+49305550121"},
		"trunk list":          {"deutsche-telefon", "down"},
		"user list":           {"21@…", "s3, served by s1", "Anna Berg-Lindqvist"},
		"user services":       {"forward on no answer to +491710000001"},
		"voicemail list":      {longURI("1003") + "~k3q7ma", "20 of 20  full"},
		"voicemail show 21":   {"m2", "sip:1002@example.org"},
		"webcall group list":  {"support", "round-robin", "busy"},
		"webcall missed list": {"5f0c2a91", "Grace Ito  +49 30 5550123"},
		"webcall status":      {"https://192.0.2.101:8443/", "71HPUoz3Mt6hSAsNpjg0", "established"},
		"worker list":         {"failed over", "p2 in sync"},
	}
	for _, c := range offered(Commands()) {
		if c.Name() == "list" && lists[wordsOf(c)] == nil {
			t.Errorf("%s is not tried", c.CommandPath())
		}
	}
	for _, command := range slices.Sorted(maps.Keys(lists)) {
		t.Run(command, func(t *testing.T) {
			args := append(strings.Fields(command), "--socket", socket)
			if where[command] != nil {
				args = append(strings.Fields(command), where[command]...)
			}
			lines := shown(t, args...)
			screen := strings.Join(lines, "\n") + "\n"
			if slices.ContainsFunc(lines, func(line string) bool { return draw.Width(line) > 80 }) {
				t.Errorf("a line is wider than the terminal:\n%s", screen)
			}
			for _, want := range lists[command] {
				if !strings.Contains(screen, want) {
					t.Errorf("%q is missing in\n%s", want, screen)
				}
			}
			if command == "webcall status" {
				return // its times run on
			}
			piped := run(t, Hooks{}, "", args...).out
			if wide := strings.Join(shown(t, append(args, "--wide")...), "\n") + "\n"; wide != piped {
				t.Errorf("--wide shows\n%sand a pipe gets\n%s", wide, piped)
			}
		})
	}
}

func TestATableThatIsTooWideLeavesOutColumnsFromTheRight(t *testing.T) {
	const whole = "NAME      ADDRESS               NOTE  STATE\n" +
		"hamburg   198.51.100.117:65000  -     up\n" +
		"münchen2  192.0.2.1:5060        -     down\n"
	for width, want := range map[int]string{
		0:  whole,
		43: whole,
		42: "NAME      ADDRESS               STATE\nhamburg   198.51.100.117:65000  up\nmünchen2  192.0.2.1:5060        down\n",
		36: "NAME      ADDRESS\nhamburg   198.51.100.117:65000\nmünchen2  192.0.2.1:5060\nNot shown: STATE. Add --wide to see\nall.\n",
	} {
		var out strings.Builder
		table := newTable(&out, "NAME", "ADDRESS", "NOTE", "STATE")
		table.width = width
		table.add("hamburg", "198.51.100.117:65000", "", "up")
		table.add("münchen2", "192.0.2.1:5060", "", "down")
		if err := table.end(); err != nil || out.String() != want {
			t.Errorf("%d columns: %v\n%swant\n%s", width, err, &out, want)
		}
	}
}
