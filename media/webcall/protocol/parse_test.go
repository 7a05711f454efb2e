package protocol

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"
)

const (
	call = "call-0001"
	head = ` v="1" seq="7" call="call-0001"`
)

// root returns a message with valid common attributes.
func root(name Type, attributes, content string) string {
	return "<" + string(name) + head + " " + attributes + ">" + content + "</" + string(name) + ">"
}

func frameXML(attributes, content string) string {
	return root(Media, "", "<frame "+attributes+">"+content+"</frame>")
}

// The Seq of every accepted message is 7, and the Call is call.
var accepted = []struct {
	name, xml string
	want      Message
}{
	{"a call has every field", root(WebCall, `ticket="t" visitor="v" resume="r"`,
		"<group>sales</group><from>Ann</from><subject>Hi</subject><media>audio video text</media><sdp>v=0&#13;\n</sdp>"),
		Message{Type: WebCall, Ticket: "t", Visitor: "v", Resume: "r", Group: "sales", From: "Ann", Subject: "Hi",
			Audio: true, Video: true, Chat: true, SDP: "v=0\r\n"}},
	{"a call has its page and a form", root(WebCall, "",
		`<group/><page>https://a.test/b</page><field name="number">1 &lt; 2</field><field name=""/><media>text</media>`),
		Message{Type: WebCall, Page: "https://a.test/b", Fields: []Field{{"number", "1 < 2"}, {}}, Chat: true}},
	{"white space and comments separate elements",
		root(WebCall, "", "\n <agent> sip:bob@example.test </agent> <!-- c -->\n<media> text\ntext </media>\n"),
		Message{Type: WebCall, Agent: "sip:bob@example.test", Chat: true}},
	{"a SIP URI has an IPv6 address", root(WebCall, "", "<agent>sip:bob@[::1]:5060</agent><media>audio</media>"),
		Message{Type: WebCall, Agent: "sip:bob@[::1]:5060", Audio: true}},
	{"an agent is a feature code", root(WebCall, "", "<agent>sip:#8#@pbx.test</agent><media>audio</media>"),
		Message{Type: WebCall, Agent: "sip:%238%23@pbx.test", Audio: true}},
	{"a redirect names a proxy", root(Redirect, `uri="wss://[::1]:8443/call?a=1&amp;b" ticket="" ttl="4294967295"`, ""),
		Message{Type: Redirect, URI: "wss://[::1]:8443/call?a=1&b", TTL: 4294967295}},
	{"numbers have a sign or leading zeros", root(Queue, `position="+2" eta="030"`, ""),
		Message{Type: Queue, Position: 2, ETA: 30}},
	{"a wait has a token", root(Wait, `code="180" token="k" backup="tcp://b:1"`, ""),
		Message{Type: Wait, Code: 180, Token: "k", Backup: "tcp://b:1"}},
	{"a literal CR LF becomes LF", root(OK, `agent="Bob"`, "<sdp>a\r\nb</sdp>"), Message{Type: OK, Agent: "Bob", SDP: "a\nb"}},
	{"a BOM and a declaration lead", "\uFEFF<?xml version='1.0' encoding=\"UTF-8\"?>\n<ACK" + head + "/>\n<!-- c -->",
		Message{Type: ACK}},
	{"literal white space in an attribute is a space", root(EndCall, "reason='a\r\n\tb&#10;\"'", ""),
		Message{Type: EndCall, Reason: "a  b\n\""}},
	{"lengths count characters", root(Reject, `code="699" reason="`+strings.Repeat("é", 256)+`"`, ""),
		Message{Type: Reject, Code: 699, Reason: strings.Repeat("é", 256)}},
	{"busy says when to retry", root(Busy, `code="486" retry="5"`, ""), Message{Type: Busy, Code: 486, Retry: 5}},
	{"an empty element holds a comment", root(KeepAlive, "", "<!-- c -->"), Message{Type: KeepAlive}},
	{"media is a candidate", root(Media, "", "<ice>c</ice>"), Message{Type: Media, ICE: "c"}},
	{"base64 is broken into lines", frameXML(`kind="audio" pt="255" ts="160"`, "AQ\n ID"),
		Message{Type: Media, Frame: &Frame{"audio", 255, 160, []byte{1, 2, 3}}}},
	{"text mixes CDATA and references", root(Text, `id="1" lang="en-GB"`, "<![CDATA[<&#xD800;]]>&lt;&apos;&#x1F600;"),
		Message{Type: Text, ID: "1", Lang: "en-GB", Text: "<&#xD800;<'😀"}},
	{"a digit has a duration", root(DTMF, `digit="#" ms="65535"`, ""), Message{Type: DTMF, Digit: '#', MS: 65535}},
	{"an error refers to a message", root(Error, `code="400" ref="3"`, ""), Message{Type: Error, Code: 400, Ref: 3}},
}

