package handset

import (
	"bytes"
	"fmt"
	"strings"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
)

// paddingLine is an SDP attribute of 100 bytes.
var paddingLine = "a=x-padding:" + strings.Repeat("x", 86) + "\r\n"

// Call is one side of an established call.
type Call struct {
	ID    string  // the Call-ID
	Setup Message // the INVITE at the callee, its 200 at the caller

	h         *Handset
	dialog    dialog.Dialog
	confirmed bool
}

// Call returns when a call to a URI has been answered.
func (h *Handset) Call(uri string) *Call {
	h.t.Helper()
	d, invite := h.first("INVITE", uri)
	invite.SetBody("application/sdp", h.sdp(h.Padding/len(paddingLine)))
	if h.Preconditions {
		invite.Add(sipmsg.Supported, "100rel, precondition")
		invite.SetBody("application/sdp", append(h.sdp(0), qos("none")+"a=inactive\r\n"...))
	}
	x := h.start(invite, h.current)
	first, last := d.CSeq, d.CSeq
	if h.Preconditions {
		last = h.reportBearer(x, d)
	}
	ok := x.Expect(200)
	d = d.Confirm(ok.Message)
	d.CSeq = last
	must(h.t, h.checkRoute(d.Routes, h.current))
	h.locked(func() {
		x.ack = d.NewRequest("ACK", first, "")
		h.complete(x.ack, x.set, x.path)
		h.send(x.ack, x.path, func() {})
	})
	return &Call{ID: d.CallID, Setup: ok, h: h, dialog: d}
}

// qos returns the status lines of a handset whose bearer has a direction (RFC 3312 §5).
func qos(current string) string {
	return "a=curr:qos local " + current + "\r\na=curr:qos remote none\r\na=des:qos mandatory local sendrecv\r\na=des:qos optional remote sendrecv\r\n"
}

// reportBearer acknowledges the 183 to an INVITE, and activates its audio by UPDATE (TS 24.229
// §6.1.2). It returns the last CSeq. An answer before that would begin the call in silence.
func (h *Handset) reportBearer(invite *Transaction, d dialog.Dialog) uint32 {
	h.t.Helper()
	var progress *Message
	h.await("183", func() bool {
		progress = invite.progress
		return progress != nil || invite.final != nil
	})
	if progress == nil {
		h.t.Fatalf("want a 183 before the bearer is there, got\n%s", invite.Final().Bytes())
	}
	d = d.Confirm(progress.Message)
	rseq, _ := progress.Value(sipmsg.RSeq)
	prack := d.NewRequest("PRACK", d.CSeq+1, "")
	prack.Add(sipmsg.RAck, fmt.Sprint(rseq, " ", d.CSeq, " INVITE"))
	h.start(prack, h.current).Expect(200)
	update := d.NewRequest("UPDATE", d.CSeq+2, h.contact(h.current))
	update.SetBody("application/sdp", append(bytes.Replace(h.sdp(0), []byte("o=- 1 1"), []byte("o=- 1 2"), 1), qos("sendrecv")...))
	if answer := h.start(update, h.current).Expect(200).Body(); bytes.Contains(answer, []byte("a=inactive")) {
		h.t.Fatalf("the audio stays inactive:\n%s", answer)
	}
	return d.CSeq + 2
}

// InOwnContext returns a number as a Samsung dials it whose identity is a tel URI.
func (h *Handset) InOwnContext(number string) string {
	own, _ := sipmsg.ParseURI(h.Identity)
	return fmt.Sprintf("sip:%s;phone-context=%s@%[2]s;user=phone", number, strings.TrimPrefix(own.User, "+"))
}

// Incoming waits for the ACK of a call to the handset, which must have come over its newest set.
func (h *Handset) Incoming(callID string) (c *Call) {
	h.t.Helper()
	h.await("INVITE and ACK", func() bool {
		c = h.calls[callID]
		return c != nil && c.confirmed
	})
	if c.Setup.Set != h.current {
		h.t.Fatalf("the INVITE came over an old set, from %v (TS 33.203 §7.4.2a)", c.Setup.Remote)
	}
	return c
}

// HangUp sends the BYE, and returns its 200.
func (c *Call) HangUp() Message {
	c.h.t.Helper()
	return c.Bye().Expect(200)
}

// Bye sends the BYE.
func (c *Call) Bye() *Transaction {
	c.dialog.CSeq++
	return c.h.start(c.dialog.NewRequest("BYE", c.dialog.CSeq, ""), c.h.current)
}

// AwaitBye returns the other side's BYE.
func (c *Call) AwaitBye() Message {
	c.h.t.Helper()
	return c.h.Expect("BYE", c.ID)
}

// Subscribe subscribes to the handset's registration (TS 24.229 §5.1.1.3), and returns the first NOTIFY.
func (h *Handset) Subscribe() Message {
	h.t.Helper()
	d, m := h.first("SUBSCRIBE", h.Identity)
	m.Add(sipmsg.Event, "reg")
	m.Add(sipmsg.Expires, lifetime)
	m.AddNamed("Accept", "application/reginfo+xml")
	ok := h.start(m, h.current).Expect(200)
	must(h.t, h.checkRoute(d.Confirm(ok.Message).Routes, h.current))
	return h.Expect("NOTIFY", d.CallID, `state="active"`)
}

// Send sends a MESSAGE. Each of the further headers is "Name: value".
func (h *Handset) Send(uri, contentType string, body []byte, headers ...string) *Transaction {
	_, m := h.first("MESSAGE", uri)
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		m.AddNamed(name, value)
	}
	m.SetBody(contentType, body)
	return h.start(m, h.current)
}

// first returns a request outside a dialog.
func (h *Handset) first(method, uri string) (dialog.Dialog, *sipmsg.Message) {
	d := newDialog(h.Identity, uri)
	d.Routes, d.CSeq = h.routes, 1
	m := d.NewRequest(method, d.CSeq, h.contact(h.current))
	m.Add(sipmsg.PPreferredIdentity, d.From)
	m.Add(sipmsg.PAccessNetworkInfo, "3GPP-E-UTRAN-FDD;utran-cell-id-3gpp=0010100010000001")
	return d, m
}

// accept rings, and returns the 200, which it repeats until the ACK (RFC 3261 §13.3.1.4).
func (h *Handset) accept(invite Message) *sipmsg.Message {
	c := &Call{ID: invite.CallID(), Setup: invite, h: h, dialog: dialog.Accept(invite.Message)}
	h.calls[c.ID] = c
	h.respond(invite, c.dialog.Response(invite.Message, 180, "", h.contact(invite.Set)))
	ok := c.dialog.Response(invite.Message, 200, "", h.contact(invite.Set))
	ok.SetBody("application/sdp", h.sdp(bytes.Count(invite.Body(), []byte(paddingLine))))
	go h.repeat(t2, func() bool {
		if !c.confirmed {
			h.respond(invite, ok)
		}
		return !c.confirmed
	})
	return ok
}

func (h *Handset) sdp(paddingLines int) []byte {
	address := "IN IP4 " + h.Addr.String()
	if h.Addr.Is6() {
		address = "IN IP6 " + h.Addr.String()
	}
	formats := ""
	if h.G711 {
		formats = " 8"
	}
	return fmt.Appendf(nil, "v=0\r\no=- 1 1 %s\r\ns=-\r\nc=%[1]s\r\nt=0 0\r\nm=audio 40000 RTP/AVP 96%s\r\nb=AS:41\r\na=rtpmap:96 AMR-WB/16000\r\n%s",
		address, formats, strings.Repeat(paddingLine, paddingLines))
}
