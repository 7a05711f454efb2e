package ua

import (
	"net/netip"
	"strings"
	"testing"

	"bellwether/cscf/ua/dialog"
)

func TestOnlyAPublicPeerIsToldThePublicAddress(t *testing.T) {
	at := func(addr string) dialog.Account {
		return dialog.Account{User: "web", Domain: "pbx.test", Addr: netip.MustParseAddrPort(addr)}
	}
	u := &UA{}
	u.cfg.Store(&Config{Account: at("10.0.0.1:7060"), Public: func(local netip.Addr) netip.Addr {
		return netip.AddrFrom4([4]byte{203, 0, 113, local.As4()[3]})
	}})
	d := u.Account().New("call", "", "sip:alice@pbx.test")
	invite := u.Account().Request(&d, "INVITE")
	invite.SetBody("application/sdp", []byte("o=- 1 1 IN IP4 10.0.0.1\r\nc=IN IP4 10.0.0.1\r\n"))
	for peer, want := range map[string]string{"198.51.100.1": "203.0.113.1", "192.168.0.1": "10.0.0.1"} {
		if got := string(u.advertise(invite, netip.MustParseAddr(peer)).Bytes()); strings.Count(got, want) != 4 {
			t.Errorf("%s gets\n%s", peer, got)
		}
	}
	peer := netip.MustParseAddr("198.51.100.1")
	if ok := u.advertise(d.Response(invite, 200, "", u.Account().ContactIn(&d)), peer); dialog.Contact(ok) != "sip:web@203.0.113.1:7060" {
		t.Errorf("the response is\n%s", ok.Bytes())
	}
	if via, _ := u.advertise(dialog.Cancel(at("10.0.0.2:7060").Request(&d, "INVITE")), peer).TopVia(); via.Host != "203.0.113.2" {
		t.Errorf("the CANCEL for another node is sent by %s", via.Host)
	}
}
