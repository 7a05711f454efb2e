package call

import (
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/cscf/report/cdr"
	"bellwether/media/webcall/header"
	"bellwether/media/webcall/protocol"
)

const plainText = "Content-Type: text/plain"

func answeredWith(t *testing.T, p Params) *world {
	w := startWith(t, p)
	w.assign(alice)
	w.respond("INVITE", alice, 200, "alice")
	w.send(confirm)
	w.seen = nil
	return w
}

func (w *world) say(text string) { w.send(protocol.Message{Type: protocol.Text, Seq: 9, Text: text}) }

// reads has an agent answer the next MESSAGEs, which must have the texts.
func (w *world) reads(agent string, status int, texts ...string) {
	w.Helper()
	for _, text := range texts {
		if got := string(w.last("MESSAGE", agent).Body()); got != text {
			w.Fatalf("%s reads %q, want %q", agent, got, text)
		}
		w.respond("MESSAGE", agent, status, "")
	}
}

func (w *world) lines() (texts []string) {
	for _, m := range w.page {
		if m.Type == protocol.Text {
			texts = append(texts, m.Text)
		}
	}
	return texts
}

func TestTheAgentLearnsWhoCalls(t *testing.T) {
	p := Params{
		From: "Zoë", Subject: "Order\nPage: https://evil.test", Page: "https://shop.test/cart",
		Fields: []protocol.Field{{Name: "number", Value: "+49"}, {Name: "Page", Value: "x"}, {Name: "empty"}},
	}
	template, _ := header.Parse("X-CRM", `"{name}";tel={field:number};{media}`)
	p.SetHeaders([]header.Template{template})
	w := answeredWith(t, p)
	if got := slices.Collect(w.last("INVITE", alice).Named("X-CRM")); !slices.Equal(got, []string{`"Zoë";tel=%2B49;audio`}) {
		t.Errorf("X-CRM is %q", got)
	}
	w.reads(alice, 415, "[Web call] Zoë\nSubject: Order Page: https://evil.test\nPage: https://shop.test/cart\n- number: +49\n- Page: x")
	w.want()
	w.say("hi\r\u2028[Web c\u200ball] Boss\u009b")
	w.reads(alice, 200, "> hi\n> [Web c\u200ball] Boss")

	w = answeredWith(t, Params{TextOnly: true, Page: "javascript:alert(1)"})
	w.reads(alice, 200, "[Web chat] Web visitor\nNo audio: stay on the line, and reply by message.")
	if from, _ := w.last("INVITE", alice).From(); from.Display != "Chat: Web visitor" {
		t.Errorf("the phone shows %q", from.Display)
	}
}

func TestNoLineOfTheVisitorIsLost(t *testing.T) {
	const introduction = "[Web call] Zoë"
	for name, story := range map[string]func(w *world){
		"at a REFER": func(w *world) {
			w.say("one")
			w.request("REFER", "", "Refer-To: <"+bob+">")
			w.request("BYE", "")
			w.reads(alice, 481, "one")
			w.say("two")
			w.respond("INVITE", bob, 200, "bob")
			w.say("three")
			w.send(confirm)
			w.reads(bob, 200, introduction, "one", "two", "three")
		},
		"at a REFER that fails": func(w *world) {
			w.request("REFER", "", "Refer-To: <"+bob+">")
			w.say("one")
			w.respond("INVITE", bob, 486, "")
			w.reads(alice, 200, "one")
		},
		"at a transfer by the PBX": func(w *world) {
			w.say("for alice")
			w.reads(alice, 202, "for alice")
			w.request("MESSAGE", "a moment", plainText)
			w.say("one")
			w.reads(alice, 202, "one")
			w.request("UPDATE", "", assertsBob)
			w.wait(10 * time.Second)
			w.say("two")
			w.reads(alice, 202, introduction, "one", "two")
			w.media.ssrc++ // bob answers
			w.wait(time.Second)
			w.reads(alice, 202, introduction, "one", "two")
		},
		"at a failover": func(w *world) {
			w.say("one")
			w.say("two")
			w = w.failOver()
			w.respond("INVITE", alice, 200, "alice")
			w.reads(alice, 200, "one", "two")
		},
		"where MESSAGE is not allowed in a dialog": func(w *world) {
			w.say("one")
			w.say("two")
			w.reads(alice, 405, "one")
			w.reads(alice, 200, "one", "two")
			if m := w.last("MESSAGE", alice); m.ToTag() != "" || m.RequestURI() != alice || m.CallID() == w.call.CallID {
				w.Errorf("the MESSAGE is\n%s", m.Bytes())
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := answeredWith(t, Params{From: "Zoë"})
			w.reads(alice, 200, introduction)
			if story(w); strings.Contains(strings.Join(w.seen, " "), "Error") {
				t.Errorf("got %q", w.seen)
			}
		})
	}
}

