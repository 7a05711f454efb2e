package cscftest_test

import (
	"bytes"
	"compress/gzip"
	"testing"
	"time"

	"bellwether/cscf/service/sms/pdu"
	"bellwether/cscf/sipmsg"
)

func TestAPhoneCannotPoseAsAnSMSCentre(t *testing.T) {
	delivery := func() []byte {
		return pdu.RPData(1, pdu.NewAddress("+99900"), pdu.Deliver{From: pdu.NewAddress("Bank"), At: time.Now(), Content: shortText("hi")}.Encode())
	}
	withTexters(t, "through an application server", func(_ *testing.T, c *ims, alice, bob *texter) {
		c.setCriteria("alice", criterion(1, c.appServer(1).proxy(nil).uri(), required, origCase))
		alice.Send(alice.relay(bob.AOR, delivery()))
		bob.Silent()
		alice.Expect(202, "MESSAGE")
		c.Sleep(50 * time.Millisecond)
		alice.take()
	})
	part := func(boundary, header, body string) string {
		return "--" + boundary + "\r\n" + header + "\r\n\r\n" + body + "\r\n--" + boundary + "--\r\n"
	}
	zipped := func(text string) string {
		var b bytes.Buffer
		w := gzip.NewWriter(&b)
		if _, err := w.Write([]byte(text)); err != nil || w.Close() != nil {
			t.Fatal(err)
		}
		return b.String()
	}
	const mixed, header = "multipart/mixed;boundary=a", "Content-Type: " + pdu.ContentType
	forged := string(delivery())
	for _, tt := range []struct {
		name, method, kind, coding, body string
		passes                           bool
	}{
		{"in a part", "MESSAGE", mixed, "", part("a", header, forged), false},
		{"in a nested part", "MESSAGE", "Multipart/Related;boundary=b", "", part("b", "Content-Type: "+mixed, part("a", header, forged)), false},
		{"with a compact, folded header", "MESSAGE", mixed, "", part("a", "C :\r\n Application / VND.3GPP.SMS", forged), false},
		{"in CPIM", "MESSAGE", "message/cpim", "", "From: <sip:a@b>\r\n\r\n" + header + "\r\n\r\n" + forged, false},
		{"compressed", "MESSAGE", mixed, "gzip", zipped(part("a", header, forged)), false},
		{"in an unknown coding", "MESSAGE", mixed, "br", "x", false},
		{"with a spaced type", "MESSAGE", "application / vnd.3gpp.sms", "", forged, false},
		{"in the format of CDMA", "MESSAGE", "application/vnd.3gpp2.sms", "", forged, false},
		{"by another method", "OPTIONS", pdu.ContentType, "", forged, false},
		{"but it may write about one", "MESSAGE", mixed, "gzip", zipped(part("a", "Content-Type: text/plain", "Use "+pdu.ContentType)), true},
	} {
		withTexters(t, tt.name, func(_ *testing.T, _ *ims, alice, bob *texter) {
			invite, _, ok := talking(alice.Phone, bob.Phone)
			for _, m := range []*sipmsg.Message{alice.Request(tt.method, bob.AOR), alice.InDialog(tt.method, invite, ok)} {
				if m.SetBody(tt.kind, []byte(tt.body)); tt.coding != "" {
					m.AddNamed("e", tt.coding)
				}
				status := 403
				if alice.Send(m); tt.passes {
					status = bob.Answer(bob.Expect(0, tt.method), 200).Status()
				}
				bob.Silent()
				alice.Expect(status, tt.method)
			}
			sendBye(alice.Phone, bob.Phone, invite, ok)
		})
	}
	withTexters(t, "inside a call", func(_ *testing.T, _ *ims, alice, bob *texter) {
		invite, _, ok := talking(alice.Phone, bob.Phone)
		m := alice.InDialog("MESSAGE", invite, ok)
		m.SetBody(pdu.ContentType, delivery())
		alice.Send(m)
		bob.Silent()
		alice.Expect(403, "MESSAGE")
		sendBye(alice.Phone, bob.Phone, invite, ok)
	})
}
