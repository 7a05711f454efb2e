// Package protocol reads and writes the XML messages between a web page and a
// web-call proxy, and frames the messages for raw TCP.
//
// The package knows the syntax of one message. Which message may follow which,
// and in which direction, is for the proxy to decide. The package holds no
// sockets, goroutines or clocks.
//
// Parse and Append work from one schema, so Parse accepts whatever Append
// writes. No message is longer than MaxSize. Parse expands no entity but the
// five of XML and character references, and fetches nothing.
//
// Bad input is reported as a *Fault, which converts to the Error message for the
// sender. Append cannot fail: Append repairs or truncates what the schema forbids.
package protocol

import (
	"fmt"
	"strings"
)

// MaxSize is the largest message, in bytes of XML.
const MaxSize = 64 << 10

// Type is the name of the root element of a message.
type Type string

// The types of message, each with the fields of Message that the type carries
// besides Seq and Call.
const (
	WebCall   Type = "WebCall"   // Group or Agent, From, Subject, Page, Fields, Audio, Video, Chat, SDP, Ticket, Visitor, Resume
	Redirect  Type = "Redirect"  // URI, Ticket, TTL
	Queue     Type = "Queue"     // Position, ETA
	Wait      Type = "Wait"      // Code, Token, Backup
	OK        Type = "OK"        // Agent, Answerer, SDP, Token, Backup
	ACK       Type = "ACK"       // SDP
	EndCall   Type = "EndCall"   // Code, Reason
	Reject    Type = "Reject"    // Code, Reason, Retry
	Busy      Type = "Busy"      // Code, Reason, Retry
	KeepAlive Type = "KeepAlive" // Call is optional
	Media     Type = "Media"     // one of SDP, ICE and Frame
	Text      Type = "Text"      // Text, ID, Lang
	DTMF      Type = "DTMF"      // Digit, MS
	Error     Type = "Error"     // Code, Reason, Ref; Call is optional
)

// Message is one message of any type. The zero value of an optional field means
// that the field is absent.
type Message struct {
	Type Type
	Seq  uint32
	Call string // 8 to 64 of A-Z, a-z, 0-9, _ and -

	Group   string // the group of agents to call
	Agent   string // in WebCall the URI to call; in OK the agent who answered
	From    string
	Subject string
	Page    string  // URL of the page that calls, without query and fragment
	Fields  []Field // at most MaxFields

	Audio, Video, Chat bool // the media list: audio, video, text

	SDP     string
	Ticket  string // issued in Redirect, presented in WebCall
	Visitor string // signed visitor token
	Resume  string // Token of the call to resume
	URI     string // the proxy to connect to
	TTL     uint32 // lifetime of Ticket, in seconds

	Position int    // in the queue, from 1 to math.MaxInt32
	ETA      uint32 // expected wait, in seconds

	Code   int // 100 to 699, as in SIP
	Reason string
	Retry  uint32 // seconds until another call makes sense

	Answerer string // Mailbox or PBXQueue; "": a person

	Token  string // resumes the call
	Backup string // URI of the proxy's partner
	ICE    string // one candidate
	Frame  *Frame

	Text string
	ID   string // of the chat line
	Lang string // language tag

	Digit byte   // 0-9, A-D, * or #
	MS    uint16 // duration of Digit, in milliseconds

	Ref uint32 // Seq of the message that caused an Error
}

// The limits of a form. Lengths are in characters.
const (
	MaxFields     = 8
	MaxFieldName  = 64
	MaxFieldValue = maxShort
)

// Field is an answer of the form before a call. Its CBOR keys are stored.
type Field struct {
	Name  string `cbor:"1,keyasint" json:"name"`
	Value string `cbor:"2,keyasint" json:"value"`
}

// Frame is the payload of one RTP packet, carried in a Media message.
type Frame struct {
	Kind    string // audio, video or text
	PT      uint8  // RTP payload type
	TS      uint32 // RTP timestamp
	Payload []byte
}

// The codes of a Fault, and of a message that Append cannot write (RFC 3261 §21).
const (
	codeBadRequest          = 400
	codeTooLarge            = 413
	codeInternalError       = 500
	codeNotImplemented      = 501
	codeVersionNotSupported = 505
)

// Fault says why a message or a frame is refused.
type Fault struct {
	// Code is 400 for input that is malformed or against the schema, 413 for more
	// than MaxSize, 501 for an unknown root element and 505 for another version.
	Code   int
	Reason string // at most 256 characters
	Seq    uint32 // of the refused message; 0 if unreadable
	Call   string // of the refused message; empty if unreadable
}

func faultf(code int, format string, args ...any) *Fault {
	reason := strings.ToValidUTF8(fmt.Sprintf(format, args...), "\uFFFD")
	return &Fault{Code: code, Reason: truncate(reason, maxShort)}
}

func (f *Fault) Error() string {
	return fmt.Sprintf("read message: %s (%d)", f.Reason, f.Code)
}

// Message returns the Error message that reports f. The sender sets Seq.
func (f *Fault) Message() Message {
	return Message{Type: Error, Call: f.Call, Code: f.Code, Reason: f.Reason, Ref: f.Seq}
}

// The values of Message.Answerer.
const (
	Mailbox  = "mailbox"
	PBXQueue = "queue"
)
