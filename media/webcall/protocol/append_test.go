package protocol

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

func roundTrip(t *testing.T, m Message) Message {
	t.Helper()
	b := m.Append(nil)
	got, err := Parse(b)
	if err != nil {
		t.Fatalf("parse %.300q: %v", b, err)
	}
	return got
}

func TestAppendWritesCompactXML(t *testing.T) {
	b := Message{Type: KeepAlive}.Append([]byte("before"))
	b = Message{Type: OK, Seq: 7, Call: call, Agent: `"A" <a>`, SDP: "v=0\r\n", Text: "ignored"}.Append(b)
	want := `before<KeepAlive v="1" seq="0"/><OK` + head + ` agent="&#34;A&#34; &lt;a&gt;"><sdp>v=0&#13;` + "\n</sdp></OK>"
	if string(b) != want {
		t.Errorf("Append = %s, want %s", b, want)
	}
}

func TestAppendRepairs(t *testing.T) {
	for _, tt := range []struct {
		name    string
		m, want Message
	}{
		{"bad characters are replaced",
			Message{Type: Text, Call: call, Text: "a\x00\xff\uFFFE]]>"},
			Message{Type: Text, Call: call, Text: "a\uFFFD\uFFFD\uFFFD]]>"}},
		{"a reason is truncated by characters",
			Message{Type: EndCall, Call: call, Reason: strings.Repeat("é", 300)},
			Message{Type: EndCall, Call: call, Reason: strings.Repeat("é", 256)}},
		{"invalid optional fields are omitted",
			Message{Type: Text, Call: call, Lang: "en_GB"}, Message{Type: Text, Call: call}},
		{"invalid required fields are replaced",
			Message{Type: Reject, Call: "x", Code: 7}, Message{Type: Reject, Call: "________", Code: 500}},
		{"a malformed URI is escaped",
			Message{Type: Redirect, Call: call, URI: "1:%"}, Message{Type: Redirect, Call: call, URI: "1%3A%25"}},
		{"a call has one target and a medium",
			Message{Type: WebCall, Call: call, Group: "g", Agent: "sip:a"},
			Message{Type: WebCall, Call: call, Agent: "sip:a", Audio: true}},
		{"an unknown digit is an error",
			Message{Type: DTMF, Seq: 3, Digit: 'x'},
			Message{Type: Error, Seq: 3, Code: 500, Reason: "write message: unknown digit 'x'"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := roundTrip(t, tt.m); !reflect.DeepEqual(got, tt.want) {
				t.Errorf("written = %+v, want %+v", got, tt.want)
			}
		})
	}
}

func TestAppendKeepsAsMuchAsFits(t *testing.T) {
	for name, m := range map[string]Message{
		"text grows by escaping":   {Type: Text, ID: "id", Text: strings.Repeat("&", maxBody)},
		"text has four-byte runes": {Type: Text, Text: strings.Repeat("😀", maxBody)},
		"the payload is huge":      {Type: Media, Frame: &Frame{Kind: "video", Payload: make([]byte, 2*MaxSize)}},
	} {
		t.Run(name, func(t *testing.T) {
			if n := len(m.Append([]byte("x"))) - 1; n > MaxSize || n < MaxSize-5 {
				t.Errorf("length = %d, want just up to %d", n, MaxSize)
			}
			if got := roundTrip(t, m); got.ID != m.ID || !strings.HasPrefix(m.Text, got.Text) {
				t.Errorf("ID = %q, Text = %.40q", got.ID, got.Text)
			}
		})
	}
}

// filled returns a message with s in every string and n in the numbers that have a range.
func filled(t Type, s string, n int) Message {
	m := Message{
		Type: t, Call: s, Group: s, Agent: s, From: s, Subject: s, SDP: s, Ticket: s, Visitor: s, Resume: s, URI: s,
		Reason: s, Token: s, Backup: s, ICE: s, Text: s, ID: s, Lang: s, Position: n, Code: n, Digit: byte(n),
		Page: s, Fields: slices.Repeat([]Field{{s, s}}, n&15),
	}
	if n%2 != 0 {
		m.Frame = &Frame{Kind: s, Payload: []byte(s)}
	}
	return m
}

var awkward = []string{"", "audio", "<&>\"'\r\n\t]]>", "\x00\xff\uFFFF", "a://[b]:c/%#[#", " sip:a@b;x=y?z "}

func FuzzAppend(f *testing.F) {
	for i, s := range awkward {
		f.Add(s, '0'+i)
	}
	f.Fuzz(func(t *testing.T, s string, n int) {
		roundTrip(t, filled(Type(s), s, n))
		for name := range schema {
			roundTrip(t, filled(name, s, n))
		}
	})
}
