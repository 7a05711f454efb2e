package voicemail

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/kv"
)

// Who gets a mailbox's messages beside its user. These are records of their own.
const (
	// MembersName is that of the record with the members.
	MembersName   = Prefix + "members"
	marksName     = Prefix + "member-marks"
	addressesName = Prefix + "addresses"
	emailOnlyName = Prefix + "email-only"

	maxAddresses    = 10
	maxAddressBytes = 600 // each delivery may list them, within kv.MaxKeySize
)

// MembersOf returns the canonical URIs of those who share the mailbox among some records.
func MembersOf(records []kv.Record) []string { return valueOf[[]string](records, MembersName) }

// MemberMarks returns the marks of those members.
func MemberMarks(records []kv.Record) state.Names { return valueOf[state.Names](records, marksName) }

// MarksRecord returns the record that MemberMarks reads.
func MarksRecord(marks state.Names) kv.Record { return record(marksName, marks, 0) }

// CurrentMembers is MembersOf without those whose number has a new holder.
func CurrentMembers(records []kv.Record, holder func(identity string) state.Holder) []string {
	marks := MemberMarks(records)
	return slices.DeleteFunc(MembersOf(records), func(member string) bool { return marks.Marked(member) && marks.Lapsed(member, holder(member)) })
}

// CurrentMembers is that function for the mailbox.
func (b *Mailbox) CurrentMembers(holder func(identity string) state.Holder) []string {
	return CurrentMembers(b.records, holder)
}

// valueOf is zero for a missing record.
func valueOf[T any](records []kv.Record, name string) (value T) {
	if r, found := kv.Find(records, name); found {
		_ = json.Unmarshal(r.Value, &value) // a damaged one is ignored
	}
	return value
}

func (c Change) checkRecipients() error {
	switch {
	case len(c.Members) > state.MaxGroupMembers:
		return fmt.Errorf("the mailbox has %d members; give %d at most", len(c.Members), state.MaxGroupMembers)
	case len(c.Email) > maxAddresses || len(strings.Join(c.Email, "")) > maxAddressBytes:
		return fmt.Errorf("a mailbox has at most %d e-mail addresses, of %d bytes together; use a mailing list", maxAddresses, maxAddressBytes)
	}
	for _, address := range c.Email {
		if err := email.CheckAddress(address); err != nil {
			return err
		}
	}
	return nil
}

func (c Change) recipientRecords() []kv.Record {
	records := append(listRecord(MembersName, c.Members), listRecord(addressesName, c.Email)...)
	if c.Members != nil {
		records = append(records, listRecord(marksName, append([]string{}, c.MemberMarks...))...)
	}
	if c.EmailOnly != nil {
		records = append(records, record(emailOnlyName, *c.EmailOnly, 0))
	}
	return records
}

func listRecord(name string, list []string) []kv.Record {
	switch {
	case list == nil:
		return nil
	case len(list) == 0:
		return deletions(name)
	}
	return []kv.Record{record(name, slices.Compact(slices.Sorted(slices.Values(list))), 0)}
}

func (s *Service) holder(identity string) state.Holder {
	if s.Holder == nil {
		return 0
	}
	return s.Holder(identity)
}
