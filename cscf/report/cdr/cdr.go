// Package cdr is call records: what one is, and the files that keep them.
//
// A record says who called whom, when, and how it ended. It is written once a
// call, by the S-CSCF of the caller; of a call from outside the cluster, by that
// of the user who was called. The files of a node are one a day (UTC, of the day
// of writing), a JSON object a line, for people, scripts and billing.
// A call may have several records, with one ICID; see [Call].
// Missed web calls and visitors' messages have such files of their own; see [Missed].
//
// It does not decide when a call begins or ends (package scscf does), does not
// replicate (package replica does), and keeps no index: a question reads the
// files of the days that it is about.
//
// Invariants:
//   - The id of a record is stored with its call from the INVITE on, so whoever
//     writes it, and however often, writes the same id.
//   - A record that Append accepted is on disk, in a whole line.
//   - No id is written twice to one node's files as far as its memory reaches:
//     the last [Remembered] lines. Two nodes may each hold a line of an id, where
//     the first died between writing it and saying so to its partner; List of one
//     node and [Merge] of several drop the second.
//
// Failure modes: a line that a crash cut off is cut away when the log is opened;
// its record is still in the store and written again. A disk that takes nothing
// makes Append fail, and nothing else. Lines that cannot be read are skipped.
package cdr

import (
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/encoding/cborenc"
)

// How a call ended.
const (
	Answered  = "answered"  // it was talked, or could have been
	Refused   = "refused"   // a final response other than 2xx
	Cancelled = "cancelled" // the caller gave up
	Expired   = "expired"   // its end was never heard: session timer, or silence
)

// Who ended an answered call.
const (
	Caller  = "caller"
	Callee  = "callee"
	Network = "network" // no party said BYE
)

// MaxText is how many bytes of a Call-ID or a URI a record has.
const MaxText = 256

// Clip returns a copy of a phone's text that fits into a record.
func Clip(s string) string {
	return strings.Clone(strings.ToValidUTF8(s[:min(len(s), MaxText)], "?"))
}

// Record is one call. Times are UTC, to the millisecond in the file.
type Record struct {
	ID       string    `json:"id" cbor:"1,keyasint"`
	CallID   string    `json:"call_id" cbor:"2,keyasint"`                     // at most 256 bytes of it
	From     string    `json:"from" cbor:"3,keyasint"`                        // URI of the From header
	To       string    `json:"to" cbor:"4,keyasint"`                          // URI that was called
	Caller   string    `json:"caller,omitempty" cbor:"5,keyasint,omitempty"`  // identity that the network asserts of the caller
	Callee   string    `json:"callee,omitempty" cbor:"6,keyasint,omitempty"`  // and of the one who answered
	Half     string    `json:"half" cbor:"7,keyasint"`                        // "orig" or "term": the half that was recorded
	Start    time.Time `json:"start" cbor:"8,keyasint"`                       // of the INVITE
	Answer   time.Time `json:"answer,omitzero" cbor:"9,keyasint"`             // of its first 2xx
	End      time.Time `json:"end" cbor:"10,keyasint"`                        // of the BYE, the refusal, or the expiry
	Duration float64   `json:"duration" cbor:"11,keyasint"`                   // seconds from answer to end; 0 without an answer
	Status   int       `json:"status" cbor:"12,keyasint"`                     // final response to the INVITE
	Outcome  string    `json:"outcome" cbor:"13,keyasint"`                    // answered, refused, cancelled, expired
	EndedBy  string    `json:"ended_by,omitempty" cbor:"14,keyasint"`         // caller, callee, network
	Reason   string    `json:"reason,omitempty" cbor:"15,keyasint,omitempty"` // Reason header of what ended it (RFC 3326)
	Workers  []string  `json:"workers" cbor:"16,keyasint"`                    // that served the half, in order
	Epoch    uint64    `json:"epoch" cbor:"17,keyasint"`                      // of the group when the call ended

	TrunkIn  string `json:"trunk_in,omitempty" cbor:"30,keyasint,omitempty"`  // that the call came from
	TrunkOut string `json:"trunk_out,omitempty" cbor:"31,keyasint,omitempty"` // that answered, or was tried last

	Emergency bool `json:"emergency,omitempty" cbor:"32,keyasint,omitempty"`

	// The audio of a web call or, without the codec, of a relayed call.
	Codec       string  `json:"codec,omitempty" cbor:"18,keyasint,omitempty"`
	LossPercent float64 `json:"loss_percent,omitempty" cbor:"19,keyasint,omitempty"` // of the worse direction
	JitterMS    float64 `json:"jitter_ms,omitempty" cbor:"20,keyasint,omitempty"`    // of the worse direction
	MOS         float64 `json:"mos,omitempty" cbor:"21,keyasint,omitempty"`          // estimated, 1 to 4.5
	// NoSoundFrom is Caller or Callee if the sound was one-way at the end.
	NoSoundFrom string `json:"no_sound_from,omitempty" cbor:"22,keyasint,omitempty"`

	// Dialled is the number or name that the caller has dialled. It is stored only where To
	// may not have it; see WithDialled.
	Dialled string `json:"dialled,omitempty" cbor:"33,keyasint,omitempty"`
	// The calling and called numbers as each trunk has them. A withheld one is "anonymous".
	TrunkInFrom  string `json:"trunk_in_from,omitempty" cbor:"34,keyasint,omitempty"`
	TrunkInTo    string `json:"trunk_in_to,omitempty" cbor:"35,keyasint,omitempty"`
	TrunkOutFrom string `json:"trunk_out_from,omitempty" cbor:"36,keyasint,omitempty"`
	TrunkOutTo   string `json:"trunk_out_to,omitempty" cbor:"37,keyasint,omitempty"`

	AnsweredBy string `json:"answered_by,omitempty" cbor:"38,keyasint,omitempty"` // mailbox or attendant
	Transfer   bool   `json:"transfer,omitempty" cbor:"39,keyasint,omitempty"`    // the leg to the target of an outside party's transfer
	Member     bool   `json:"member,omitempty" cbor:"40,keyasint,omitempty"`      // see RungBy

	// ICID is the same in all legs of a call. Records of 0.2.0 have none.
	ICID      string `json:"icid,omitempty" cbor:"41,keyasint,omitempty"`
	Parent    string `json:"parent,omitempty" cbor:"42,keyasint,omitempty"`     // id of the leg that this one comes from
	LegReason string `json:"leg_reason,omitempty" cbor:"43,keyasint,omitempty"` // transfer, diversion or member
	// CalleeICID is that of the callee's own call, if an attended transfer continues it in this leg.
	CalleeICID string `json:"callee_icid,omitempty" cbor:"44,keyasint,omitempty"`
	// AfterRinging says that a mailbox, an attendant or a room has answered after phones had rung.
	AfterRinging bool `json:"after_ringing,omitempty" cbor:"45,keyasint,omitempty"`
}

