package directory

import (
	"cmp"
	"maps"
	"slices"

	"bellwether/controller/state"
	"bellwether/cscf/pn/peers"
	"bellwether/media/mediaserver/kv"
)

// formerValuesName is the record of a user that has the state.FormerValues.
const formerValuesName = "former-values"

func formerValuesIn(records []kv.Record) state.FormerValues {
	r, _ := kv.Find(records, formerValuesName)
	return state.FormerValues(r.Value)
}

// formerValuesRecord returns the record for an account whose password is replaced by an encoded one.
func formerValuesRecord(old Account, next []byte) kv.Record {
	former := formerValuesIn(old.Records).After(hashesIn(old.Password), hashesIn(next))
	return textRecord(formerValuesName, string(former))
}

// withFormerName returns the changes of a user whom this PN owns, and the fingerprint of a name that they replace.
func (dir *Directory) withFormerName(key string, changes []kv.Record) []kv.Record {
	name := slices.IndexFunc(changes, func(r kv.Record) bool { return isNamed(r.Name, displayNameName) })
	if name < 0 || endsHolder(changes) {
		return changes
	}
	records, _ := dir.Owned(key) // the write fails alike
	old := ReadAccount(key, records)
	if old.name == "" || old.OfCluster {
		return changes
	}
	former := cmp.Or(formerValuesIn(changes), formerValuesIn(records))
	former = former.After([]string{old.name}, []string{string(changes[name].Value)})
	others := slices.DeleteFunc(slices.Clone(changes), func(r kv.Record) bool { return r.Name == formerValuesName })
	return append(others, textRecord(formerValuesName, string(former)))
}

func hashesIn(encoded []byte) (hashes []string) {
	var password Password
	_ = peers.Decoding.Unmarshal(encoded, &password) // a damaged one has no hashes
	for _, byName := range password {
		hashes = slices.AppendSeq(hashes, maps.Values(byName))
	}
	return hashes
}
