package mediaserver

import (
	"log/slog"
	"testing"
	"testing/synctest"

	"bellwether/controller/api"
	"bellwether/cscf/service"
	"bellwether/media/mediaserver/ivr"
	"bellwether/media/mediaserver/ivr/ivrtest"
	"bellwether/media/mediaserver/kv/kvtest"
	"bellwether/media/mediaserver/voicemail"
)

func TestARouteOrAMenuLeadsToTheLoginFromOutside(t *testing.T) {
	for uri, key := range map[string]string{service.DepositURI(domain, "sip:*98@"+domain, 302): "", menuURI + target: "9"} {
		for keys, want := range map[string]string{"21#4711#": "You have no messages.", "22#1234#": "incorrect", "23#4711#": "incorrect"} {
			synctest.Test(t, func(t *testing.T) {
				store, log := &kvtest.Store{}, slog.New(slog.DiscardHandler)
				s := &Server{cfg: Config{Store: store, Log: log}, voicemail: voicemail.Service{Store: store, Domain: domain, Log: log}}
				admin := Admin{Store: store, Domain: domain}
				must(admin.SetAttendant(t.Context(), "1001", api.AttendantChange{Menu: []byte("menus: {main: {keys: {9: transfer *98}}}")}))
				for user, change := range map[string]api.MailboxChange{"21": {PIN: "4711"}, "22": {PIN: "1234"}, "23": {Members: []string{"21"}}} {
					must(admin.SetMailbox(t.Context(), user, change))
				}
				dialogue, _ := s.route(&ivr.Service{URI: uri, Asserted: "sip:21@" + domain})
				c := ivrtest.Dial(t, dialogue)
				c.Press(key + keys)
				c.Expect(want)
			})
		}
	}
}