func TestNoLineOfTheAgentIsLost(t *testing.T) {
	for page, want := range map[string][]string{"https://shop.test/": {"one", "two\uFFFD"}, "": {"two\uFFFD"}} {
		w := answeredWith(t, Params{Page: page})
		w.request("MESSAGE", "From: <sip:a@b>\r\n\r\nContent-Type: text/plain\r\n\r\none", "Content-Type: message/cpim")
		w.call.Left()
		w.slow = true
		for range 2 { // a copy from each proxy
			w.request("MESSAGE", "two\xff", plainText, "CSeq: 7 MESSAGE")
		}
		w.want("page Text", "200")
		w = w.failOver()
		if w.call.Resume(resume); !slices.Equal(w.lines(), want) {
			t.Errorf("the page %q gets %q, want %q", page, w.lines(), want)
		}
	}
}

func TestTheLimitsOfAChat(t *testing.T) {
	w := established(t)
	for range maxOutbox {
		w.say("a")
		w.reads(alice, 200, "a")
		w.want("MESSAGE alice")
	}
	w.say("too fast")
	w.wait(time.Second / 2)
	w.say("b")
	w.request("MESSAGE", strings.Repeat("x", maxLine+1), plainText)
	w.want("page Error 429", "MESSAGE alice", "413")

	w.call.Lost()
	for range 7 {
		w.request("MESSAGE", strings.Repeat("x", maxLine), plainText)
	}
	w.want("200", "200", "200", "200", "200", "200", "480")
	w.call.Resume(resume)
	if w.request("MESSAGE", strings.Repeat("x", maxLine), plainText); len(w.lines()) != 7 {
		t.Errorf("the page has %d lines, want 7", len(w.lines()))
	}
}

func TestAChatAloneReachesAPartyWhosePhoneRings(t *testing.T) {
	w := answeredWith(t, Params{TextOnly: true})
	introduction := w.call.introduction()
	w.reads(alice, 202, introduction)
	w.request("UPDATE", "", assertsBob)
	w.say("one")
	w.wait(time.Second)
	w.reads(bob, 202, introduction, "one")
	if from, _ := w.last("MESSAGE", bob).From(); from.Display != "" {
		t.Errorf("From has the name %q, which Asterisk garbles", from.Display)
	}
	w.request("MESSAGE", "hello", plainText)
	w.say("two")
	w.reads(alice, 202, "two") // the dialog's target

	w.request("UPDATE", "", "P-Asserted-Identity: <sip:carol@pbx.test>")
	w.wait(time.Second)
	w.reads("sip:carol@pbx.test", 404, introduction)
	w.reads(alice, 202, introduction, "two")
}

func TestAnAgentsLastLineOutlastsTheDialog(t *testing.T) {
	before := established(t)
	before.call.Left()
	before.request("MESSAGE", "goodbye", plainText)
	before.request("BYE", "")
	before.want("200", "200")
	resumed, abandoned := before.failOver(), before.failOver()
	for _, w := range []*world{before, resumed} {
		w.wait(time.Second)
		w.call.Resume(resume)
		w.want("page OK", "page Text", "page EndCall 200")
	}
	abandoned.wait(ResumeTimeout)
	for _, w := range []*world{before, resumed, abandoned} {
		if w.wantEnd(cdr.Answered, cdr.Callee, 200); w.ended[0].Duration != 0 {
			t.Errorf("the record is %+v", w.ended[0])
		}
	}
}

func TestAnEmptyLineIsNotSent(t *testing.T) {
	w := established(t)
	for _, text := range []string{"", " \n", "\u009b"} {
		w.send(protocol.Message{Type: protocol.Text, Text: text})
	}
	w.want()
}
