package cscftest_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cscftest"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/service/sms"
	"bellwether/cscf/service/sms/pdu"
	"bellwether/cscf/sipmsg"
)

const (
	alicesMSISDN, bobsMSISDN = "+4930111", "+4930222"

	// Bits of an SMS-SUBMIT.
	rejectDuplicates, validFiveMinutes, wantsReport = 0x04, 0x10, 0x20
)

var longText = strings.Repeat("Grüße 😀 ", 20)

// texter is a handset that a test plays.
type texter struct {
	*cscftest.Phone
	c         *ims
	t         *testing.T
	reference byte
}

func (c *ims) texter(t *testing.T, p *cscftest.Phone) *texter {
	p.Contact += ";+g.3gpp.smsip"
	p.Register()
	return &texter{Phone: p, c: c, t: t}
}

func withTexters(t *testing.T, name string, story func(t *testing.T, c *ims, alice, bob *texter)) {
	t.Helper()
	run(t, name, func(t *testing.T, c *ims) {
		c.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.SMSVersion}})
		alice, bob := c.texter(t, c.alice()), c.texter(t, c.bob())
		story(t, c, alice, bob)
		c.Sleep(2 * time.Minute)
		alice.Silent()
		bob.Silent()
	})
}

func (h *texter) relay(uri string, body []byte, headers ...string) *sipmsg.Message {
	m := h.Request("MESSAGE", uri, headers...)
	m.SetBody(pdu.ContentType, body)
	return m
}

func (h *texter) submission(to string, c pdu.Content, flags byte) []byte {
	if h.reference++; c.HasHeader {
		flags |= 0x40
	}
	validity := make([]byte, flags&validFiveMinutes>>4)
	tpdu := slices.Concat([]byte{flags | 1, h.reference}, pdu.NewAddress(to), []byte{c.Protocol, c.Coding}, validity, []byte{c.Length}, c.Data)
	return append([]byte{0, h.reference, 0, 2, 0x91, 0xf7, byte(len(tpdu))}, tpdu...)
}

// ask returns the centre's report on a body.
func (h *texter) ask(body []byte) []byte {
	h.t.Helper()
	m := h.relay("tel:+7", body)
	h.Send(m)
	h.Expect(202, "MESSAGE")
	h.c.Sleep(50 * time.Millisecond)
	report := h.take()
	if got := slices.Collect(report.Named("In-Reply-To")); !slices.Equal(got, []string{m.CallID()}) || report.Body()[1] != body[1] {
		h.t.Fatalf("this is no report on %s:\n%q", m.CallID(), report.Bytes())
	}
	return report.Body()
}

func (h *texter) refusedWith(cause byte, event string, body []byte) {
	h.t.Helper()
	if got := h.ask(body); !slices.Equal(got, []byte{5, body[1], 1, cause}) {
		h.t.Errorf("got %x, want the cause %d", got, cause)
	}
	h.c.wantCount(h.t, event, 1)
}

func (h *texter) text(to, text string, flags byte) {
	h.t.Helper()
	for _, part := range pdu.Split(text, h.reference) {
		if report := h.ask(h.submission(to, part, flags)); report[0] != 3 {
			h.t.Fatalf("got %x, want an RP-ACK", report)
		}
	}
}

// take answers the one MESSAGE that the phone must have, which may have been retransmitted.
func (h *texter) take() *sipmsg.Message {
	h.t.Helper()
	return h.takeWith(200)
}

func (h *texter) takeWith(status int) *sipmsg.Message {
	h.t.Helper()
	h.ResponsesFirst()
	m := h.Expect(0, "MESSAGE")
	for again, ok := h.Take(); ok; again, ok = h.Take() {
		if again.CallID() != m.CallID() {
			h.t.Fatalf("got also:\n%q", again.Bytes())
		}
	}
	h.Answer(m, status)
	return m
}

