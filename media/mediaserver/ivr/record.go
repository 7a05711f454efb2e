package ivr

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/ua"
	"bellwether/media/codec/g711"
)

// A call is one record under recordPrefix and an id. Each segment of its recording is under
// that key, a dot, and the offset of its first sample.
const (
	recordPrefix = "call/"
	maxRecorded  = 5 * 60 * g711.Rate // samples; more than a dialogue records
)

// Records is where a server leaves its calls to a successor. That finds the changes up to
// some moment, and none of the later ones. No method blocks.
type Records interface {
	// Load returns the values whose keys begin with prefix.
	Load(prefix string) map[string][]byte
	// Put owns value. safe, unless nil, is called on any goroutine, as by transaction.Keeper.
	Put(key string, value []byte, safe func(error))
	Delete(key string)
}

// record is the stored form of a call.
type record struct {
	Service  Service      `cbor:"1,keyasint"`
	Began    int64        `cbor:"2,keyasint"` // Unix time
	SIP      ua.State     `cbor:"3,keyasint"`
	Media    descriptions `cbor:"4,keyasint"`
	PeerLeft bool         `cbor:"5,keyasint,omitempty"`
	Dialogue string       `cbor:"6,keyasint,omitempty"`
	Position []byte       `cbor:"7,keyasint,omitempty"`
	Frame    uint32       `cbor:"8,keyasint"` // the number of the RTP frame at Began
	Referral *referral    `cbor:"9,keyasint,omitempty"`
	// ReferredIn is the key of the session whose REFER this one follows.
	ReferredIn string `cbor:"10,keyasint,omitempty"`
	// Replaces is the key of the session that ends once this one is connected.
	Replaces string `cbor:"11,keyasint,omitempty"`
}

// Headers need not be UTF-8.
var decoder, _ = cbor.DecOptions{UTF8: cbor.UTF8DecodeInvalid}.DecMode()

// Inherit returns the calls in the records, and deletes what belongs to none.
func (e *Endpoint) Inherit() []*Session {
	if e.Records == nil {
		return nil
	}
	values, sessions := e.Records.Load(recordPrefix), map[string]*Session{}
	for _, key := range slices.Sorted(maps.Keys(values)) { // a call before its segments
		var r record
		if call, offset, isSegment := strings.Cut(key, "."); isSegment {
			if s := sessions[call]; s == nil || !s.inherit(offset, values[key]) {
				e.Records.Delete(key)
			}
		} else if err := decoder.Unmarshal(values[key], &r); err != nil {
			e.Log.Error("load a call of the media server", "key", key, "err", err)
			e.Records.Delete(key)
		} else {
			sessions[key] = e.newSession(key, r)
		}
	}
	for _, s := range sessions {
		s.inheritTransfer(sessions[s.record.ReferredIn])
		s.replaced = sessions[s.record.Replaces]
	}
	return slices.Collect(maps.Values(sessions))
}

// inherit adds a segment. One that is missing leaves silence.
func (s *Session) inherit(offset string, audio []byte) bool {
	at, err := strconv.Atoi(offset)
	if err != nil || at < 0 || at > maxRecorded-len(audio) {
		return false
	}
	if gap := at + len(audio) - len(s.inherited); gap > 0 {
		s.inherited = append(s.inherited, bytes.Repeat([]byte{g711.PCMU.Silence()}, gap)...)
	}
	copy(s.inherited[at:], audio)
	s.segments, s.recorded = append(s.segments, at), len(s.inherited)
	return true
}

// FormerAddr returns where the caller of an inherited call sends its RTP.
func (s *Session) FormerAddr() netip.AddrPort {
	_, _, m, _ := usable(s.first.Media.Local)
	return m.remote
}

// save stores the call, and holds back its messages until then.
func (s *Session) save() {
	if s.endpoint.Records == nil || s.deleted || s.Context().Err() != nil {
		return
	}
	if s.sip != nil {
		s.record.SIP, s.record.Media = s.sip.State(), s.sdp.descriptions
	}
	value, _ := cbor.Marshal(s.record) // no field can fail
	release := s.shard.Hold(s.record.SIP.Dialog.CallID)
	s.endpoint.Records.Put(s.key, value, func(err error) { s.shard.Post(func() { release(err) }) })
}

func (s *Session) delete() {
	if s.deleted = true; s.endpoint.Records != nil {
		s.endpoint.Records.Delete(s.key)
		s.deleteSegments()
	}
}

func (s *Session) segmentKey(offset int) string { return fmt.Sprint(s.key, ".", offset) }

func (s *Session) deleteSegments() {
	for _, offset := range s.segments {
		s.endpoint.Records.Delete(s.segmentKey(offset))
	}
	s.segments, s.recorded = nil, 0
}

// Heard implements Line.
func (s *Session) Heard() []byte {
	ordered, fresh := s.heard()
	if len(fresh) > 0 && s.endpoint.Records != nil {
		s.post(func() {
			s.endpoint.Records.Put(s.segmentKey(s.recorded), fresh, nil)
			s.segments, s.recorded = append(s.segments, s.recorded), s.recorded+len(fresh)
		})
	}
	return ordered
}

// Inherited implements Line.
func (s *Session) Inherited() []byte { return s.inherited }

// Erase implements Line.
func (s *Session) Erase() {
	s.inherited = nil
	s.Listen(false)
	s.post(s.deleteSegments)
}

// Checkpoint implements Line.
func (s *Session) Checkpoint(dialogue string, position any) {
	value, _ := json.Marshal(position) // a position has only plain fields
	s.post(func() {
		s.record.Dialogue, s.record.Position = dialogue, value
		s.save()
	})
}

// Restore implements Line.
func (s *Session) Restore(dialogue string, position any) bool {
	return s.first.Dialogue == dialogue && json.Unmarshal(s.first.Position, position) == nil
}