const idSize = 12

// NewID returns the id of a new call: 96 random bits. It depends on nothing that a
// phone chooses, since a record with the id of an earlier one is dropped.
func NewID() string {
	var id [idSize]byte
	_, _ = rand.Read(id[:]) // never fails
	return hex.EncodeToString(id[:])
}

// ErrRecord means that bytes are no record.
var ErrRecord = errors.New("not a call record")

// version of stored records that is written.
const version = 1

type stored struct {
	V      int    `cbor:"0,keyasint"`
	Record Record `cbor:"1,keyasint"`
}

// Encode is a record as a store keeps it.
func (r Record) Encode() []byte {
	b := make(cborenc.Buffer, 0, 384).Map().Int(0, version).Number(1).Map().
		Text(1, r.ID).Text(2, r.CallID).Text(3, r.From).Text(4, r.To).Text(5, r.Caller).Text(6, r.Callee).Text(7, r.Half).
		Time(8, r.Start).Time(9, r.Answer).Time(10, r.End).Float(11, r.Duration).Int(12, int64(r.Status)).
		Text(13, r.Outcome).Text(14, r.EndedBy).Text(15, r.Reason)
	b = cborenc.Array(b, 16, r.Workers, func(id *string, b cborenc.Buffer) cborenc.Buffer { return b.String(*id) })
	b = b.Text(30, r.TrunkIn).Text(31, r.TrunkOut).Bool(32, r.Emergency)
	b = b.Text(33, r.Dialled).Text(34, r.TrunkInFrom).Text(35, r.TrunkInTo).Text(36, r.TrunkOutFrom).Text(37, r.TrunkOutTo)
	b = b.Text(38, r.AnsweredBy).Bool(39, r.Transfer).Bool(40, r.Member)
	b = b.Text(41, r.ICID).Text(42, r.Parent).Text(43, r.LegReason).Text(44, r.CalleeICID).Bool(45, r.AfterRinging)
	return b.Uint(17, r.Epoch).Text(18, r.Codec).Float(19, r.LossPercent).Float(20, r.JitterMS).Float(21, r.MOS).Text(22, r.NoSoundFrom).End().End()
}

// Decode reads what Encode wrote.
func Decode(b []byte) (Record, error) {
	var s stored
	if err := cbor.Unmarshal(b, &s); err != nil {
		return Record{}, fmt.Errorf("decode a call record: %w: %w", ErrRecord, err)
	}
	if s.V != version || s.Record.ID == "" {
		return Record{}, fmt.Errorf("decode a call record: %w: version %d", ErrRecord, s.V)
	}
	return s.Record, nil
}

// MaxLine is the longest line that is read or written, in bytes.
const MaxLine = 16 << 10

// line is a record as the files keep it, with its end of line.
func (r Record) line() ([]byte, error) {
	for _, t := range []*time.Time{&r.Start, &r.Answer, &r.End} {
		if !t.IsZero() {
			*t = t.UTC().Truncate(time.Millisecond)
		}
	}
	b, err := json.Marshal(r)
	if err == nil && len(b) >= MaxLine {
		err = fmt.Errorf("%w: %d bytes", ErrRecord, len(b))
	}
	return append(b, '\n'), err
}

// Parse reads a line.
func Parse(line []byte) (Record, error) {
	var r Record
	if err := json.Unmarshal(line, &r); err != nil {
		return Record{}, fmt.Errorf("read a call record: %w: %w", ErrRecord, err)
	}
	if r.ID == "" {
		return Record{}, fmt.Errorf("read a call record: %w: no id", ErrRecord)
	}
	return r, nil
}