// answerTo is the RP-ACK of a delivery, or with a cause its RP-ERROR.
func (h *texter) answerTo(m *sipmsg.Message, cause ...byte) *sipmsg.Message {
	body := []byte{2, m.Body()[1], 0x41, 2, 0, 0}
	if cause != nil {
		body = []byte{4, m.Body()[1], 1, cause[0]}
	}
	return h.relay(strings.Trim(values(m, sipmsg.PAssertedIdentity)[0], "<>"), body, "In-Reply-To: "+m.CallID())
}

func (h *texter) sends(m *sipmsg.Message, status int) {
	h.t.Helper()
	h.Send(m)
	h.ResponsesFirst()
	h.Expect(status, "MESSAGE")
}

func tpduOf(m *sipmsg.Message) []byte { return m.Body()[m.Body()[2]+5:] }

func (h *texter) receive() []byte {
	h.t.Helper()
	m := h.take()
	h.sends(h.answerTo(m), 202)
	return tpduOf(m)
}

func (h *texter) reads(from, text string) {
	h.t.Helper()
	var parts []pdu.Content
	for len(parts) == 0 || len(parts) < int(parts[0].Part().Of) {
		d, err := pdu.ParseDeliver(h.receive())
		if parts = append(parts, d.Content); err != nil || d.From.String() != from {
			h.t.Fatalf("got %+v, %v; want a text from %s", d, err, from)
		}
	}
	if got := pdu.Join(parts...); got != text {
		h.t.Fatalf("got %q, want %q", got, text)
	}
}

func (h *texter) learns(reference, status byte) {
	h.t.Helper()
	if got := h.receive(); got[0]&3 != 2 || got[1] != reference || got[len(got)-1] != status {
		h.t.Fatalf("got %x, want the status %#x of %d", got, status, reference)
	}
}

func (h *texter) returns() {
	h.Register()
	h.c.Sleep(time.Second)
}

func (h *texter) writes(uri, text string, status int, headers ...string) {
	h.t.Helper()
	m := h.Request("MESSAGE", uri, headers...)
	m.SetBody("text/plain", []byte(text))
	h.Send(m)
	h.c.Sleep(time.Second) // the I-CSCF looks twice for an absent user
	h.Expect(status, "MESSAGE")
}

// softphone registers carol, with the extension 33.
func (c *ims) softphone(t *testing.T) *texter {
	c.Subscriber("carol", "sip:carol@ims.test", "sip:33@ims.test")
	carol := &texter{Phone: c.carol(), c: c, t: t}
	carol.Register()
	return carol
}

func (h *texter) shows(from, text string) {
	h.t.Helper()
	m := h.take()
	if got, _ := m.From(); got.URI != from || string(m.Body()) != text {
		h.t.Fatalf("want %q from %s in:\n%s", text, from, m.Bytes())
	}
}

func shortText(text string) pdu.Content { return pdu.Split(text, 0)[0] }

