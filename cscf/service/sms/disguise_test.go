package sms

import (
	"testing"

	"bellwether/cscf/service/sms/pdu"
	"bellwether/cscf/sipmsg"
)

func FuzzDisguised(f *testing.F) {
	f.Add("--a", "x")
	f.Add("\x78\x9c\x03\x00\x00\x00\x00\x01", "")
	f.Fuzz(func(t *testing.T, before, after string) {
		m := sipmsg.NewRequest("MESSAGE", "sip:a@b")
		m.SetBody("multipart/mixed;boundary=a", []byte(before+"\r\nContent-Type: "+pdu.ContentType+after))
		if !Disguised(m) {
			t.Error("the part is not found")
		}
		m.Set(sipmsg.ContentEncoding, "deflate")
		if body, _ := decoded(m); len(body) > maxInflated {
			t.Errorf("%d bytes were inflated", len(body))
		}
	})
}
