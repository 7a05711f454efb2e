package pcscf

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/cscf/encoding/packed"
	registrar "bellwether/cscf/service/registration"
	"bellwether/cscf/sipmsg"
	"bellwether/ha"
)

// binding is one phone of one public identity: the contacts that it registered
// and the flow that leads to it. It is never changed, only replaced, so it may
// be read without a lock.
type binding struct {
	ID           uint64
	AOR          string // canonical identity of the REGISTER's To
	Flow         sipmsg.Flow
	Contacts     []string // URIs as registered
	ServiceRoute []string
	Identities   []identity // implicit registration set less the barred ones, default first
	Expires      time.Time
	// Gone: the registration ended and only dialogs may use the flow.
	Gone bool
	// Phone is the same for all flows of one phone (RFC 5626), 0 for a phone that
	// registers no flows.
	Phone uint64
	Since time.Time // of its last REGISTER
	// HiddenNAT: the Via of a REGISTER from that source showed a NAT, and the contacts do not.
	HiddenNAT bool
	// SIM: that REGISTER was authenticated by AKA or by IPsec.
	SIM bool
}

// identity is an entry of P-Associated-URI.
type identity struct {
	URI string // as the S-CSCF wrote it
	AOR string // canonical
}

// asserted finds the identity of that canonical form.
func (b *binding) asserted(aor string) (identity, bool) {
	for _, id := range b.Identities {
		if id.AOR == aor {
			return id, true
		}
	}
	return identity{}, false
}

// names are the identities by which the table finds b: a barred one that was
// registered is none of those that it may use.
func (b *binding) names() []string {
	out := make([]string, 0, len(b.Identities)+1)
	for _, id := range b.Identities {
		out = append(out, id.AOR)
	}
	if !slices.Contains(out, b.AOR) {
		out = append(out, b.AOR)
	}
	return out
}

// live reports whether b is a registration at t.
func (b *binding) live(t time.Time) bool { return !b.Gone && t.Before(b.Expires) }

// is reports whether two are the same state of one binding.
func (b *binding) is(o *binding) bool {
	return o != nil && b.ID == o.ID && b.Gone == o.Gone && b.Flow == o.Flow && b.Since.Equal(o.Since)
}

// has reports whether a contact URI is one of the binding's.
func (b *binding) has(uri string) bool {
	for _, own := range b.Contacts {
		if registrar.SameURI(own, uri) {
			return true
		}
	}
	return false
}

// emergency reports whether b is an emergency registration.
func (b *binding) emergency() bool { return slices.ContainsFunc(b.Contacts, registrar.EmergencyURI) }

// emergencyMark keeps the ids of a phone's emergency registration apart from those of its normal one.
func emergencyMark(contact sipmsg.NameAddr) string {
	if registrar.EmergencyURI(contact.URI) {
		return "\x00sos"
	}
	return ""
}

// bindingID hashes the identity and what tells its phones apart: the instance
// and reg-id where the phone names them (RFC 5626 §4.1), else its contact.
func bindingID(aor string, contact sipmsg.NameAddr) uint64 {
	device, ok := contact.Params.Value("+sip.instance")
	if ok {
		reg, _ := contact.Params.Value("reg-id")
		device += ";" + reg
	} else if u, err := sipmsg.ParseURI(contact.URI); err == nil {
		transport, _ := u.Params.Value("transport")
		device = u.AOR() + ":" + strconv.Itoa(u.Port) + ";" + transport
	} else {
		device = contact.URI
	}
	return idOf(aor, device+emergencyMark(contact))
}

// phoneID hashes what all flows of a phone have in common; 0 if the contact is
// no flow (RFC 5626 §4.2).
func phoneID(aor string, contact sipmsg.NameAddr) uint64 {
	device, ok := contact.Params.Value("+sip.instance")
	if !ok || !contact.Params.Has("reg-id") {
		return 0
	}
	return idOf(aor, device+";"+emergencyMark(contact))
}

func idOf(aor, device string) uint64 {
	sum := sha256.Sum256([]byte(aor + "\x00" + device))
	return max(binary.BigEndian.Uint64(sum[:]), 1) // 0 names no binding
}

// recordVersion is the version of stored bindings.
const recordVersion = 2

// hiddenNATVersion has the layout of recordVersion, and stands for binding.HiddenNAT.
const hiddenNATVersion = 3

// simVersion stands for binding.SIM, and is followed by binding.HiddenNAT and that layout.
const simVersion = 4

const keyPrefix = "binding/"

func keyOf(id uint64) string {
	key := keyBytes(id)
	return string(key[:])
}

func keyBytes(id uint64) (key [len(keyPrefix) + 16]byte) {
	hex.Encode(key[copy(key[:], keyPrefix):], binary.BigEndian.AppendUint64(make([]byte, 0, 8), id))
	return key
}

func idOfKey(key string) (uint64, error) {
	return strconv.ParseUint(strings.TrimPrefix(key, keyPrefix), 16, 64)
}

// pack is how a binding is stored, and kept in memory, too.
func (b *binding) pack() packed.Piece {
	var w packed.Writer
	switch {
	case b.SIM:
		w.Number(simVersion)
		w.Bool(b.HiddenNAT)
	case b.HiddenNAT:
		w.Number(hiddenNATVersion)
	default:
		w.Number(recordVersion)
	}
	w.Fixed(b.ID)
	w.Text(b.AOR)
	w.Flow(b.Flow)
	w.Texts(b.Contacts)
	w.Texts(b.ServiceRoute)
	w.Number(uint64(len(b.Identities)))
	for _, id := range b.Identities {
		w.Like(id.AOR, b.AOR)
		w.Like(id.URI, id.AOR)
	}
	w.Time(b.Expires)
	w.Bool(b.Gone)
	w.Number(b.Phone)
	w.Time(b.Since)
	return w.Piece()
}

// unpack is the binding in a piece, whose memory it shares.
func unpack(p packed.Piece) (*binding, error) { return unpackInto(new(binding), p) }

// unpackInto is unpack that overwrites b and its lists.
func unpackInto(b *binding, p packed.Piece) (*binding, error) {
	r := p.Read()
	v := r.Number()
	b.SIM = v == simVersion
	if b.HiddenNAT = v == hiddenNATVersion || b.SIM && r.Bool(); v < recordVersion || v > simVersion {
		return nil, fmt.Errorf("decode binding: version %d is not known", v)
	}
	b.ID, b.AOR, b.Flow = r.Fixed(), r.Text(), r.Flow()
	b.Contacts, b.ServiceRoute = r.TextsInto(b.Contacts), r.TextsInto(b.ServiceRoute)
	b.Identities = packed.Resize(b.Identities, r.Count())
	for i := range b.Identities {
		aor := r.Like(b.AOR)
		b.Identities[i] = identity{URI: r.Like(aor), AOR: aor}
	}
	b.Expires, b.Gone, b.Phone, b.Since = r.Time(), r.Bool(), r.Number(), r.Time()
	if err := r.Err(); err != nil {
		return nil, fmt.Errorf("decode binding: %w", err)
	}
	return b, nil
}

// decodeBinding reads a record into b.
func decodeBinding(b *binding, r ha.Record) (*binding, error) {
	b, err := unpackInto(b, packed.Of(r.Value))
	if err == nil && (b.AOR == "" || b.ID == 0 || len(b.Identities) == 0 || r.Key != keyOf(b.ID)) {
		err = errors.New("decode binding: incomplete, or under the key of another")
	}
	return b, err
}