func TestSMSBetweenHandsets(t *testing.T) {
	withTexters(t, "texts arrive one at a time, in order, and are reported", func(t *testing.T, c *ims, alice, bob *texter) {
		alice.text(bobsMSISDN, "one", wantsReport)
		alice.text(bobsMSISDN, longText, 0)
		alice.Silent()
		bob.reads(alicesMSISDN, "one")
		alice.learns(1, 0)
		bob.reads(alicesMSISDN, longText)
	})
	withTexters(t, "a number is read by the dial plan", func(t *testing.T, c *ims, alice, bob *texter) {
		c.Apply(state.Command{Set: &state.Set{Name: state.CountrySetting, Value: "DE"}})
		c.Subscriber("dave", "sip:4915112345678@ims.test", "tel:4915112345678")
		dave := c.texter(t, c.NewPhone("a", "192.0.2.4:5060", "dave", "sip:4915112345678@ims.test"))
		for _, number := range []string{"+4915112345678", "4915112345678", "015112345678", "004915112345678"} {
			alice.text(number, number, 0)
			dave.reads(alicesMSISDN, number)
		}
		dave.text(bobsMSISDN, "hi", 0)
		bob.reads("+4915112345678", "hi")
	})
	withTexters(t, "nothing is acknowledged before it is committed", func(t *testing.T, c *ims, alice, bob *texter) {
		release := c.HoldProposals()
		alice.Send(alice.relay("sip:smsc.elsewhere.test", alice.submission(bobsMSISDN, shortText("hi"), 0)))
		c.Sleep(time.Second)
		alice.Silent()
		release()
		alice.Expect(202, "MESSAGE")
		c.Sleep(time.Second)
		alice.take()
		bob.reads(alicesMSISDN, "hi")
	})
	withTexters(t, "a repeated submission has the first report, and no delivery", func(t *testing.T, c *ims, alice, bob *texter) {
		first := alice.ask(alice.submission(bobsMSISDN, shortText("hi"), 0))
		bob.reads(alicesMSISDN, "hi")
		c.Sleep(time.Minute)
		alice.reference--
		if again := alice.ask(alice.submission(bobsMSISDN, shortText("hi"), rejectDuplicates)); !slices.Equal(again, first) {
			t.Errorf("got %x, want %x", again, first)
		}
		c.wantCount(t, "sms_duplicate", 1)
		alice.text(bobsMSISDN, "hi", 0)
		bob.reads(alicesMSISDN, "hi")
	})
	withTexters(t, "only the recipient's RP-ACK counts, also without In-Reply-To", func(t *testing.T, c *ims, alice, bob *texter) {
		alice.text(bobsMSISDN, "hi", 0)
		alice.sends(alice.answerTo(bob.take()), 488)
		bob.returns()
		bob.Silent()
		c.Sleep(40 * time.Second)
		bob.sends(bob.relay("tel:+7", bob.answerTo(bob.take()).Body()), 202)
	})
	withTexters(t, "an RP-ACK outlasts the loss of the quorum", func(t *testing.T, c *ims, alice, bob *texter) {
		alice.text(bobsMSISDN, "hi", 0)
		c.FailProposals(errors.New("no leader"))
		bob.Send(bob.answerTo(bob.take()))
		c.Sleep(2 * time.Minute)
		c.FailProposals(nil)
		c.Sleep(time.Second)
		for m, ok := bob.Take(); ok; m, ok = bob.Take() {
			if m.IsRequest() {
				t.Error("the text is repeated")
			}
		}
		c.wantCount(t, "sms_delivered", 1)
	})
	withTexters(t, "a full phone asks for its text by RP-SMMA", func(t *testing.T, c *ims, alice, bob *texter) {
		alice.text(bobsMSISDN, "hi", 0)
		for range 4 {
			bob.sends(bob.answerTo(bob.take(), 22), 202)
			if got := bob.ask([]byte{6, 9}); !slices.Equal(got, []byte{3, 9}) {
				t.Errorf("got %x", got)
			}
			c.Sleep(time.Second)
		}
		bob.reads(alicesMSISDN, "hi")
	})
	withTexters(t, "a text that is refused three times makes way", func(t *testing.T, c *ims, alice, bob *texter) {
		alice.text(bobsMSISDN, "bad", wantsReport)
		alice.text(bobsMSISDN, "good", 0)
		for _, seconds := range []time.Duration{0, 40, 80} {
			c.Sleep(seconds * time.Second)
			bob.sends(bob.answerTo(bob.take(), 111), 202)
		}
		bob.reads(alicesMSISDN, "good")
		alice.learns(1, 0x40)
	})
	withTexters(t, "a text expires", func(t *testing.T, c *ims, alice, bob *texter) {
		bob.Register("Expires: 0")
		alice.text(bobsMSISDN, "now", wantsReport|validFiveMinutes)
		alice.text(bobsMSISDN, "any time", 0)
		c.Sleep(6 * time.Minute)
		alice.learns(1, 0x46)
		bob.returns()
		bob.reads(alicesMSISDN, "any time")
	})
	withTexters(t, "a report goes to the handset that asked", func(t *testing.T, c *ims, alice, bob *texter) {
		c.Sleep(time.Second)
		watch := c.texter(t, c.NewPhone("b", "192.0.2.9:5060", "alice", alice.AOR))
		alice.text(bobsMSISDN, "hi", 0)
		bob.reads(alicesMSISDN, "hi")
		watch.Silent()
	})
	withTexters(t, "a number that the outside HSS has forgotten gets its texts", func(t *testing.T, c *ims, alice, bob *texter) {
		c.Apply(state.Command{Set: &state.Set{Name: state.CountrySetting, Value: "DE"}})
		numbers := []string{"+4915112345678", "4915112345678", "015112345678"}
		for _, number := range numbers {
			dir := sms.Directory{State: c.State(), Domain: cscftest.Domain, OutsideHSS: true}
			to, ok := dir.Dialled(number)
			if !ok {
				t.Fatalf("%s is refused", number)
			}
			c.Apply(state.Command{SMS: sms.Envelope{From: dir.Sender(alice.AOR), To: to, At: time.Now()}.Text(c.State(), number)})
		}
		c.Subscriber("dave", "sip:dave@ims.test", "tel:4915112345678")
		alice.text(numbers[0], "later", 0)
		dave := c.texter(t, c.NewPhone("a", "192.0.2.4:5060", "dave", "sip:dave@ims.test"))
		c.Sleep(time.Second)
		for _, text := range append(numbers, "later") {
			dave.reads(alicesMSISDN, text)
		}
	})
}

