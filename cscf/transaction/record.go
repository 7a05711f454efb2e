package transaction

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/sipmsg"
)

// recordVersion is the version of records that is written; those of version 1
// hold every body.
const recordVersion = 2

// UpdateSuffix ends the key of a record that holds only what has changed since
// the one of the key without it was written.
const UpdateSuffix = "+"

// record is an INVITE in progress: what it was, and what has become of its
// targets. In an update Request and From are those of the record before.
type record struct {
	V         int          `cbor:"0,keyasint"`
	Request   []byte       `cbor:"1,keyasint,omitempty"` // as it came, its Via stamped
	From      keptAt       `cbor:"2,keyasint,omitempty"`
	Targets   int          `cbor:"3,keyasint"`           // so far: the fork index
	Live      []keptBranch `cbor:"4,keyasint,omitempty"` // without a final response
	Waiting   []keptGroup  `cbor:"5,keyasint,omitempty"` // not begun
	Finals    []keptFinal  `cbor:"6,keyasint,omitempty"` // in the order in which they came
	Cancelled bool         `cbor:"7,keyasint,omitempty"` // from upstream
	Reason    string       `cbor:"8,keyasint,omitempty"` // of that CANCEL
	Answered  bool         `cbor:"9,keyasint,omitempty"` // a 2xx went upstream

	Number uint64 `cbor:"10,keyasint,omitempty"` // grows with each: the highest counts
	Forked bool   `cbor:"11,keyasint,omitempty"` // see Request.forked
	Until  int64  `cbor:"12,keyasint,omitempty"` // as given to the Keeper, Unix ms; see Rebase

	Accepted *answeredBranch `cbor:"13,keyasint,omitempty"` // in place of all else
}

// keptBranch is a branch that was sent, or was about to be.
type keptBranch struct {
	Message   []byte `cbor:"1,keyasint"` // as sent
	To        keptAt `cbor:"2,keyasint"`
	Ring      int64  `cbor:"3,keyasint"`           // until when it may ring, Unix ms
	Cancelled bool   `cbor:"4,keyasint,omitempty"` // for whatever reason
	TimedOut  bool   `cbor:"5,keyasint,omitempty"` // by Timer C
	Reason    string `cbor:"6,keyasint,omitempty"` // of its CANCEL
	Index     int    `cbor:"7,keyasint,omitempty"` // fork index
	Short     bool   `cbor:"8,keyasint,omitempty"` // Message lacks the request's body, with which it ends

	Hidden *hidden `cbor:"9,keyasint,omitempty"`
	Tag    []byte  `cbor:"10,keyasint,omitempty"` // see branch.tag
}

// keptGroup is a serial group that waits.
type keptGroup struct {
	Index   int          `cbor:"1,keyasint"` // fork index of its first target
	Targets []keptTarget `cbor:"2,keyasint"`
}

type keptTarget struct {
	Message []byte `cbor:"1,keyasint"` // as the role gave it
	To      keptAt `cbor:"2,keyasint"`
	Short   bool   `cbor:"3,keyasint,omitempty"` // as in keptBranch
}

// keptFinal is how a branch ended.
type keptFinal struct {
	Status  int    `cbor:"1,keyasint"`
	Message []byte `cbor:"2,keyasint,omitempty"` // empty: there was no response
	To      keptAt `cbor:"3,keyasint"`
	Ack     []byte `cbor:"4,keyasint,omitempty"` // of the response, as sent
}

// keptAt is a Peer. Which process serves a group is not kept.
type keptAt struct {
	Group uint32       `cbor:"1,keyasint,omitempty"`
	Flow  *sipmsg.Flow `cbor:"2,keyasint,omitempty"`
}

func keptPeer(p Peer) keptAt {
	if p.Group != 0 {
		return keptAt{Group: p.Group}
	}
	return keptAt{Flow: new(p.Flow)}
}

func (a keptAt) peer() Peer {
	if a.Group != 0 || a.Flow == nil {
		return Peer{Group: a.Group}
	}
	return Peer{Flow: *a.Flow}
}

func decodeRecord(raw []byte) (*record, error) {
	rec := &record{}
	if err := cbor.Unmarshal(raw, rec); err != nil {
		return nil, fmt.Errorf("decode a pending INVITE: %w", err)
	}
	if rec.V < 1 || rec.V > recordVersion {
		return nil, fmt.Errorf("decode a pending INVITE: version %d is not known", rec.V)
	}
	return rec, nil
}

var (
	errNoInvite  = errors.New("it is no INVITE")
	errNoTargets = errors.New("its targets are not what was written")
)

const (
	// maxTargets is more than any INVITE can have.
	maxTargets = 1 << 16
	// maxBodies bounds, in bytes, what the messages of a record are short of.
	maxBodies = 32 << 20
)

// shorten leaves the request's body out of a message that ends with it: it is
// in the record once already.
func shorten(raw, body []byte) (_ []byte, short bool) {
	if len(body) > 0 && bytes.HasSuffix(raw, body) {
		return raw[:len(raw)-len(body)], true
	}
	return raw, false
}

// lengthen puts the request's body back into the messages that lack it.
func (rec *record) lengthen(body []byte) error {
	left := maxBodies
	add := func(raw *[]byte, short *bool) bool {
		if !*short {
			return true
		}
		left -= len(body)
		if left < 0 {
			return false
		}
		*raw, *short = slices.Concat(*raw, body), false
		return true
	}
	for i := range rec.Live {
		if !add(&rec.Live[i].Message, &rec.Live[i].Short) {
			return errNoTargets
		}
	}
	for _, g := range rec.Waiting {
		for i := range g.Targets {
			if !add(&g.Targets[i].Message, &g.Targets[i].Short) {
				return errNoTargets
			}
		}
	}
	return nil
}

// updated is the record with an update, if there is one, and if it is not older.
func (rec *record) updated(update []byte) (*record, error) {
	if update == nil {
		return rec, nil
	}
	u, err := decodeRecord(update)
	if err != nil {
		return nil, err
	}
	if u.Number <= rec.Number {
		return rec, nil
	}
	u.Request, u.From = rec.Request, rec.From
	return u, nil
}
