//go:build !race || soak

package branches

import (
	"net"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
)

func TestAnAttendedTransferNamesWhoHasAnswered(t *testing.T) {
	simulate(t, 2, 0, 0, func(f *firm) {
		hq, north := f.branches[0], f.branches[1]
		hq.setPassword("21", password)
		hq.setPassword("22", password)
		deputy, waiting := north.newPhone("23", phone.Answer, nil), north.newPhone("24", phone.Answer, nil)
		f.must(hq.Directory.ChangeDialPlan(f.Context(), []state.Command{state.MMTel{IMPI: "22@" + domain, ForwardAlways: "23"}.Put()}, dialplan.Sites{}))
		time.Sleep(5 * time.Second)

		local := netip.AddrPortFrom(hq.address(), 5090)
		conn, err := hq.lan.ListenUDP(net.ListenConfig{}, "udp", local)
		f.must(err)
		defer func() { _ = conn.Close() }()
		f.must(conn.SetReadDeadline(time.Now().Add(time.Minute)))
		a := dialog.Account{User: "21", Password: password, Domain: domain, Addr: local, Transport: sipmsg.UDP}
		send := func(m *sipmsg.Message) {
			_, err := conn.WriteToUDPAddrPort(m.Bytes(), netip.AddrPortFrom(hq.address(), 5060))
			f.must(err)
		}
		ask := func(m *sipmsg.Message) *sipmsg.Message {
			for send(m); ; {
				raw := make([]byte, 8<<10)
				n, _, err := conn.ReadFromUDPAddrPort(raw)
				f.must(err)
				if resp, err := sipmsg.Parse(raw[:n]); err == nil && resp.Status() >= 200 {
					return resp
				}
			}
		}
		call := func(id, uri string) dialog.Dialog {
			d := a.New(id, "", uri)
			invite := a.Request(&d, "INVITE")
			invite.SetBody("application/sdp", []byte("v=0\r\no=- 1 1 IN IP4 10.1.0.1\r\ns=-\r\nc=IN IP4 10.1.0.1\r\nt=0 0\r\nm=audio 5092 RTP/AVP 0\r\n"))
			ok := ask(a.Authorize(&d, invite, ask(invite)))
			if ok.Status() != 200 {
				f.Fatalf("the call to %s gets %d", uri, ok.Status())
			}
			d = d.Confirm(ok)
			send(a.ACK(&d, d.CSeq))
			return d
		}

		first, second := call("first", waiting.uri()), call("second", "sip:22@"+domain)
		replaces := "?Replaces=" + url.QueryEscape("second;to-tag="+second.RemoteTag+";from-tag="+second.LocalTag)
		refer := a.Request(&first, "REFER")
		refer.Set(sipmsg.ReferTo, "<sip:22@"+domain+replaces+">")
		ask(refer)
		if sent := strings.Join(north.sentToPhones(hq, "first"), ""); !strings.Contains(sent, deputy.uri()+replaces) {
			f.Errorf("the transferee is not sent to %s:\n%s", deputy.user, sent)
		}
	})
}
