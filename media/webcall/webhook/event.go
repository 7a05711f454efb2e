// Package webhook reports web calls and visitors' messages to an operator's URL, signed as the
// Standard Webhooks specification says. docs/reference/webhook.md has the events. A second Queue
// delivers the messages by e-mail.
//
// It does not decide what is an event; package webcall does.
//
// Invariants:
//   - An event is a record of its group's store until the receiver or another group has it, so it
//     is delivered at least once, always with the same ID.
//   - The events of one call are sent in order. Those of different calls do not wait for each other.
//   - Adding an event waits for neither the network nor the disk.
//
// Failure modes: an event is dropped, logged and counted if it still fails after three days, or
// if it is the oldest of a full queue.
package webhook

import (
	"cmp"
	"encoding/json"
	"time"
)

// Type says what has happened.
type Type string

// The types. Each Answered gets its Ended.
const (
	Answered Type = "answered"
	Ended    Type = "ended"
	Missed   Type = "missed"
	Message  Type = "message"
	Test     Type = "test" // of bellwether webcall check
)

// Event is the body of a request.
type Event struct {
	Type Type      `json:"type"`
	At   time.Time `json:"timestamp"`
	Data Data      `json:"data"`
}

// Data describes a call or a message.
type Data struct {
	ID      string  `json:"id"`             // of the record of the call or the message
	Call    string  `json:"call,omitempty"` // the page's id of the call, which a message shares with its missed call
	Group   string  `json:"group,omitempty"`
	Agent   string  `json:"agent,omitempty"`
	Visitor Visitor `json:"visitor,omitzero"`
	Text    string  `json:"text,omitempty"` // of a message, or the chat of a missed call

	CallID   string    `json:"call_id,omitempty"` // of SIP
	Media    string    `json:"media,omitempty"`   // audio, video or text
	Start    time.Time `json:"start,omitzero"`
	Answer   time.Time `json:"answer,omitzero"`
	Duration float64   `json:"duration,omitempty"` // seconds from the answer
	EndedBy  string    `json:"ended_by,omitempty"`
	Cause    string    `json:"cause,omitempty"` // of a missed call
	Reason   string    `json:"reason,omitempty"`
}

// Visitor is what a visitor or the page has said.
type Visitor struct {
	Name    string  `json:"name,omitempty"`
	Number  string  `json:"number,omitempty"`
	Subject string  `json:"subject,omitempty"`
	Page    string  `json:"page,omitempty"`
	Fields  []Field `json:"fields,omitempty"`
}

// Field is an answer in the site's form.
type Field struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// Record is a pending event. Its CBOR keys are stored.
type Record struct {
	ID   string `cbor:"1,keyasint" json:"id"`
	Call string `cbor:"2,keyasint" json:"call"` // events that share it are sent in order; of a mail, its recipient
	Type Type   `cbor:"3,keyasint" json:"type"`
	At   int64  `cbor:"4,keyasint" json:"at"` // Unix ms
	Body []byte `cbor:"5,keyasint" json:"body"`
}

func (e Event) record() Record {
	e.At, e.Data.Start, e.Data.Answer = e.At.UTC(), e.Data.Start.UTC(), e.Data.Answer.UTC()
	body, _ := json.Marshal(e) // its types always encode
	return Record{ID: string(e.Type) + "_" + e.Data.ID, Call: cmp.Or(e.Data.Call, e.Data.ID), Type: e.Type, At: e.At.UnixMilli(), Body: body}
}

func (e Event) recordFor(recipient string) Record {
	r := e.record()
	r.ID, r.Call = r.ID+"_"+recipient, recipient
	return r
}

// rank orders the events of a call, whose times may be of different nodes' clocks.
var rank = map[Type]int{Answered: -3, Missed: -2, Ended: -1}
