package webcalls_test

import (
	"testing"

	"bellwether/controller/api"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

func TestACheckWarnsOfItsCallsAndShowsItsFindings(t *testing.T) {
	c := viewtest.Small()
	s, node := open(t, &c, busy())
	form := dialog(t, s, &c, press("c"))
	shows(t, form, c, "phones will ring")
	form, asks := viewtest.Fold(t, form, &c, viewtest.Point("[ Check"))
	_, asks = viewtest.Answer(t, form, &c, node, asks)
	s, asks = viewtest.Fold(t, asks[len(asks)-1].(view.Open).Screen, &c, view.Opened{})
	shows(t, s, c, "Answer one")
	s, _ = viewtest.Answer(t, s, &c, node, asks)
	viewtest.Golden(t, "check", s, c)
}

func TestAFailingWebhookIsShown(t *testing.T) {
	c, src := viewtest.Small(), busy()
	src.Web.Proxies[0].Webhook = api.WebhookStatus{Host: "crm.test", Pending: 3, DelaySeconds: 60, Error: "502 Bad Gateway"}
	s, _ := open(t, &c, src)
	shows(t, s, c, "The webhook of proxy w1 is failing: 502 Bad Gateway")
	s, _ = viewtest.Fold(t, s, &c, viewtest.Point("proxies"))
	shows(t, s, c, "3 pending")
}
