package state

import (
	"encoding/hex"
	"math"
	"unicode/utf8"
	"unsafe"

	"bellwether/cscf/encoding/cbordec"
	"bellwether/cscf/encoding/cborenc"
)

// Nearly all of a snapshot is subscribers and assignments. A node that starts decodes them
// twice and encodes them once, so this file does that without reflection. The bytes are
// those of the CBOR library, which also decodes every record that is not recognised here.

// appendTo appends the encoded record.
func (r record) appendTo(b []byte) ([]byte, error) {
	if r.kept != "" {
		return r.kept.appendRecord(b), nil
	}
	encoded, err := encMode.Marshal(r)
	return append(b, encoded...), err
}

func decodeRecord(raw []byte) (record, error) {
	if k, ok := decodeSubscriber(raw); ok {
		return record{kept: k}, nil
	}
	if a := decodeAssignments(raw); a != nil {
		return record{Assignments: a}, nil
	}
	var r record
	err := decMode.Unmarshal(raw, &r)
	return r, err
}

// appendRecord appends the subscriber's record, with its keys in the order of RFC 8949 §4.2.1.
func (k kept) appendRecord(b cborenc.Buffer) cborenc.Buffer {
	s, parts, r := k.split(nil)
	long, short := r.hashes(parts, hasMD5), r.hashes(parts, hasShortMD5)
	aka := r.aka(parts)
	b = b.Pairs(1).String("sub").Pairs(3 + countTrue(aka != nil, long != hashes{}, s.Since != 0, s.Name != "", s.hasFormer(), short != hashes{}))
	if aka != nil {
		b = b.String("a").Pairs(3 + countTrue(aka.Offset != 0)).String("a").Binary(aka.AMF[:])
		if aka.Offset != 0 {
			b = b.String("d").Signed(aka.Offset)
		}
		b = b.String("k").Binary(aka.K).String("o").Binary(aka.OPc)
	}
	b = long.appendField(b, "h").String("i").String(s.IMPI)
	if s.Since != 0 {
		b = b.String("n").Number(s.Since)
	}
	b = b.String("p").Tuple(uint64(len(s.Identities)))
	for _, id := range s.Identities {
		b = b.Pairs(1 + countTrue(id.Barred, id.Set != 0))
		if id.Barred {
			b = b.String("b").Boolean(true)
		}
		if id.Set != 0 {
			b = b.String("s").Number(uint64(id.Set))
		}
		b = b.String("u").String(id.URI)
	}
	b = b.String("r").String(s.Realm)
	if s.Name != "" {
		b = b.String("dn").String(s.Name)
	}
	if s.hasFormer() {
		b = b.String("fh").Number(uint64(s.Former))
	}
	return short.appendField(b, "sh")
}

func (h hashes) appendField(b cborenc.Buffer, key string) cborenc.Buffer {
	if h == (hashes{}) {
		return b
	}
	b = b.String(key).Pairs(countTrue(h[0] != "", h[1] != ""))
	for i, hash := range h {
		if hash != "" {
			b = hex.AppendEncode(b.String(algorithms[i].name).StringHead(2*len(hash)), []byte(hash))
		}
	}
	return b
}

func countTrue(conditions ...bool) (n uint64) {
	for _, c := range conditions {
		if c {
			n++
		}
	}
	return n
}

