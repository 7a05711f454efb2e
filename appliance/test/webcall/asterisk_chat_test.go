//go:build interop

package webcall

import (
	"fmt"
	"testing"
)

// enters types into a field of the widget.
func (p *tab) enters(t *testing.T, name, text string) {
	t.Helper()
	field := fmt.Sprintf(`part('[name=%q]')`, name)
	p.until(t, "there is the field "+name, field)
	evaluate[bool](t, p, fmt.Sprintf(`%[1]s.value = %[2]q, %[1]s.dispatchEvent(new Event("input", {bubbles: true}))`, field, text))
}

// TestAsteriskForm has Asterisk replace the visitor's name in From, and drop the Subject.
func TestAsteriskForm(t *testing.T) {
	o := startAsterisk(t, asteriskSetup{web: []string{"callerid=Website <1000>"}}).serve(t, "--agent", "1001")
	visitor := o.dial(t, "data-subject=Order 4711", "data-form=name* number")
	visitor.enters(t, "name", `Zoë "${EXTEN}" <b>`)
	visitor.enters(t, "number", "+49 30 123456")
	visitor.press(t, "submit")
	o.alice.answer(t)
	talk(t, visitor, o.alice)
	for _, text := range []string{`[Web call] Zoë "${EXTEN}" <b>`, "+49 30 123456", "Order 4711", o.browser.site.URL} {
		o.alice.Await(t, 0, text)
	}
	o.alice.Send(t, "contact_next", "") // she replies to the number that her phone shows
	visitor.chatsWith(t, o.alice)
	o.pbx.Await(t, 0, "MESSAGE sip:1000@")
	visitor.hangsUpOn(t, o.alice)
	o.ended(t)
}

// TestAsteriskChatAlone has the visitor write before an agent is there.
func TestAsteriskChatAlone(t *testing.T) {
	for _, c := range []struct{ name, number string }{{"to an extension", "1001"}, {"to a queue that answers first", answeringQueue}} {
		t.Run(c.name, func(t *testing.T) {
			o := startAsterisk(t, asteriskSetup{}).serve(t, "--agent", c.number)
			visitor := o.browser.open(t, o.URL, "data-chat=true", "data-name=Zoë")
			visitor.press(t, "start-chat")
			visitor.until(t, "the chat is open", `part("[data-role=chat-input]")`)
			visitor.say(t, "Is anybody there?")
			if c.number == answeringQueue {
				o.pbx.Await(t, 0, "Is anybody there?") // which it accepts, and drops
			}
			o.alice.answer(t)
			o.alice.Await(t, 0, "[Web chat] Zoë")
			o.alice.Await(t, 0, "Is anybody there?")
			visitor.shows(t, "Alice")
			visitor.chatsWith(t, o.alice)
			if evaluate[int](t, visitor, "prompts + peers.length") != 0 {
				t.Error("a chat has asked for the microphone, or has used WebRTC")
			}
			o.alice.hangsUpOn(t, visitor)
			o.ended(t)
		})
	}
}
