package directory

import (
	"maps"
	"slices"

	"bellwether/controller/state"
	"bellwether/cscf/pn/peers"
	"bellwether/media/mediaserver/kv"
)

// formerPasswordsName is the record of a user that has the state.FormerPasswords.
const formerPasswordsName = "former-passwords"

func formerPasswordsIn(records []kv.Record) state.FormerPasswords {
	r, _ := kv.Find(records, formerPasswordsName)
	return state.FormerPasswords(r.Value)
}

// formerPasswordsRecord returns the record for an account whose password is replaced by an encoded one.
func formerPasswordsRecord(old Account, next []byte) kv.Record {
	former := formerPasswordsIn(old.Records).After(hashesIn(old.Password), hashesIn(next))
	return textRecord(formerPasswordsName, string(former))
}

func hashesIn(encoded []byte) (hashes []string) {
	var password Password
	_ = peers.Decoding.Unmarshal(encoded, &password) // a damaged one has no hashes
	for _, byName := range password {
		hashes = slices.AppendSeq(hashes, maps.Values(byName))
	}
	return hashes
}