// view returns b as a string that is valid until b changes.
func view(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// fields reads a map whose keys come in a known order.
type fields struct {
	r    *cbordec.Reader
	left uint64
}

func readFields(r *cbordec.Reader) fields { return fields{r, r.Map()} }

// next consumes key if that is the next key.
func (f *fields) next(key string) bool {
	if f.left == 0 || !f.r.Key(key) {
		return false
	}
	f.left--
	return true
}

// decodeSubscriber reads the record of a valid subscriber. It reports false for any other input.
func decodeSubscriber(raw []byte) (kept, bool) {
	r := cbordec.NewReader(raw)
	if r.Map() != 1 || !r.Key("sub") {
		return "", false
	}
	var s Subscriber
	var long, short byte
	f, secrets, ok := readFields(&r), make([]byte, 0, maxHashBytes), true
	if f.next("a") {
		s.AKA, ok = decodeAKA(&r)
	}
	if ok && f.next("h") {
		secrets, long, ok = decodeHA1(&r, secrets, hasMD5)
	}
	if f.next("i") {
		s.IMPI = view(r.Text())
	}
	if f.next("n") {
		s.Since = r.Uint()
	}
	if ok && f.next("p") {
		s.Identities, ok = decodeIdentities(&r)
	}
	if f.next("r") {
		s.Realm = view(r.Text())
	}
	if f.next("dn") {
		s.Name = view(r.Text())
	}
	if f.next("fh") {
		s.Former = Holder(r.Uint())
	}
	if ok && f.next("sh") {
		secrets, short, ok = decodeHA1(&r, secrets, hasShortMD5)
	}
	if !ok || f.left != 0 || !r.Done() || s.Validate() != nil {
		return "", false
	}
	return keepWith(s, long|short, secrets), true
}

func decodeAKA(r *cbordec.Reader) (*AKA, bool) {
	a, f := new(AKA), readFields(r)
	if !f.next("a") {
		return nil, false
	}
	amf := r.Binary()
	copy(a.AMF[:], amf)
	if f.next("d") {
		a.Offset = r.Int()
	}
	if f.next("k") {
		a.K = r.Binary()
	}
	if f.next("o") {
		a.OPc = r.Binary()
	}
	return a, f.left == 0 && len(amf) == len(a.AMF)
}

// decodeHA1 appends the hashes in binary, and returns their parts; md5 is the bit of the first algorithm.
func decodeHA1(r *cbordec.Reader, b []byte, md5 byte) (_ []byte, parts byte, ok bool) {
	f := readFields(r)
	for i, alg := range algorithms {
		if !f.next(alg.name) {
			continue
		}
		text := r.Text()
		lower := byte('a' - 'A') // digits have this bit, too
		for _, c := range text {
			lower &= c
		}
		var err error
		if b, err = hex.AppendDecode(b, text); err != nil || lower == 0 || len(text) != 2*alg.size {
			return nil, 0, false
		}
		parts |= md5 << i
	}
	return b, parts, f.left == 0
}

func decodeIdentities(r *cbordec.Reader) ([]Identity, bool) {
	n := r.List()
	if n > maxIdentities {
		return nil, false
	}
	ids := make([]Identity, n)
	for i := range ids {
		f := readFields(r)
		ids[i].Barred = f.next("b") && r.Bool()
		if f.next("s") {
			ids[i].Set = int(min(r.Uint(), math.MaxInt32))
		}
		if !f.next("u") || f.left != 0 {
			return nil, false
		}
		ids[i].URI = view(r.Text())
	}
	return ids, true
}

// decodeAssignments reads a record of assignments, whose users are views of raw.
// It returns nil for any other input.
func decodeAssignments(raw []byte) *assignments {
	r := cbordec.NewReader(raw)
	if r.Map() != 1 || !r.Key("asg") || r.Map() != 2 || !r.Key("k") {
		return nil
	}
	a := &assignments{Kind: Kind(r.Text())}
	if !a.Kind.Valid() || !r.Key("u") {
		return nil
	}
	n := r.List()
	if n > perRecord {
		return nil
	}
	a.Users = make([]assignment, n)
	for i := range a.Users {
		r.Array(2)
		user, group := r.Text(), r.Uint()
		if group > math.MaxUint32 || !utf8.Valid(user) {
			return nil
		}
		a.Users[i] = assignment{User: view(user), Group: GroupID(group)}
	}
	if !r.Done() {
		return nil
	}
	return a
}
