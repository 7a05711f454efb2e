package trace

import (
	"bytes"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/cscf/sipmsg"
)

var noon = time.Date(2026, 11, 30, 12, 0, 0, 0, time.UTC)

// request is a message of a call from one user to another.
func request(method, callID, from, to string, more ...string) []byte {
	lines := append([]string{
		method + " sip:" + to + " SIP/2.0", "Via: SIP/2.0/UDP 192.0.2.1;branch=z9hG4bK-" + callID,
		"From: <sip:" + from + ">;tag=1", "To: <sip:" + to + ">", "Call-ID: " + callID, "CSeq: 1 " + method, "Max-Forwards: 70",
	}, more...)
	return []byte(strings.Join(lines, "\r\n") + "\r\nContent-Length: 0\r\n\r\n")
}

func callIDs(t *testing.T, list []Message) (out []string) {
	t.Helper()
	for _, m := range list {
		p, err := sipmsg.Parse(m.Raw)
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, p.CallID())
	}
	return out
}

func TestAMessageComesBackAsItWas(t *testing.T) {
	l := New(16)
	in := []Message{
		{At: noon, To: "p1", Transport: sipmsg.TLS, Local: netip.MustParseAddrPort("192.0.2.1:5061"), Remote: netip.MustParseAddrPort("198.51.100.7:40000"), Raw: request("INVITE", "a", "alice@h", "bob@h")},
		{At: noon.Add(time.Millisecond), From: "p1", To: "s1", Raw: request("INVITE", "a", "alice@h", "bob@h")},
		{At: noon.Add(2 * time.Millisecond), From: "p1", Transport: sipmsg.UDP, Local: netip.MustParseAddrPort("[2001:db8::1]:5060"), Remote: netip.MustParseAddrPort("[2001:db8::2]:5060"), Raw: request("INVITE", "a", "alice@h", "bob@h")},
	}
	for i := range in {
		l.Add(&in[i])
	}
	got, more := l.Find(Query{CallID: "a", Limit: 10, Bytes: 1 << 20})
	if more || len(got) != len(in) {
		t.Fatalf("got %d messages, more: %v", len(got), more)
	}
	for i, m := range got {
		w := in[i]
		if !m.At.Equal(w.At) || m.From != w.From || m.To != w.To || m.Transport != w.Transport || m.Local != w.Local || m.Remote != w.Remote || !bytes.Equal(m.Raw, w.Raw) {
			t.Errorf("message %d is %+v, want %+v", i, m, w)
		}
	}
}

func TestFind(t *testing.T) {
	l := New(16)
	for _, raw := range [][]byte{
		request("INVITE", "one", "alice@h", "bob@h"),
		request("INVITE", "one-more", "carol@h", "bob@h"),
		request("REGISTER", "two", "Alice@h", "Alice@h"),
		request("INVITE", "three", "anonymous@anonymous.invalid", "bob@h", "P-Asserted-Identity: \"A, B\" <sip:carol@H>, <tel:+4930-1>"),
		request("INVITE", "four", "dave@h", "erin@192.0.2.7", "P-Called-Party-ID: <sip:erin@h>"),
		request("OPTIONS", "five", "dave@h", "dave@h", "Subject: sip:alice@h and one"),
	} {
		l.Add(&Message{At: noon, To: "p1", Raw: raw})
	}
	for _, tt := range []struct {
		name string
		q    Query
		want []string
		more bool
	}{
		{"a Call-ID is the whole one", Query{CallID: "one", Limit: 9}, []string{"one"}, false},
		{"an unknown call has no messages", Query{CallID: "nine", Limit: 9}, nil, false},
		{"a user who calls", Query{Users: []string{"sip:alice@h"}, Limit: 9}, []string{"one"}, false},
		{"a user who is called or called as another one", Query{Users: []string{"sip:bob@h"}, Limit: 9}, []string{"one", "one-more", "three"}, false},
		{"a caller who is hidden from the one who is called", Query{Users: []string{"sip:carol@h"}, Limit: 9}, []string{"one-more", "three"}, false},
		{"a number, however it is written", Query{Users: []string{"tel:+49301"}, Limit: 9}, []string{"three"}, false},
		{"a phone that is reached at its contact", Query{Users: []string{"sip:erin@h"}, Limit: 9}, []string{"four"}, false},
		{"several identities", Query{Users: []string{"sip:alice@h", "sip:Alice@h"}, Limit: 9}, []string{"one", "two"}, false},
		{"the newest within the limit", Query{Users: []string{"sip:bob@h"}, Limit: 2}, []string{"one-more", "three"}, true},
		{"nothing is asked for", Query{Limit: 9}, nil, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			tt.q.Bytes = 1 << 20
			got, more := l.Find(tt.q)
			if ids := callIDs(t, got); !slices.Equal(ids, tt.want) || more != tt.more {
				t.Errorf("got %v, more: %v; want %v, %v", ids, more, tt.want, tt.more)
			}
		})
	}
	size := len(request("INVITE", "three", "anonymous@anonymous.invalid", "bob@h", "P-Asserted-Identity: \"A, B\" <sip:carol@H>, <tel:+4930-1>"))
	if got, more := l.Find(Query{Users: []string{"sip:bob@h"}, Limit: 9, Bytes: size}); len(got) != 1 || !more {
		t.Errorf("%d messages within the size of one, more: %v", len(got), more)
	}
}