var refused = []struct {
	name, xml string
	code      int
	reason    string
}{
	{"the input is empty", "", 400, "no element"},
	{"the input is not XML", "hello", 400, "outside the root"},
	{"the input is too large", root(ACK, "", strings.Repeat(" ", MaxSize)), 413, "longer than 65536"},
	{"the root is unknown", root("Transfer", "", ""), 501, `unknown element "Transfer"`},
	{"the root has a huge name", "<" + strings.Repeat("é", 9000) + "/>", 501, "unknown element"},
	{"the version is another", `<Transfer v="2" seq="1"/>`, 505, `version "2"`},
	{"the version is missing", `<KeepAlive seq="1"/>`, 400, "needs the attribute v"},
	{"the call is missing", `<ACK v="1" seq="1"/>`, 400, "needs the attribute call"},
	{"the call is short", `<ACK v="1" seq="1" call="1234567"/>`, 400, "call of ACK"},
	{"the call has a dot", `<ACK v="1" seq="1" call="1234567."/>`, 400, "call of ACK"},
	{"seq overflows", `<KeepAlive v="1" seq="4294967296"/>`, 400, "seq of KeepAlive"},
	{"seq is negative", `<KeepAlive v="1" seq="-1"/>`, 400, "seq of KeepAlive"},
	{"an attribute is unknown", root(ACK, `code="200"`, ""), 400, "unknown attribute"},
	{"an attribute is repeated", root(ACK, `seq="7"`, ""), 400, "repeated"},
	{"attributes touch", `<KeepAlive v="1"seq="1"/>`, 400, "not separated"},
	{"a namespace is declared", root(ACK, `xmlns="urn:x"`, ""), 400, "namespaces"},
	{"the root has a prefix", root("x:ACK", `xmlns:x="urn:x"`, ""), 400, "namespaces"},
	{"a child has a prefix", root(ACK, "", "<x:sdp/>"), 400, "unknown child"},
	{"a DTD leads", `<!DOCTYPE ACK [<!ENTITY a "b">]>` + root(ACK, "", ""), 400, "DTD"},
	{"an instruction is inside", root(ACK, "", "<?php x?>"), 400, "processing instruction"},
	{"the declaration is late", ` <?xml version="1.0"?>` + root(ACK, "", ""), 400, "processing instruction"},
	{"the encoding is another", `<?xml version="1.0" encoding="ISO-8859-1"?>` + root(ACK, "", ""), 400, "UTF-8"},
	{"an entity is of HTML", root(Text, `id="1"`, "&nbsp;"), 400, "entity"},
	{"a reference names a surrogate", root(Text, `id="1"`, "&#xD800;"), 400, "character reference"},
	{"a reference names NUL", root(Text, `id="1"`, "&#0;"), 400, "malformed"},
	{"text is not UTF-8", root(Text, `id="1"`, "\xff"), 400, "UTF-8"},
	{"a comment holds a control character", root(ACK, "", "<!--\x01-->"), 400, "comment"},
	{"the root is not closed", "<ACK" + head + ">", 400, "not closed"},
	{"the end tag is another", "<ACK" + head + "></OK>", 400, "closed by"},
	{"there are two roots", root(ACK, "", "") + root(ACK, "", ""), 400, "more than one root"},
	{"text trails", root(ACK, "", "") + "x", 400, "outside the root"},
	{"blank CDATA trails", root(ACK, "", "") + "<![CDATA[ ]]>", 400, "outside the root"},
	{"an empty element holds a space", root(KeepAlive, "", " "), 400, "must be empty"},
	{"text stands between elements", root(ACK, "", "x"), 400, "may not hold text"},
	{"text holds an element", root(Text, `id="1"`, "<b/>"), 400, "unknown child"},
	{"a call has no target", root(WebCall, "", "<media>audio</media>"), 400, "needs group or agent"},
	{"a call has two targets", root(WebCall, "", "<group/><agent/><media>audio</media>"), 400, "excluded"},
	{"a call has no media", root(WebCall, "", "<group/>"), 400, "needs media"},
	{"children are out of order", root(WebCall, "", "<group/><subject/><from/><media>audio</media>"), 400, "order"},
	{"a form has nine fields", root(WebCall, "", "<group/>"+strings.Repeat(`<field name="a"/>`, 9)), 400, "too often"},
	{"a field has no name", root(WebCall, "", "<group/><field>a</field>"), 400, "needs the attribute name"},
	{"a field's name is too long", root(WebCall, "", `<group/><field name="`+strings.Repeat("x", 65)+`"/>`), 400, "longer than 64"},
	{"an answer is too long", root(WebCall, "", `<group/><field name="a">`+strings.Repeat("x", 257)+"</field>"), 400, "longer than 256"},
	{"a child is repeated", root(ACK, "", "<sdp/><sdp/>"), 400, "repeated"},
	{"the media list is empty", root(WebCall, "", "<group/><media/>"), 400, "not a list"},
	{"a medium is unknown", root(WebCall, "", "<group/><media>audio fax</media>"), 400, "not a list"},
	{"a URI has a bad escape", root(Wait, `code="180" backup="ws://a/%zz"`, ""), 400, "not a URI"},
	{"a code has a sign", root(Wait, `code="+180"`, ""), 400, "100 to 699"},
	{"a code is too low", root(Wait, `code="99"`, ""), 400, "100 to 699"},
	{"a code is too high", root(Busy, `code="700"`, ""), 400, "100 to 699"},
	{"the position is 0", root(Queue, `position="0"`, ""), 400, "position"},
	{"a reason is too long", root(EndCall, `reason="`+strings.Repeat("x", 257)+`"`, ""), 400, "longer than 256"},
	{"a token is too long", root(OK, `token="`+strings.Repeat("x", 2049)+`"`, ""), 400, "longer than 2048"},
	{"text is too long", root(Text, `id="1"`, strings.Repeat("x", 16385)), 400, "longer than 16384"},
	{"a language is malformed", root(Text, `id="1" lang="en_GB"`, ""), 400, "language"},
	{"a digit is lower case", root(DTMF, `digit="a"`, ""), 400, "digit"},
	{"media is empty", root(Media, "", ""), 400, "needs ice or sdp or frame"},
	{"a payload type overflows", frameXML(`kind="audio" pt="256" ts="0"`, ""), 400, "0 to 255"},
	{"a frame has an unknown kind", frameXML(`kind="fax" pt="0" ts="0"`, ""), 400, "kind"},
	{"base64 lacks padding", frameXML(`kind="audio" pt="0" ts="0"`, "AQ"), 400, "base64"},
	{"base64 has stray bits", frameXML(`kind="audio" pt="0" ts="0"`, "AR=="), 400, "base64"},
}

