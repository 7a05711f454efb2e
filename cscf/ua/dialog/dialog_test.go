package dialog

import (
	"slices"
	"testing"

	"bellwether/cscf/sipmsg"
)

func TestARouteWithoutAHostIsLeftOut(t *testing.T) {
	a := Account{User: "web", Domain: "pbx.test"}
	d := a.New("call", "", "sip:a@pbx.test")
	ok := a.Request(&d, "INVITE").Response(200, "", "tag")
	ok.Add(sipmsg.RecordRoute, "<sip:proxy.test;lr>, <sip:>, <>")
	if got := d.Confirm(ok).Routes; !slices.Equal(got, []string{"<sip:proxy.test;lr>"}) {
		t.Errorf("got %q", got)
	}
}
