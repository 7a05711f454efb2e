package charging

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/ua"
	"bellwether/ha"
)

// ReferralPrefix begins the key of each record of Referrals.
const ReferralPrefix = "referral/"

const (
	// referralLife is how long a phone may take to follow a REFER, also across a failover.
	referralLife = 32 * time.Second
	maxReferrals = 4096
)

// Referrals are the legs of the REFERs that an edge has just sent to its phones, which see no ICID.
// The zero value is ready, and safe for concurrent use.
type Referrals struct {
	until atomic.Int64 // the last expiry, in Unix nanoseconds: other calls take no lock

	mu    sync.Mutex
	byKey map[string]referral
}

// referral is stored as CBOR.
type referral struct {
	Leg      private.Leg `cbor:"1,keyasint"`
	Attended bool        `cbor:"3,keyasint,omitempty"` // the REFER has a Replaces
	CallID   []byte      `cbor:"2,keyasint,omitempty"` // of the INVITE that has followed it
	expires  time.Time
}

func (r referral) record(key string) ha.Record {
	value, _ := cbor.Marshal(r) // strings always encode
	return ha.Record{Key: key, Value: value, Expires: r.expires}
}

// referralKey has only the user part of the target, since phones change the rest.
func referralKey(phone, target string) string {
	sum := sha256.Sum256([]byte(phone + " " + cdr.NumberIn(target)))
	return ReferralPrefix + hex.EncodeToString(sum[:12])
}

// Note takes a request before it is cleaned for a phone. For a transfer it returns the record that a
// successor has to Load.
func (rs *Referrals) Note(phone string, m *sipmsg.Message, now time.Time) (r ha.Record, ok bool) {
	if m.Method() != "REFER" {
		return r, false
	}
	asked, refusal := ua.ParseRefer(m)
	if asked.Leg.ICID == "" || refusal != 0 {
		return r, false
	}
	r = referral{Leg: asked.Leg, Attended: asked.Replaces != "", expires: now.Add(referralLife)}.record(referralKey(phone, asked.Target))
	return r, rs.Load(r, now)
}

// Load takes a record of Note, and reports whether it is kept.
func (rs *Referrals) Load(r ha.Record, now time.Time) bool {
	entry := referral{expires: r.Expires}
	if cbor.Unmarshal(r.Value, &entry) != nil {
		return false
	}
	rs.mu.Lock()
	defer rs.mu.Unlock()
	maps.DeleteFunc(rs.byKey, func(_ string, old referral) bool { return now.After(old.expires) })
	if len(rs.byKey) >= maxReferrals {
		return false
	}
	if rs.byKey == nil {
		rs.byKey = map[string]referral{}
	}
	rs.byKey[r.Key] = entry
	rs.until.Store(max(rs.until.Load(), r.Expires.UnixNano()))
	return true
}

// Expected reports whether any phone may still follow a REFER.
func (rs *Referrals) Expected(now time.Time) bool { return now.UnixNano() <= rs.until.Load() }

// Leg returns the leg of a phone's initial INVITE: that of the REFER which it follows, or else the
// first one of a new call. Without Referred-By and Replaces, only the first call to the target follows it.
func (rs *Referrals) Leg(phone string, m *sipmsg.Message, now time.Time) private.Leg {
	if rs.Expected(now) {
		_, referred := m.Value(sipmsg.ReferredBy)
		_, replaces := ua.ReplacesOf(m)
		key := referralKey(phone, m.RequestURI())
		rs.mu.Lock()
		defer rs.mu.Unlock()
		if r := rs.byKey[key]; !now.After(r.expires) && (referred || replaces && r.Attended || r.CallID == nil || string(r.CallID) == m.CallID()) {
			r.CallID = []byte(m.CallID())
			rs.byKey[key] = r
			return r.Leg
		}
	}
	return private.Leg{ICID: cdr.NewICID()}
}

// Follow takes an INVITE for which Leg has found a REFER, and returns the record that replaces that of Note.
// It removes a Replaces that the REFER has not asked for: Linphone repeats the one that has begun the old call.
func (rs *Referrals) Follow(phone string, m *sipmsg.Message) (_ ha.Record, ok bool) {
	key := referralKey(phone, m.RequestURI())
	rs.mu.Lock()
	defer rs.mu.Unlock()
	r, ok := rs.byKey[key]
	if ok && !r.Attended {
		m.RemoveNamed("Replaces")
	}
	return r.record(key), ok
}
