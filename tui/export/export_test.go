package export

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
)

var noon = time.Date(2026, 11, 30, 12, 0, 0, 123456789, time.UTC)

func message(start, body string) string {
	return fmt.Sprintf("%s\r\nVia: SIP/2.0/TLS h;branch=z9hG4bK1\r\nFrom: <sip:a@h>;tag=1\r\nTo: <sip:b@h>\r\nCall-ID: c\r\nCSeq: 7 MESSAGE\r\n"+
		"Max-Forwards: 70\r\nContent-Type: text/plain\r\nContent-Length: %d\r\n\r\n%s", start, len(body), body)
}

const request = "MESSAGE sip:b@h SIP/2.0"

// trace is a message on its way: from a phone in TLS, between two workers of one
// address, to one whose address is not known, and to a phone with IPv6.
func trace() api.Trace {
	phone, phone6 := api.Party{Address: "198.51.100.7:40000"}, api.Party{Address: "[2001:db8::7]:5070"}
	p1, p2, s1 := api.Party{Worker: "p1", Address: "203.0.113.1:5060"}, api.Party{Worker: "p2", Address: "203.0.113.1:5060"}, api.Party{Worker: "s1"}
	t := api.Trace{Events: []api.TraceEvent{
		{At: noon.Add(-time.Second), Text: "n1 leads"}, {At: noon.Add(1500 * time.Microsecond), Text: "group of s1\x1b[2J"}, {At: noon.Add(time.Hour), Text: "n2 leads"},
	}}
	for i, m := range []api.TraceMessage{
		{From: phone, To: p1, Transport: "tls", Raw: message(request, "odd")},
		{From: p1, To: s1, Raw: message(request, "even")},
		{From: s1, To: p2, Raw: message(request, strings.Repeat("long", 17_000))},
		{From: s1, To: p2, Raw: message(request, strings.Repeat("much", 16_200))},
		{From: p2, To: phone6, Transport: "udp", Raw: "\uFFFD", Bytes: []byte(message(request, "\xff\x00"))},
		{From: phone6, To: p2, Transport: "udp", Raw: message("SIP/2.0 200 OK", "")},
	} {
		m.At = noon.Add(time.Duration(i) * time.Millisecond)
		t.Messages = append(t.Messages, m)
	}
	return t
}

func TestSteps(t *testing.T) {
	var got []string
	for _, s := range Steps(trace()) {
		got = append(got, fmt.Sprintf("%v %s > %s: %s %d", s.After, s.From, s.To, s.What, s.Message))
	}
	want := []string{
		"0s  > : n1 leads -1",
		"1s 198.51.100.7:40000 > p1: MESSAGE sip:b@h 0",
		"1ms p1 > s1: MESSAGE sip:b@h 1",
		`500µs  > : group of s1\x1b[2J -1`,
		"500µs s1 > p2: MESSAGE sip:b@h 2",
		"1ms s1 > p2: MESSAGE sip:b@h 3",
		`1ms p2 > [2001:db8::7]:5070: \ufffd 4`,
		"1ms [2001:db8::7]:5070 > p2: 200 OK (MESSAGE) 5",
		"59m59.995s  > : n2 leads -1",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the steps are\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestTextIsHarmless(t *testing.T) {
	in := api.Trace{Messages: []api.TraceMessage{{
		At: noon, From: api.Party{Worker: "p1"}, Transport: "tls", Raw: message(request, "line\x1b]8;;\r\nnext\t.\n\n"),
	}}}
	var b strings.Builder
	if err := Text(&b, in); err != nil {
		t.Fatal(err)
	}
	if got := b.String(); !strings.Contains(got, "  p1 -> ?  tls\n  MESSAGE sip:b@h SIP/2.0\n  Via: ") || !strings.HasSuffix(got, "\n  \n  line\\x1b]8;;\n  next\\t.\n\n") {
		t.Errorf("the text is %q", got)
	}
}

func FuzzExport(f *testing.F) {
	f.Add("SIP/2.0 200\nCSeq:1 A B", "[::%x]:1", "\n")
	f.Fuzz(func(t *testing.T, raw, from, to string) {
		in := api.Trace{Messages: []api.TraceMessage{{Raw: raw, From: api.Party{Address: from}, To: api.Party{Worker: to, Address: to}}}}
		if err := PCAP(new(bytes.Buffer), in); err != nil {
			t.Fatal(err)
		}
		var b strings.Builder
		if err := Text(&b, in); err != nil {
			t.Fatal(err)
		}
		if i := strings.IndexFunc(b.String(), func(r rune) bool { return r < ' ' && r != '\n' }); i >= 0 {
			t.Fatalf("a control is left in %q", b.String())
		}
	})
}