// The phone's node dies before each message of the deliveries in turn.
func TestALongTextToAPhoneThatIsOffArrivesOnce(t *testing.T) {
	for at := 1; at <= 24; at++ {
		withTexters(t, fmt.Sprint("the failover is at message ", at), func(t *testing.T, c *ims, alice, bob *texter) {
			bob.Register("Expires: 0")
			alice.text(bobsMSISDN, longText, 0)
			c.lives("standby", false, 1, 2, 3)
			bob.Register()
			var mu sync.Mutex
			var parts []pdu.Content
			unanswered, seen := map[string]*sipmsg.Message{}, map[string]bool{}
			bob.Hear(func(m *sipmsg.Message) {
				mu.Lock()
				defer mu.Unlock()
				if m.Status() >= 200 {
					delete(unanswered, m.CallID())
				} else if m.IsRequest() {
					if bob.Post(bob.Response(m, 200)); !seen[m.CallID()] {
						d, _ := pdu.ParseDeliver(tpduOf(m))
						ack := bob.answerTo(m)
						parts, seen[m.CallID()], unanswered[ack.CallID()] = append(parts, d.Content), true, ack
					}
				}
			})
			k := &killer{c: c, victim: victim{groups: []state.GroupID{4, 5, 6}}, at: at}
			c.Watch(k.watch)
			for range 120 {
				c.Sleep(time.Second)
				mu.Lock()
				for _, ack := range unanswered {
					bob.Post(ack)
				}
				mu.Unlock()
			}
			if got := pdu.Join(parts...); got != longText || c.State().SMSCount() != 0 || k.n < at {
				t.Errorf("got %q, and %d wait, after:\n%s", got, c.State().SMSCount(), strings.Join(k.log, "\n"))
			}
		})
	}
}