func TestParseAccepts(t *testing.T) {
	for _, tt := range accepted {
		t.Run(tt.name, func(t *testing.T) {
			tt.want.Seq, tt.want.Call = 7, call
			if got, err := Parse([]byte(tt.xml)); err != nil || !reflect.DeepEqual(got, tt.want) {
				t.Errorf("Parse = %+v, %v, want %+v", got, err, tt.want)
			}
		})
	}
}

func TestParseRefuses(t *testing.T) {
	for _, tt := range refused {
		t.Run(tt.name, func(t *testing.T) {
			_, err := Parse([]byte(tt.xml))
			if f, ok := errors.AsType[*Fault](err); !ok || f.Code != tt.code || !strings.Contains(f.Reason, tt.reason) {
				t.Errorf("error = %v, want %d and %q", err, tt.code, tt.reason)
			}
		})
	}
}

func TestFaultRefersToTheMessage(t *testing.T) {
	for _, tt := range []struct {
		name, xml string
		ref       uint32
		call      string
	}{
		{"the element is unknown", root("Transfer", "", ""), 7, call},
		{"a bad attribute comes first", `<ACK x=""` + head + "/>", 7, call},
		{"the call is invalid", `<ACK v="1" seq="7" call="x"/>`, 7, ""},
		{"seq is invalid", `<ACK v="1" seq="4294967297" call="call-0001"/>`, 0, call},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, err := Parse([]byte(tt.xml))
			f, ok := errors.AsType[*Fault](err)
			if !ok {
				t.Fatalf("error = %v, want a Fault", err)
			}
			want := Message{Type: Error, Call: tt.call, Code: f.Code, Reason: f.Reason, Ref: tt.ref}
			if got := f.Message(); !reflect.DeepEqual(got, want) {
				t.Errorf("Message = %+v, want %+v", got, want)
			}
		})
	}
}

// What Parse accepts survives Append and Parse, unless escaping makes the message
// too large. What Parse refuses has a Fault that can be sent.
func FuzzParse(f *testing.F) {
	for _, tt := range accepted {
		f.Add([]byte(tt.xml))
	}
	for _, tt := range refused {
		if len(tt.xml) < 1000 {
			f.Add([]byte(tt.xml))
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := Parse(b)
		if err != nil {
			fault, ok := errors.AsType[*Fault](err)
			if !ok || fault.Reason == "" || utf8.RuneCountInString(fault.Reason) > maxShort {
				t.Fatalf("error = %#v, want a Fault with a short reason", err)
			}
			roundTrip(t, fault.Message())
			return
		}
		const longestEscape = len("&amp;")
		if got := roundTrip(t, m); len(b)*longestEscape <= MaxSize && !reflect.DeepEqual(got, m) {
			t.Errorf("after a round trip = %+v, want %+v", got, m)
		}
	})
}
