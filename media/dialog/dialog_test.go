package dialog

import (
	"slices"
	"testing"

	"bellwether/cscf/sipmsg"
)

func TestSDP(t *testing.T) {
	const parts = "--b\r\nContent-Type: application/isup\r\n\r\nx\r\n--b\r\nContent-Type: application/sdp\r\n\r\nv=0\r\n--b--\r\n"
	for _, tt := range []struct{ contentType, body, want string }{
		{"Application/SDP; charset=utf-8", "v=0", "v=0"},
		{"multipart/mixed;boundary=b", parts, "v=0"},
		{"multipart/mixed", parts, ""},
		{"text/plain", "v=0", ""},
	} {
		m := sipmsg.NewRequest("INVITE", "sip:a@pbx.test")
		m.SetBody(tt.contentType, []byte(tt.body))
		if got := string(SDP(m)); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.contentType, got, tt.want)
		}
	}
}

func TestARouteWithoutAHostIsLeftOut(t *testing.T) {
	a := Account{User: "web", Domain: "pbx.test"}
	d := a.New("call", "", "sip:a@pbx.test")
	ok := a.Request(&d, "INVITE").Response(200, "", "tag")
	ok.Add(sipmsg.RecordRoute, "<sip:proxy.test;lr>, <sip:>, <>")
	if got := d.Confirm(ok).Routes; !slices.Equal(got, []string{"<sip:proxy.test;lr>"}) {
		t.Errorf("got %q", got)
	}
}
