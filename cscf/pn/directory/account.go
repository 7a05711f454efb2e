package directory

import (
	"crypto/sha256"
	"encoding/base64"
	"slices"
	"strings"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/encoding/cbordec"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/service/registration"
	"bellwether/cscf/sipmsg"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
)

// The names of a user's records in the ring, whose values are CBOR. Each contact is a
// record, so both sides of a partition keep theirs.
const (
	passwordName        = "password"         // a Password
	clusterPasswordName = "cluster-password" // a Password that the cluster has set
	ContactPrefix       = "contact/"         // a storedContact
)

// Password is the hashes (HA1) of a user's password, by algorithm and digest user name.
type Password map[digest.Algorithm]map[string]string

func (p Password) set(a digest.Algorithm, name, ha1 string) {
	if p[a] == nil {
		p[a] = map[string]string{}
	}
	p[a][name] = ha1
}

type storedContact struct {
	URI      string        `cbor:"1,keyasint"`
	Params   string        `cbor:"2,keyasint,omitzero"`
	Q        int           `cbor:"3,keyasint"`
	CallID   string        `cbor:"4,keyasint"`
	CSeq     uint32        `cbor:"5,keyasint"`
	Path     string        `cbor:"6,keyasint"`
	Outbound bool          `cbor:"7,keyasint,omitzero"`
	Lifetime time.Duration `cbor:"8,keyasint"` // as granted

	Credential state.Credential `cbor:"9,keyasint,omitzero"` // with which it was registered
}

func DecodeContact(b []byte) (c storedContact, ok bool) {
	r := cbordec.NewReader(b)
	for range r.Map() {
		switch r.Uint() {
		case 1:
			c.URI = string(r.Text())
		case 2:
			c.Params = string(r.Text())
		case 3:
			c.Q = int(r.Int())
		case 4:
			c.CallID = string(r.Text())
		case 5:
			c.CSeq = uint32(r.Uint())
		case 6:
			c.Path = string(r.Text())
		case 7:
			c.Outbound = r.Bool()
		case 8:
			c.Lifetime = time.Duration(r.Int())
		case 9:
			copy(c.Credential[:], r.Binary())
		default:
			r.Skip()
		}
	}
	return c, r.Done()
}

// Account is what the ring has of a user.
type Account struct {
	AOR       string
	Since     uint64 // of the holder
	name      string
	site      string // as in siteName
	Password  []byte // an encoded Password; nil: the user is no subscriber
	OfCluster bool   // the password is the cluster's
	Contacts  []registration.Contact
	Records   []kv.Record
}

// ReadAccount passes over a record that it does not know.
func ReadAccount(aor string, records []kv.Record) Account {
	a, now := Account{AOR: aor, Records: records}, time.Now()
	for _, r := range records {
		switch name, since := cutHolder(r.Name); {
		case name == clusterPasswordName, name == passwordName && !a.OfCluster:
			a.Password, a.OfCluster = r.Value, name == clusterPasswordName
		case name == holderName:
			a.Since = since
		case name == siteName:
			a.site = string(r.Value)
		case name == displayNameName:
			a.name = string(r.Value)
		}
	}
	for _, r := range records {
		if !strings.HasPrefix(r.Name, ContactPrefix) {
			continue
		}
		// The password may have been replaced on the other side of a partition.
		if c, ok := DecodeContact(r.Value); ok && !c.Credential.RevokedBy(a.Credential()) {
			a.Contacts = append(a.Contacts, registration.Contact{
				URI: c.URI, Params: c.Params, Q: c.Q, CallID: c.CallID, CSeq: c.CSeq, Path: []string{c.Path}, Outbound: c.Outbound,
				Expires: now.Add(r.TTL), Since: now.Add(r.TTL - c.Lifetime),
			})
		}
	}
	if a.Password == nil { // it was removed on the other side of a partition
		a.Contacts = nil
	}
	return a
}

// NameIn returns the name among the records of a user.
func NameIn(aor string, records []kv.Record) string { return ReadAccount(aor, records).name }

// HA1 returns a hash of the password, or "", and whether a challenge may offer its algorithm.
// Without a password, all algorithms are offered.
func (a Account) HA1(algorithm digest.Algorithm, name string) (HA1 string, offered bool) {
	r := cbordec.NewReader(a.Password)
	algorithms := r.Map()
	for range algorithms {
		if string(r.Text()) != string(algorithm) {
			r.Skip()
			continue
		}
		for range r.Map() {
			offered = true
			if key, value := r.Text(), r.Text(); string(key) == name {
				HA1 = string(value)
			}
		}
	}
	if algorithms == 0 || !r.Done() {
		return "", true
	}
	return HA1, offered
}

// isLocked reports whether the account has api.LockedCredentials in place of a password.
func (a Account) isLocked() bool {
	impi := strings.TrimPrefix(a.AOR, "sip:")
	md5, _ := a.HA1(digest.MD5, impi)
	sha, _ := a.HA1(digest.SHA256, impi)
	return api.Credentials{MD5: md5, SHA256: sha}.Locked()
}

func contactName(c registration.Contact) string {
	reg, _ := sipmsg.Params(c.Params).Value("reg-id")
	return recordName(ContactPrefix, c.URI+" "+c.Instance()+" "+reg)
}

// recordName returns a short name for a phone's text.
func recordName(prefix, text string) string {
	sum := sha256.Sum256([]byte(text))
	return prefix + base64.RawStdEncoding.EncodeToString(sum[:9])
}

// Changes returns the records that make next of the account's contacts: the removed ones,
// and those that the REGISTER with a Call-ID and CSeq has set.
func (a Account) Changes(next []registration.Contact, callID string, cseq uint32, now time.Time) (records []chord.Record) {
	var kept []string
	for _, c := range next {
		if kept = append(kept, contactName(c)); c.CallID == callID && c.CSeq == cseq {
			value, _ := cbor.Marshal(storedContact{c.URI, c.Params, c.Q, c.CallID, c.CSeq, c.Path[0], c.Outbound, c.Expires.Sub(c.Since), a.Credential()})
			records = append(records, chord.Record{Name: contactName(c), Value: value, TTL: max(c.Expires.Sub(now), 1)})
		}
	}
	for _, c := range a.Contacts {
		if !slices.Contains(kept, contactName(c)) {
			records = append(records, chord.Record{Name: contactName(c)})
		}
	}
	return records
}

// The names of a user's records.
const (
	NotifierPrefix     = "notifier/"     // and the key of a record of package notifier
	SubscriptionPrefix = "subscription/" // a subscription
)

func IsNotifierRecord(r kv.Record) bool {
	return strings.HasPrefix(r.Name, NotifierPrefix) || strings.HasPrefix(r.Name, SubscriptionPrefix)
}
