package gateway_test

import (
	"slices"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service/sms/pdu"
)

func TestSMSForAUserWhoIsNotRegistered(t *testing.T) {
	const digits = "4915112345678"
	inWorld(t, "the texts wait for the next registration", func(w *world) {
		w.core.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.SMSVersion}})
		w.home.Subscriber(alice, "sip:"+alice, "tel:"+digits)
		a, b := w.registered(alice), w.registered(bob)
		send := func(uri, contentType string, body []byte) {
			m := b.Request("MESSAGE", uri)
			m.SetBody(contentType, body)
			if b.Send(m); b.next().Status() != 202 {
				w.Fatalf("the %s is refused", contentType)
			}
		}
		text := func(letter byte) {
			tpdu := slices.Concat([]byte{1, 0}, pdu.NewAddress("+"+digits), []byte{0, 0, 1, letter})
			send("tel:+7", pdu.ContentType, append([]byte{0, 1, 0, 0, byte(len(tpdu))}, tpdu...))
			b.Answer(b.next(), 200)
		}
		text('a')
		a.Answer(a.next(), 486)
		a.register(200, "Expires: 0")
		w.core.Sleep(time.Minute)
		w.wantServer(alice, "")
		b.Drain()
		send("tel:+"+digits, "text/plain", []byte("b"))
		text('c')

		a.Drain()
		a.register(200)
		for _, want := range []string{"a", "b", "c"} {
			m := a.next()
			if a.Answer(m, 200); string(m.Body()) != want {
				w.Fatalf("want %q in\n%s", want, m.Bytes())
			}
		}
	})
}