func TestATextToAHandsetThatRestartsArrivesOnce(t *testing.T) {
	for _, status := range []int{200, 400, 404} {
		withTexters(t, fmt.Sprint("it answers for its old contact with ", status), func(t *testing.T, c *ims, alice, bob *texter) {
			boot := func(node, addr string) *texter {
				p := c.NewPhone(node, addr, "bob", bob.AOR)
				p.Contact += `;+sip.instance="<urn:gsma:imei:35000000-000003-0>";+g.3gpp.smsip`
				p.Send(p.RegisterRequest())
				p.Challenged(p.Expect(401, "REGISTER"), digest.SHA256)
				p.Send(p.RegisterRequest())
				c.Sleep(4 * time.Second)
				p.ResponsesFirst() // a retransmission may overtake the 200
				p.ServiceRoute = slices.Collect(p.Expect(200, "REGISTER").Elements(sipmsg.ServiceRoute))
				return &texter{Phone: p, c: c, t: t}
			}
			bob.Register("Expires: 0")
			boot("a", "192.0.2.9:7002").Hear(func(*sipmsg.Message) {})
			alice.text(bobsMSISDN, "hi", 0)
			c.Sleep(4 * time.Second)
			restarted := boot("b", "192.0.2.9:7003") // with another Call-ID
			if status != 200 {
				restarted.takeWith(status)
				c.Sleep(time.Second)
			}
			restarted.reads(alicesMSISDN, "hi")
			c.Sleep(time.Minute)
			restarted.Silent()
		})
	}
}

func TestSMSRefusals(t *testing.T) {
	withTexters(t, "each has its cause and its counter", func(t *testing.T, c *ims, alice, bob *texter) {
		alice.sends(alice.relay("tel:+7", []byte{0}), 400)
		alice.refusedWith(96, "sms_malformed_rp", []byte{0, 1, 0, 9})
		alice.refusedWith(95, "sms_malformed_tpdu", []byte{0, 2, 0, 0, 2, 1, 0})
		alice.refusedWith(69, "sms_command", []byte{0, 3, 0, 0, 2, 2, 0})
		alice.refusedWith(97, "sms_unknown_type", []byte{1, 4, 0, 0, 1, 0})
		alice.refusedWith(1, "sms_unknown_number", alice.submission("+4930999", shortText("hi"), 0))
		c.FailProposals(errors.New("no leader"))
		alice.refusedWith(41, "sms_not_stored", alice.submission(bobsMSISDN, shortText("hi"), 0))
		c.FailProposals(&state.Error{Code: state.Limit, Text: state.SMSCentreFull})
		alice.refusedWith(42, "sms_centre_full", alice.submission(bobsMSISDN, shortText("hi"), 0))
		c.FailProposals(nil)

		bob.Register("Expires: 0")
		for _, queue := range slices.Repeat([]string{"bob", "x", "y", "z"}, 2) {
			c.Apply(state.Command{SMS: &state.SMSChange{Submit: slices.Repeat([]state.SMS{{Queue: queue, Sender: "alice"}}, 250)}})
		}
		alice.refusedWith(27, "sms_recipient_full", alice.submission(bobsMSISDN, shortText("hi"), 0))
		alice.refusedWith(47, "sms_sender_full", alice.submission(alicesMSISDN, shortText("hi"), 0))
		c.Sleep(time.Minute)
		c.wantCount(t, "sms_expired", 2000)
	})
	run(t, "a cluster that is not upgraded stores nothing", func(t *testing.T, c *ims) {
		alice := c.texter(t, c.alice())
		c.FailProposals(&state.Error{Code: state.Unsupported})
		alice.refusedWith(38, "sms_not_upgraded", alice.submission(bobsMSISDN, shortText("hi"), 0))
	})
}