func TestTheOldestMessagesAreForgotten(t *testing.T) {
	l := New(3)
	last := 0
	for ; last < 20_000; last++ {
		l.Add(&Message{At: noon, From: "p1", To: "s1", Raw: request("INVITE", fmt.Sprintf("call-%d", last), "alice@h", "bob@h")})
	}
	held := 0
	for _, s := range l.segments {
		held += cap(s)
	}
	if held != 3*segmentSize {
		t.Errorf("it holds %d bytes, want %d", held, 3*segmentSize)
	}
	got, more := l.Find(Query{Users: []string{"sip:bob@h"}, Limit: last, Bytes: 1 << 30})
	if more || len(got) < 2*segmentSize/400 || len(got) >= last {
		t.Fatalf("%d messages are left, more: %v", len(got), more)
	}
	for i, id := range callIDs(t, got) {
		if want := fmt.Sprintf("call-%d", last-len(got)+i); id != want {
			t.Fatalf("message %d is of %s, want %s", i, id, want)
		}
	}
	none := New(0)
	if none.Add(&got[0]); len(none.segments) != 0 {
		t.Error("a log that keeps nothing keeps something")
	}
	l.Add(&Message{At: noon, Raw: make([]byte, segmentSize)})
	if again, _ := l.Find(Query{Users: []string{"sip:bob@h"}, Limit: last, Bytes: 1 << 30}); len(again) != len(got) {
		t.Errorf("a message that is too large costs %d others", len(got)-len(again))
	}
}

func TestReadersAndWritersMeet(t *testing.T) {
	l := New(2)
	var writers sync.WaitGroup
	for w := range 4 {
		writers.Go(func() {
			for range 5000 {
				l.Add(&Message{At: noon, To: "p1", Raw: request("INVITE", fmt.Sprint(w), "alice@h", "bob@h", "Authorization: Digest response=\"00\"")})
			}
		})
	}
	for range 20 {
		if got, _ := l.Find(Query{CallID: "nobody's", Limit: 1, Bytes: 1 << 20}); len(got) != 0 { // it reads everything
			t.Fatalf("found %q", got[0].Raw)
		}
		got, _ := l.Find(Query{CallID: "1", Limit: 1000, Bytes: 1 << 20})
		for _, m := range got {
			if !bytes.Contains(m.Raw, []byte(`response="xx"`)) {
				t.Fatalf("a reader sees %q", m.Raw)
			}
		}
	}
	writers.Wait()
}

