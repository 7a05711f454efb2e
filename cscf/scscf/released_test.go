package scscf_test

import (
	"strings"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/ha"
)

// Release 87528a0 stores a dialog set with the fields up to number 22, and with an
// id of its call record that is a hash.
func TestADialogOfTheFirstReleaseGoesOn(t *testing.T) {
	const lastField, billField, id = 22, 16, "0123456789abcdef01234567"
	run(t, "its INVITE is absorbed, and its BYE writes one record with the stored id", func(t *testing.T, b *bench) {
		f := charging(b)
		sent := answered(b)
		var stored []ha.Record
		b.Store.Range(b.cfg.Group, func(r ha.Record) bool {
			if strings.HasPrefix(r.Key, "dialog/") {
				stored = append(stored, r)
			}
			return true
		})
		if len(stored) != 1 {
			t.Fatalf("%d stored dialog sets, want 1", len(stored))
		}
		var record struct {
			Version int         `cbor:"0,keyasint"`
			Set     map[int]any `cbor:"1,keyasint"`
		}
		if err := cbor.Unmarshal(stored[0].Value, &record); err != nil {
			t.Fatal(err)
		}
		for field := range record.Set {
			if field > lastField {
				delete(record.Set, field)
			}
		}
		record.Set[billField] = id
		value, err := cbor.Marshal(record)
		if err != nil || record.Version != 1 {
			t.Fatalf("version %d, %v, want 1", record.Version, err)
		}
		b.Store.Put(b.cfg.Group, stored[0].Key, value, time.Now().Add(time.Hour), nil)
		b.start()
		b.i.Send(b.e, sent)
		if toCallee, toCaller := b.p.Pending(), b.i.Pending(); toCallee+toCaller != 0 {
			t.Errorf("the retransmitted INVITE caused %d messages to the callee and %d to the caller", toCallee, toCaller)
		}
		expect(t, "the BYE", inside(b, "BYE", sent, caller, callee), 0)
		if r := f.one(t, b); r.ID != id || r.Status != 200 {
			t.Errorf("record %+v, want id %s and status 200", r, id)
		}
	})
}
