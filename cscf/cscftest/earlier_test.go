package cscftest_test

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/state"
	"bellwether/cscf/cscftest"
	"bellwether/cscf/service/release"
	"bellwether/ha"
)

// afterEarlierVersion has successors load the dialog sets without the fields that version 0.1.0 drops.
func (c *ims) afterEarlierVersion(t *testing.T) {
	for _, g := range groups[state.SCSCF] {
		var sets []ha.Record
		c.Store.Range(g, func(r ha.Record) bool {
			if strings.HasPrefix(r.Key, "dialog/") {
				sets = append(sets, r)
			}
			return true
		})
		for _, r := range sets {
			var record struct {
				V   int                     `cbor:"0,keyasint"`
				Set map[int]cbor.RawMessage `cbor:"1,keyasint"`
			}
			if err := cbor.Unmarshal(r.Value, &record); err != nil {
				t.Fatal(err)
			}
			maps.DeleteFunc(record.Set, func(key int, _ cbor.RawMessage) bool { return key >= 50 })
			value, _ := cbor.Marshal(record)
			c.Store.Put(g, r.Key, value, r.Expires, nil)
		}
	}
	c.failOverAll()
}

func TestACallOfTheEarlierVersionGoesOn(t *testing.T) {
	for _, uri := range []string{outside, "sip:112@ims.test"} {
		runRelayed(t, "in silence, to "+uri, func(t *testing.T, c *ims, alice, provider *cscftest.Phone) {
			k := answers(alice, provider, offers(alice, uri))
			c.afterEarlierVersion(t)
			if c.relayFor(t, 3*time.Minute, false, false); uri != outside {
				c.order(t, release.Order{IMPI: "alice"}, 0, 1)
			}
			alice.Silent()
			k.end(alice, provider)
		})
	}
}
