package scscf

import (
	"errors"
	"fmt"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/encoding/packed"
	"bellwether/cscf/hss"
	"bellwether/cscf/hss/digest"
	"bellwether/ha"
)

// user is what the group knows of one subscription.
type user struct {
	IMPI     string
	Profile  hss.Profile
	Contacts []contact
	// Uses outlives the contacts, or a REGISTER could be replayed after a
	// de-registration.
	Uses digest.Uses
	// Credential is that of the contacts. It is zero for a user of an outside HSS.
	Credential state.Credential
}

// userVersion is the version of stored users.
const userVersion = 2

const userPrefix = "user/"

// pack is how a user is stored, and kept in memory, too.
func (u *user) pack() packed.Piece {
	var w packed.Writer
	w.Number(userVersion)
	w.Number(uint64(len(u.Profile.Identities)))
	for _, id := range u.Profile.Identities {
		w.Text(id.URI)
		w.Number(uint64(id.Set))
		w.Bool(id.Barred)
	}
	w.Like(u.IMPI, usual(u.Profile))
	w.Like(u.Profile.IMPI, u.IMPI)
	w.Number(u.Profile.Since)
	w.Number(uint64(len(u.Contacts)))
	for i := range u.Contacts {
		packContact(&w, &u.Contacts[i])
	}
	w.Number(uint64(len(u.Uses.Seen)))
	for _, s := range u.Uses.Seen {
		w.Text(s.Nonce)
		w.Number(uint64(s.Count))
		w.Number(uint64(s.Made))
	}
	w.Number(uint64(u.Uses.Floor))
	if !u.Credential.IsZero() {
		w.Text(string(u.Credential[:]))
	}
	return w.Piece()
}

// usual is the IMPI that users of such a profile mostly have.
func usual(p hss.Profile) string {
	if len(p.Identities) == 0 {
		return ""
	}
	return strings.TrimPrefix(p.Identities[0].URI, "sip:")
}

func packContact(w *packed.Writer, a *contact) {
	w.Number(uint64(a.Set))
	w.Text(a.URI)
	w.Text(a.Params)
	w.Number(uint64(a.Q))
	w.Text(a.CallID)
	w.Number(uint64(a.CSeq))
	w.Time(a.Expires)
	w.Texts(a.Path)
	w.Bool(a.Outbound)
	w.Time(a.Since)
}

// unpack is the user in a piece, whose memory it shares.
func unpack(p packed.Piece) (*user, error) { return unpackInto(new(user), p) }

// unpackInto is unpack that overwrites u and its lists.
func unpackInto(u *user, p packed.Piece) (*user, error) {
	r := p.Read()
	if v := r.Number(); v != userVersion {
		return nil, fmt.Errorf("decode user: version %d is not known", v)
	}
	u.Profile = hss.Profile{Identities: packed.Resize(u.Profile.Identities, r.Count())}
	for i := range u.Profile.Identities {
		u.Profile.Identities[i] = state.Identity{URI: r.Text(), Set: int(r.Number()), Barred: r.Bool()}
	}
	u.IMPI = r.Like(usual(u.Profile))
	u.Profile.IMPI, u.Profile.Since = r.Like(u.IMPI), r.Number()
	u.Contacts = packed.Resize(u.Contacts, r.Count())
	for i := range u.Contacts {
		u.Contacts[i] = contact{
			Set: int(r.Number()), URI: r.Text(), Params: r.Text(), Q: int(r.Number()), CallID: r.Text(), CSeq: uint32(r.Number()),
			Expires: r.Time(), Path: r.TextsInto(u.Contacts[i].Path), Outbound: r.Bool(), Since: r.Time(),
		}
	}
	u.Uses.Seen = packed.Resize(u.Uses.Seen, r.Count())
	for i := range u.Uses.Seen {
		u.Uses.Seen[i] = digest.Use{Nonce: r.Text(), Count: uint32(r.Number()), Made: int64(r.Number())}
	}
	u.Uses.Floor = int64(r.Number())
	u.Credential = state.Credential{}
	if r.More() {
		copy(u.Credential[:], r.Text())
	}
	if err := r.Err(); err != nil {
		return nil, fmt.Errorf("decode user: %w", err)
	}
	return u, nil
}

// decodeUser reads a record into u.
func decodeUser(u *user, r ha.Record) (*user, error) {
	u, err := unpackInto(u, packed.Of(r.Value))
	impi, prefixed := strings.CutPrefix(r.Key, userPrefix)
	if err == nil && (u.IMPI == "" || !prefixed || impi != u.IMPI || u.Profile.IMPI != u.IMPI && u.Profile.IMPI != "") {
		err = errors.New("decode user: incomplete, or under the key of another")
	}
	return u, err
}
