package api

import (
	"context"
	"net/url"
	"strconv"
	"time"
)

// CallRecord is one call that has ended, as a line of the files of call records.
type CallRecord struct {
	ID       string    `json:"id"` // the same wherever the record is written
	CallID   string    `json:"call_id"`
	From     string    `json:"from"`               // URI of the From header
	To       string    `json:"to"`                 // URI that was called
	Caller   string    `json:"caller,omitempty"`   // identity that the network asserts
	Callee   string    `json:"callee,omitempty"`   // of the one who answered
	Half     string    `json:"half"`               // "orig" or "term": whose S-CSCF wrote it
	Start    time.Time `json:"start"`              // of the INVITE
	Answer   time.Time `json:"answer,omitzero"`    // of its first 2xx
	End      time.Time `json:"end"`                //
	Duration float64   `json:"duration"`           // seconds from answer to end
	Status   int       `json:"status"`             // final response to the INVITE
	Outcome  string    `json:"outcome"`            // answered, refused, cancelled, expired
	EndedBy  string    `json:"ended_by,omitempty"` // caller, callee, network
	Reason   string    `json:"reason,omitempty"`   // RFC 3326
	Workers  []string  `json:"workers"`            // that served the half, in order
	Epoch    uint64    `json:"epoch"`              // of their group at the end

	TrunkIn  string `json:"trunk_in,omitempty"`  // that the call came from
	TrunkOut string `json:"trunk_out,omitempty"` // that answered, or was tried last

	Emergency bool `json:"emergency,omitempty"`

	// The audio of a web call or, without the codec, of a relayed call.
	Codec       string  `json:"codec,omitempty"`
	LossPercent float64 `json:"loss_percent,omitempty"`  // of the worse direction
	JitterMS    float64 `json:"jitter_ms,omitempty"`     // of the worse direction
	MOS         float64 `json:"mos,omitempty"`           // estimated, 1 to 4.5
	NoSoundFrom string  `json:"no_sound_from,omitempty"` // caller, callee or both: whose sound was missing at the end

	// Dialled is the number or name that the caller has dialled.
	Dialled string `json:"dialled,omitempty"`
	// The calling and called numbers as each trunk has them. A withheld one is "anonymous".
	TrunkInFrom  string `json:"trunk_in_from,omitempty"`
	TrunkInTo    string `json:"trunk_in_to,omitempty"`
	TrunkOutFrom string `json:"trunk_out_from,omitempty"`
	TrunkOutTo   string `json:"trunk_out_to,omitempty"`

	AnsweredBy string `json:"answered_by,omitempty"` // mailbox, mailbox full or attendant
	Transfer   bool   `json:"transfer,omitempty"`    // the leg to the target of an outside party's transfer
	Member     bool   `json:"member,omitempty"`      // the leg from a ring group, its caller, to a member who did not answer

	// ICID is the same in all legs of a call. Records of 0.2.0 have none.
	ICID      string `json:"icid,omitempty"`
	Parent    string `json:"parent,omitempty"`     // id of the leg that this one comes from
	LegReason string `json:"leg_reason,omitempty"` // transfer, diversion or member
	// CalleeICID is that of the callee's own call, if an attended transfer continues it in this leg.
	CalleeICID string `json:"callee_icid,omitempty"`
	// AfterRinging says that a mailbox, an attendant or a room has answered after phones had rung.
	AfterRinging bool `json:"after_ringing,omitempty"`
}

// CallRecordQuery asks for call records. Zero values ask for all.
type CallRecordQuery struct {
	Since, Until time.Time // of the end
	User         string    // identity of either party, or its part before "@"
	CallID       string
	After        string // what the page before named as Next
	Limit        int

	Trunk  string // that a leg came from or went to
	Missed bool   // see EndedCall.Missed
	ByCall bool   // the page has Calls in place of Records: each call of which a leg matches
}

// CallRecordPage is a part of the call records, the newest first.
type CallRecordPage struct {
	Records []CallRecord `json:"records"`
	Next    string       `json:"next,omitempty"`   // names the next page; "": there is none
	Silent  int          `json:"silent,omitempty"` // nodes that did not answer, and may have records that no other has

	Calls []EndedCall `json:"calls,omitempty"`
	// Filtered confirms Trunk or Missed, which a node of an earlier release ignores.
	Filtered bool `json:"filtered,omitempty"`
}

// values is the query as it is sent.
func (q CallRecordQuery) values() url.Values {
	v := url.Values{}
	set := func(name, value string) {
		if value != "" {
			v.Set(name, value)
		}
	}
	for name, at := range map[string]time.Time{"since": q.Since, "until": q.Until} {
		if !at.IsZero() {
			set(name, at.Format(time.RFC3339Nano))
		}
	}
	set("user", q.User)
	set("call", q.CallID)
	set("trunk", q.Trunk)
	for name, on := range map[string]bool{"missed": q.Missed, "by_call": q.ByCall} {
		if on {
			set(name, "true")
		}
	}
	set("after", q.After)
	if q.Limit > 0 {
		set("limit", strconv.Itoa(q.Limit))
	}
	return v
}

// ParseCallRecordQuery reads a query as it is sent, but for After, Limit, Missed and ByCall.
func ParseCallRecordQuery(v url.Values) (CallRecordQuery, error) {
	q := CallRecordQuery{User: v.Get("user"), CallID: v.Get("call"), Trunk: v.Get("trunk")}
	for name, at := range map[string]*time.Time{"since": &q.Since, "until": &q.Until} {
		if s := v.Get(name); s != "" {
			var err error
			if *at, err = time.Parse(time.RFC3339, s); err != nil {
				return q, Errorf(Invalid, "%s is %q", name, s).Advise("write a time such as 2026-11-30T12:00:00Z")
			}
		}
	}
	return q, nil
}

// CallRecords returns a page of the calls that have ended.
func (c *Client) CallRecords(ctx context.Context, q CallRecordQuery) (CallRecordPage, error) {
	page, err := get[CallRecordPage](ctx, c, PathCallRecords, q.values())
	if err == nil && (q.Missed || q.Trunk != "") && !page.Filtered {
		return CallRecordPage{}, Errorf(Invalid, "the node cannot filter for missed calls or by trunk").Advise("upgrade it, or ask another node")
	}
	return page, err
}
