package sipmsg

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"bellwether/cscf/sipmsg/torture"
)

// RFC 4475: the parser accepts our own message of each class and keeps its
// bytes, or refuses it with the expected status.
func TestTortureMessages(t *testing.T) { parseTorture(t, torture.Own()) }

func parseTorture(t *testing.T, messages []torture.Message) {
	for _, tt := range messages {
		t.Run(tt.Name, func(t *testing.T) {
			raw, want := tt.Raw, tt.Parse
			m, err := Parse(raw)
			if want != torture.Accepted {
				var e *Error
				if !errors.As(err, &e) || e.Status != want {
					t.Fatalf("got %v, want status %d", err, want)
				}
				if m.Answerable() {
					checkAnswer(t, m, want)
				} else if want != 0 {
					t.Error("cannot be answered")
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if tt.Name == "two-requests" {
				// A second request in the same datagram is not part of the first.
				raw = raw[:bytes.Index(raw, []byte("\r\n\r\n"))+4]
			}
			if !bytes.Equal(m.Bytes(), raw) {
				t.Errorf("Bytes are not what came")
			}
			// A copy that was edited and edited back is the same, line for line.
			c := m.Clone()
			c.Push(ViaHeader, "SIP/2.0/UDP 192.0.2.99;branch=z9hG4bKours")
			if via, ok := c.TopVia(); !ok || via.Host != "192.0.2.99" {
				t.Errorf("top Via after Push: %v", via)
			}
			c.Pop(ViaHeader)
			if got := c.Bytes(); !bytes.Equal(got, raw) {
				t.Errorf("after Push and Pop of a Via:\n%q\nwant\n%q", got, raw)
			}
		})
	}
}

func TestTortureMeanings(t *testing.T) {
	raw := map[string][]byte{}
	for _, m := range torture.Own() {
		raw[m.Name] = m.Raw
	}
	get := func(name string) *Message { return mustParse(t, raw[name]) }
	expect := func(what string, got, want any) {
		t.Helper()
		if g, w := fmt.Sprint(got), fmt.Sprint(want); g != w {
			t.Errorf("%s: %q, want %q", what, g, w)
		}
	}

	m := get("white-space")
	expect("From tag", m.FromTag(), "spaced-f")
	expect("To tag", m.ToTag(), "spacedT")
	from, err := m.From()
	expect("From error", err, nil)
	expect("From display", from.Display, `Back\slash "Quote`)
	num, method := m.CSeq()
	expect("CSeq", fmt.Sprint(num, method), "41INVITE")
	mf, present := m.MaxForwards()
	expect("Max-Forwards", fmt.Sprint(mf, present), "52 true")
	var vias []string
	for e := range m.Elements(ViaHeader) {
		v, err := ParseVia(e)
		expect("Via error", err, nil)
		vias = append(vias, v.Transport+" "+v.SentBy()+" "+v.Branch())
	}
	expect("Vias", strings.Join(vias, "|"),
		"UDP 198.51.100.61:5060 no-cookie-61|TCP hall.south.example:5060 z9hG4bK.hall|UDP 10.61.0.254:5060 z9hG4bK.yard")
	route, ok := m.TopRoute()
	expect("Route", fmt.Sprint(route.URI, ok), "sip:relay.north.example;floor=3;lr;side-doortrue")
	v, _ := m.Value(Contact)
	contact, err := ParseNameAddr(v)
	expect("Contact error", err, nil)
	q, _ := contact.Params.Value("q")
	expect("Contact", contact.Display+" "+contact.URI+" "+q, `"Lobby" phone sip:visitor@lobby.south.example 0.25`)
	expect("folded value", slices.Collect(m.Named("x-wrapped")), "[first half and second half]")
	_, body, _ := bytes.Cut(raw["white-space"], []byte("\r\n\r\n"))
	expect("body", string(m.Body()), string(body))

	m = get("every-character")
	expect("method", m.Method(), "~Ring'9876543210`me+_*!%up.-")
	_, method = m.CSeq()
	expect("CSeq method", method, m.Method())
	to, err := m.To()
	expect("To error", err, nil)
	expect("To display", to.Display, "nul\x00 bell\a delete\x7f")
	expect("From tag", m.FromTag(), "~f'7`1+_*!%.-")

	m = get("escaped-uris")
	uri, err := ParseURI(m.RequestURI())
	expect("Request-URI error", err, nil)
	expect("Request-URI user", uri.User, "tel%3Adesk%40west.example")
	to, _ = m.To()
	uri, _ = ParseURI(to.URI)
	expect("To AOR", uri.AOR(), "sip:desk@north.example")

	m = get("escaped-nul")
	var aors []string
	for e := range m.Elements(Contact) {
		a, _ := ParseNameAddr(e)
		u, err := ParseURI(a.URI)
		expect("Contact error", err, nil)
		aors = append(aors, u.AOR())
	}
	expect("contacts", strings.Join(aors, " "), "sip:%00%00%00@lobby.south.example sip:%00@lobby.south.example")

	m = get("percent-outside-uris")
	expect("method", m.Method(), "%52EGI%53TER")
	var contacts []string
	for e := range m.Elements(Contact) {
		contacts = append(contacts, e)
	}
	expect("contacts", strings.Join(contacts, " "), "<sip:first@lobby.south.example> <sip:third@lobby.south.example>")

	m = get("semicolon-in-user")
	uri, _ = ParseURI(m.RequestURI())
	expect("user", uri.User, "desk;for=guest%40west.example")

	m = get("long-values")
	n := 0
	for e := range m.Elements(ViaHeader) {
		if _, err := ParseVia(e); err == nil {
			n++
		}
	}
	expect("Vias", n, 34)

	m = get("via-transports")
	var transports []string
	for e := range m.Elements(ViaHeader) {
		v, _ := ParseVia(e)
		transports = append(transports, v.Transport)
	}
	expect("transports", strings.Join(transports, " "), "UDP TCP PIGEON TLS SCTP")

	m = get("bare-contact-with-headers")
	v, _ = m.Value(Contact)
	if _, err := ParseNameAddr(v); err == nil {
		t.Error("a Contact with headers and without brackets is accepted")
	}

	m = get("empty-reason")
	expect("response", fmt.Sprint(m.Status(), m.Reason()), "100")

	m = get("contact-header-parameter")
	v, _ = m.Value(Contact)
	contact, _ = ParseNameAddr(v)
	expect("header parameter", contact.Params.Has("cordless"), true)
	m = get("contact-uri-parameter")
	v, _ = m.Value(Contact)
	contact, _ = ParseNameAddr(v)
	uri, _ = ParseURI(contact.URI)
	expect("URI parameter", fmt.Sprint(contact.Params.Has("cordless"), uri.Params.Has("cordless")), "false true")

	m = get("contact-with-headers")
	v, _ = m.Value(Contact)
	contact, _ = ParseNameAddr(v)
	uri, _ = ParseURI(contact.URI)
	expect("URI headers", uri.Headers, "Route=%3Csip:detour.west.example%3E")
}