func TestMergeKeepsCausesBeforeTheirEffects(t *testing.T) {
	// n1's clock is 30 ms behind that of n2. A call goes phone > p1 > s2 > p1 >
	// phone, and back.
	via := func(branches ...string) (out []string) {
		for _, b := range branches {
			out = append(out, "Via: SIP/2.0/UDP h;branch="+b)
		}
		return out
	}
	message := func(start string, cseq string, vias []string) []byte {
		return []byte(strings.Join(slices.Concat([]string{start}, vias, []string{
			"From: <sip:a@h>;tag=1", "To: <sip:b@h>", "Call-ID: c", "CSeq: 1 " + cseq, "Max-Forwards: 70", "Content-Length: 0", "", "",
		}), "\r\n"))
	}
	const invite, ack, ok = "INVITE sip:b@h SIP/2.0", "ACK sip:b@h SIP/2.0", "SIP/2.0 200 OK"
	story := []Message{
		{Node: "n1", To: "p1", Raw: message(invite, "INVITE", via("phone"))},
		{Node: "n1", From: "p1", To: "s2", Raw: message(invite, "INVITE", via("p1", "phone"))},
		{Node: "n2", From: "s2", To: "p1", Raw: message(invite, "INVITE", via("s2", "p1", "phone"))},
		{Node: "n1", From: "p1", Raw: message(invite, "INVITE", via("p1b", "s2", "p1", "phone"))},
		{Node: "n1", To: "p1", Raw: message(ok, "INVITE", via("p1b", "s2", "p1", "phone"))},
		{Node: "n1", From: "p1", To: "s2", Raw: message(ok, "INVITE", via("s2", "p1", "phone"))},
		{Node: "n2", From: "s2", To: "p1", Raw: message(ok, "INVITE", via("p1", "phone"))},
		{Node: "n1", From: "p1", Raw: message(ok, "INVITE", via("phone"))},
		{Node: "n1", To: "p1", Raw: message(ack, "ACK", via("phone2"))},
		{Node: "n1", From: "p1", To: "s2", Raw: message(ack, "ACK", via("p1c", "phone2"))},
		{Node: "n2", From: "s2", To: "p1", Raw: message(ack, "ACK", via("s2c", "p1c", "phone2"))},
	}
	var lists [2][]Message
	for i, m := range story {
		m.At = noon.Add(time.Duration(i) * time.Millisecond)
		if m.Node == "n2" {
			m.At = m.At.Add(30 * time.Millisecond)
			lists[1] = append(lists[1], m)
		} else {
			lists[0] = append(lists[0], m)
		}
	}
	got, more := Merge(100, lists[0], lists[1])
	if more || len(got) != len(story) {
		t.Fatalf("%d messages, more: %v", len(got), more)
	}
	for i, m := range got {
		if w := story[i]; m.From != w.From || m.To != w.To || !bytes.Equal(m.Raw, w.Raw) {
			t.Errorf("message %d goes from %q to %q:\n%s", i, m.From, m.To, m.Raw)
		}
	}
	if got, more = Merge(3, lists[1], lists[0]); !more || len(got) != 3 || !bytes.HasPrefix(got[0].Raw, []byte(ack)) {
		t.Errorf("the newest three are %d, more: %v", len(got), more)
	}
}

// TestMergeTrustsClocksThatAgree: what each hop answers for itself is not brought
// about by what the next one answers.
func TestMergeTrustsClocksThatAgree(t *testing.T) {
	const invite, trying = "INVITE sip:b@h SIP/2.0", "SIP/2.0 100 Trying"
	message := func(node, from, to, start string, branches ...string) Message {
		raw := start + "\r\n"
		for _, b := range branches {
			raw += "Via: SIP/2.0/UDP h;branch=" + b + "\r\n"
		}
		return Message{Node: node, From: from, To: to, Raw: []byte(raw + "From: <sip:a@h>;tag=1\r\nTo: <sip:b@h>\r\nCall-ID: c\r\nCSeq: 1 INVITE\r\n\r\n")}
	}
	story := []Message{
		message("n1", "p1", "s2", invite, "p1", "phone"),
		message("n2", "s2", "p1", trying, "p1", "phone"),
		message("n2", "s2", "i1", invite, "s2", "p1", "phone"),
		message("n1", "i1", "s2", trying, "s2", "p1", "phone"),
		message("n1", "i1", "s1", invite, "i1", "s2", "p1", "phone"),
	}
	lists := map[string][]Message{}
	for i, m := range story {
		m.At = noon.Add(time.Duration(i) * time.Millisecond)
		lists[m.Node] = append(lists[m.Node], m)
	}
	got, _ := Merge(100, lists["n1"], lists["n2"])
	for i, m := range got {
		if !m.At.Equal(noon.Add(time.Duration(i) * time.Millisecond)) {
			t.Errorf("message %d goes from %s to %s: %.20s", i, m.From, m.To, m.Raw)
		}
	}
}

func BenchmarkAdd(b *testing.B) {
	l := New(16)
	m := Message{At: noon, From: "p1", To: "s1", Raw: request("INVITE", "a", "alice@h", "bob@h", "Subject: "+strings.Repeat("x", 800))}
	b.SetBytes(int64(len(m.Raw)))
	b.ReportAllocs()
	for b.Loop() {
		l.Add(&m)
	}
}
