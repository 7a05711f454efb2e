package cscftest_test

import (
	"encoding/xml"
	"fmt"
	"slices"
	"strings"
	"testing"

	"bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
)

// watcher is a phone's side of a subscription.
type watcher struct {
	*cscftest.Phone
	t             *testing.T
	event         string
	subscribe, ok *sipmsg.Message
	cseq          uint32
	version       int // the least of the next document
}

func watches(t *testing.T, p *cscftest.Phone, event, uri string, headers ...string) *watcher {
	t.Helper()
	w := &watcher{Phone: p, t: t, event: "Event: " + event}
	w.subscribe = p.Call("SUBSCRIBE", uri, append(headers, w.event)...)
	p.ResponsesFirst() // only the 200 may pass an I-CSCF (RFC 6665 §4.1.2.4)
	w.ok = p.Expect(200, "SUBSCRIBE")
	return w
}

func (w *watcher) refresh(expires, status int) {
	w.t.Helper()
	w.Send(w.InDialog("SUBSCRIBE", w.subscribe, w.ok, w.event, fmt.Sprint("Expires: ", expires)))
	w.Expect(status, "SUBSCRIBE")
}

// sees answers the next NOTIFY, which must have that summary.
func (w *watcher) sees(summary string) *sipmsg.Message {
	w.t.Helper()
	m := w.Expect(0, "NOTIFY")
	if got := w.read(m); got != summary {
		w.t.Fatalf("got %q, want %q in:\n%s", got, summary, m.Bytes())
	}
	w.Answer(m, 200)
	return m
}

// notification is any of the three documents.
type notification struct {
	Version *int     `xml:"version,attr"`
	Basic   []string `xml:"tuple>status>basic"`
	Notes   []string `xml:"note"`
	Dialogs []struct {
		Direction string `xml:"direction,attr"`
		State     string `xml:"state"`
		Remote    string `xml:"remote>identity"`
	} `xml:"dialog"`
	Registrations []struct {
		AOR      string `xml:"aor,attr"`
		State    string `xml:"state,attr"`
		Contacts []struct {
			Event string `xml:"event,attr"`
		} `xml:"contact"`
	} `xml:"registration"`
}

// read checks the dialog, CSeq and version of a NOTIFY, and returns its summary.
func (w *watcher) read(m *sipmsg.Message) string {
	w.t.Helper()
	var doc notification
	if lamp := lampIn(m); lamp != "" {
		doc.Notes = []string{lamp}
	} else if err := xml.Unmarshal(m.Body(), &doc); err != nil && len(m.Body()) > 0 {
		w.t.Fatal(err)
	}
	cseq, _ := m.CSeq()
	if m.FromTag() != w.ok.ToTag() || cseq <= w.cseq || doc.Version != nil && *doc.Version < w.version {
		w.t.Fatalf("want tag %s, a CSeq above %d and a version from %d:\n%s", w.ok.ToTag(), w.cseq, w.version, m.Bytes())
	}
	if w.cseq = cseq; doc.Version != nil {
		w.version = *doc.Version + 1
	}
	words := slices.Concat(doc.Basic, doc.Notes)
	for _, d := range doc.Dialogs {
		if words = append(words, d.State, d.Remote); d.State != "terminated" {
			words = append(words, d.Direction)
		}
	}
	for _, r := range doc.Registrations {
		words = append(words, r.AOR, r.State)
		for _, c := range r.Contacts {
			words = append(words, c.Event)
		}
	}
	if state := namedValue(m, "Subscription-State"); !strings.HasPrefix(state, "active;expires=") {
		words = append(words, state)
	}
	return strings.Join(strings.Fields(strings.Join(words, " ")), " ")
}

func namedValue(m *sipmsg.Message, name string) string {
	return strings.Join(slices.Collect(m.Named(name)), ",")
}

func presenceOf(id, basic, note string) string {
	return `<presence xmlns="urn:ietf:params:xml:ns:pidf" entity="sip:x@ims.test"><tuple id="` + id +
		`"><status><basic>` + basic + `</basic></status></tuple><note>` + note + `</note></presence>`
}

// publishes sends a PUBLISH, and returns the header that refers to the publication.
func publishes(p *cscftest.Phone, status int, body string, headers ...string) string {
	m := p.Request("PUBLISH", p.AOR, append(headers, "Event: presence")...)
	if contentType, ok := m.Value(sipmsg.ContentType); ok {
		m.SetBody(contentType, []byte(body))
	} else if body != "" {
		m.SetBody("application/pidf+xml", []byte(body))
	}
	p.Send(m)
	return "SIP-If-Match: " + namedValue(p.Expect(status, "PUBLISH"), "SIP-ETag")
}
