package mediaserver

import (
	"testing"
	"testing/synctest"

	"bellwether/cscf/service"
	"bellwether/media/mediaserver/ivr"
	"bellwether/media/mediaserver/ivr/ivrtest"
)

func TestAnAnnouncementIsFollowedByItsDigits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dialogue, _ := new(Server).route(&ivr.Service{URI: service.AnnouncementURI(domain, service.ForwardingOn, "+49#")})
		if got := ivrtest.Dial(t, dialogue).Rest(); got != "Call forwarding is on. four nine pound" {
			t.Errorf("heard %q", got)
		}
	})
}

//test:long
func TestAnAnnouncementEndsTheCall(t *testing.T) {
	p := startProxy(t, Config{})
	p.expectStatus(404, service.AnnouncementURI(domain, "other", ""))
	p.expectStatus(200, service.AnnouncementURI(domain, service.Activated, ""))
	p.has(receive(t, p.requests), "BYE sip:20@")
}
