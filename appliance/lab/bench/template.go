package bench

import (
	"fmt"
	"slices"
	"strings"
)

// field is what differs between two messages of a template.
type field int

const (
	user field = iota
	at         // address and port of the sender
	peer       // user who is called
	callID
	cseq
	toTag // with its name, or empty
	target
	extra // whole header lines
	fields
)

var fieldNames = [fields]string{"user", "at", "peer", "call-id", "cseq", "to-tag", "target", "extra"}

type values [fields]string

// piece is text with a field behind it; the last one of a template has none.
type piece struct {
	text  string
	field field
}

type template []piece

// parse makes a template of a message whose fields stand in braces.
func parse(text string) (t template) {
	text = strings.ReplaceAll(text, "{domain}", Domain)
	text = strings.ReplaceAll(text, "\n", "\r\n")
	for {
		before, rest, found := strings.Cut(text, "{")
		if !found {
			return append(t, piece{text, fields})
		}
		name, rest, _ := strings.Cut(rest, "}")
		f := slices.Index(fieldNames[:], name)
		if f < 0 {
			panic(fmt.Sprintf("a message has the unknown field %q", name))
		}
		t = append(t, piece{before, field(f)})
		text = rest
	}
}

// fill writes the message.
func (t template) fill(v *values) []byte {
	size := 0
	for _, p := range t {
		size += len(p.text)
		if p.field < fields {
			size += len(v[p.field])
		}
	}
	b := make([]byte, 0, size)
	for _, p := range t {
		b = append(b, p.text...)
		if p.field < fields {
			b = append(b, v[p.field]...)
		}
	}
	return b
}

// What the phones send. The branch is that of the transaction: the Call-ID is
// new for each operation, and CSeq grows in it.
var (
	registerRequest = parse(`REGISTER sip:{domain} SIP/2.0
Via: SIP/2.0/UDP {at};branch=z9hG4bK{call-id}.{cseq};rport
Max-Forwards: 70
From: <sip:{user}@{domain}>;tag={call-id}
To: <sip:{user}@{domain}>
Call-ID: {call-id}
CSeq: {cseq} REGISTER
Contact: <sip:{user}@{at}>
Expires: 3600
Supported: path
{extra}Content-Length: 0

`)
	inviteRequest = parse(`INVITE sip:{peer}@{domain} SIP/2.0
Via: SIP/2.0/UDP {at};branch=z9hG4bK{call-id}.{cseq};rport
Max-Forwards: 70
From: <sip:{user}@{domain}>;tag={call-id}
To: <sip:{peer}@{domain}>
Call-ID: {call-id}
CSeq: {cseq} INVITE
Contact: <sip:{user}@{at}>
Allow: INVITE, ACK, CANCEL, BYE, UPDATE, OPTIONS, MESSAGE
Supported: timer
{extra}Content-Type: application/sdp
Content-Length: ` + fmt.Sprint(crlfLen(sdp)) + `

` + sdp)
	ackRequest = parse(`ACK {target} SIP/2.0
Via: SIP/2.0/UDP {at};branch=z9hG4bK{call-id}.{cseq}.ack;rport
Max-Forwards: 70
{extra}From: <sip:{user}@{domain}>;tag={call-id}
To: <sip:{peer}@{domain}>{to-tag}
Call-ID: {call-id}
CSeq: {cseq} ACK
Content-Length: 0

`)
	// Of a refusal: its branch is that of the INVITE (RFC 3261 §17.1.1.3).
	refusalAck = parse(`ACK sip:{peer}@{domain} SIP/2.0
Via: SIP/2.0/UDP {at};branch=z9hG4bK{call-id}.{cseq};rport
Max-Forwards: 70
From: <sip:{user}@{domain}>;tag={call-id}
To: <sip:{peer}@{domain}>{to-tag}
Call-ID: {call-id}
CSeq: {cseq} ACK
Content-Length: 0

`)
	byeRequest = parse(`BYE {target} SIP/2.0
Via: SIP/2.0/UDP {at};branch=z9hG4bK{call-id}.{cseq};rport
Max-Forwards: 70
{extra}From: <sip:{user}@{domain}>;tag={call-id}
To: <sip:{peer}@{domain}>{to-tag}
Call-ID: {call-id}
CSeq: {cseq} BYE
Content-Length: 0

`)
	messageRequest = parse(`MESSAGE sip:{peer}@{domain} SIP/2.0
Via: SIP/2.0/UDP {at};branch=z9hG4bK{call-id}.{cseq};rport
Max-Forwards: 70
From: <sip:{user}@{domain}>;tag={call-id}
To: <sip:{peer}@{domain}>
Call-ID: {call-id}
CSeq: {cseq} MESSAGE
Content-Type: text/plain
Content-Length: 12

Hello there.`)
	subscribeRequest = parse(`SUBSCRIBE sip:{peer}@{domain} SIP/2.0
Via: SIP/2.0/UDP {at};branch=z9hG4bK{call-id}.{cseq};rport
Max-Forwards: 70
From: <sip:{user}@{domain}>;tag={call-id}
To: <sip:{peer}@{domain}>
Call-ID: {call-id}
CSeq: {cseq} SUBSCRIBE
Contact: <sip:{user}@{at}>
Event: dialog
Accept: application/dialog-info+xml
Expires: 3600
Content-Length: 0

`)
)

// sdp is the offer and the answer; nothing is sent there.
const sdp = `v=0
o=- 1 1 IN IP4 127.0.0.1
s=-
c=IN IP4 127.0.0.1
t=0 0
m=audio 40000 RTP/AVP 98 99 8
a=rtpmap:98 AMR-WB/16000
a=fmtp:98 mode-change-capability=2;max-red=0
a=rtpmap:99 telephone-event/16000
a=rtpmap:8 PCMA/8000
a=ptime:20
a=sendrecv
`

// crlfLen is the length of a text whose lines end as those of SIP do.
func crlfLen(s string) int { return len(s) + strings.Count(s, "\n") }