func TestSMSAndPlainText(t *testing.T) {
	withTexters(t, "a long text goes both ways", func(t *testing.T, c *ims, alice, bob *texter) {
		carol := c.softphone(t)
		for _, text := range []string{longText, strings.Repeat("[5 €] ", 40)} {
			carol.writes(bob.AOR, text, 202)
			bob.reads("33", text)
			bob.text("33", text, 0)
			carol.shows(bob.AOR, text)
		}
		carol.writes(bob.AOR, "guess", 202, "Privacy: id")
		bob.reads("anonymous", "guess")
		carol.writes(bob.AOR, strings.Repeat("x", 40_000), 413)
	})
	withTexters(t, "its number is read by the dial plan", func(t *testing.T, c *ims, _, _ *texter) {
		c.Apply(state.Command{Set: &state.Set{Name: state.CountrySetting, Value: "DE"}})
		c.Subscriber("dave", "sip:dave@ims.test", "tel:+4915112345678")
		carol, dave := c.softphone(t), c.texter(t, c.NewPhone("a", "192.0.2.4:5060", "dave", "sip:dave@ims.test"))
		for _, uri := range []string{"sip:015112345678@ims.test", "sip:004915112345678@ims.test", "tel:015112345678;phone-context=ims.test"} {
			carol.writes(uri, uri, 202)
			dave.reads("33", uri)
		}
		carol.writes("sip:015112345679@ims.test", "nobody", 604)
	})
	withTexters(t, "neither data nor half a text holds up a softphone's next one", func(t *testing.T, c *ims, alice, bob *texter) {
		carol := c.softphone(t)
		alice.ask(alice.submission("33", pdu.Content{Coding: 4, Length: 1, Data: []byte{0}}, 0))
		alice.ask(alice.submission("33", pdu.Split(strings.Repeat("x", 153)+"the rest", 1)[1], 0))
		alice.text("33", "whole", 0)
		carol.shows(alice.AOR, "whole")
		c.Sleep(5 * time.Minute)
		carol.shows(alice.AOR, "[…]the rest")
	})
	withTexters(t, "a plain text is kept only for a SIM", func(t *testing.T, c *ims, alice, bob *texter) {
		carol := c.softphone(t)
		bob.Register("Expires: 0")
		carol.writes(bob.AOR, "refused", 480)
		plain, _ := c.State().Subscriber("bob")
		sim := plain
		sim.AKA = &state.AKA{K: make([]byte, 16), OPc: make([]byte, 16)}
		c.Apply(state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{sim}}})
		carol.writes(bob.AOR, "kept", 202)
		c.Apply(state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{plain}}})
		bob.returns()
		bob.reads("33", "kept")
	})
	withTexters(t, "a plain text for a softphone is proxied", func(t *testing.T, c *ims, alice, bob *texter) {
		carol, m := c.softphone(t), alice.Request("MESSAGE", "sip:carol@ims.test")
		m.SetBody("text/plain", []byte("hi"))
		alice.Send(m)
		want(t, carol.take(), sipmsg.CallID, m.CallID())
		alice.Expect(200, "MESSAGE")
	})
}

// The criterion is the one that Open5GS sends with sms_over_ims.
func TestAnOutsideSMSCentre(t *testing.T) {
	subscribe := func(c *ims, centre appServer) {
		c.setCriteria("alice", criterion(2, centre.uri(), skippable, "<Method>MESSAGE</Method>", origCase,
			"<SIPHeader><Header>Content-Type</Header><Content>application/vnd.3gpp.sms</Content></SIPHeader>"))
	}
	withTexters(t, "it gets the submissions, but not the answers to our deliveries", func(t *testing.T, c *ims, alice, bob *texter) {
		centre := c.appServer(1)
		subscribe(c, centre)
		alice.Send(alice.relay("tel:+7", alice.submission(bobsMSISDN, shortText("hi"), 0)))
		centre.Answer(centre.Expect(0, "MESSAGE"), 202)
		alice.Expect(202, "MESSAGE")
		centre.Send((&texter{Phone: centre.Phone}).relay(alice.AOR, pdu.RPAck(1)))
		alice.take()
		centre.Expect(200, "MESSAGE")

		bob.text(alicesMSISDN, "ours", 0)
		alice.reads(bobsMSISDN, "ours")
		centre.Silent()
	})
	withTexters(t, "one that is no trusted peer leaves the texts to us", func(t *testing.T, c *ims, alice, bob *texter) {
		subscribe(c, c.appServer(200))
		alice.text(bobsMSISDN, "hi", 0)
		bob.reads(alicesMSISDN, "hi")
	})
}
