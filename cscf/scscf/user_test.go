package scscf

import (
	"reflect"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/encoding/packed"
	"bellwether/cscf/hss"
	"bellwether/cscf/hss/digest"
	"bellwether/ha"
)

var storedUsers = []user{
	{
		IMPI: "alice@x", Profile: hss.Profile{IMPI: "alice@x", Since: 9, Identities: []state.Identity{{URI: "sip:alice@x"}, {URI: "tel:+12", Set: 2, Barred: true}}},
		Contacts: []contact{{
			Set: 2, URI: "sip:a@192.0.2.1", Params: `;+sip.instance="<urn:uuid:1>"`, Q: 500, CallID: "c", CSeq: 1 << 31, Path: []string{"<sip:t@x;lr>"},
			Expires: time.UnixMicro(1 << 50), Outbound: true, Since: time.UnixMicro(1 << 49),
		}},
		Uses: digest.Uses{Seen: []digest.Use{{Nonce: "n", Count: 3, Made: 1 << 40}}, Floor: 5},

		Credential: state.Credential{4: 1, 19: 2},
	},
	{IMPI: "bob", Profile: hss.Profile{Identities: []state.Identity{}}, Contacts: []contact{}, Uses: digest.Uses{Seen: []digest.Use{{Nonce: "n"}}}},
}

func TestAStoredUserIsWhole(t *testing.T) {
	for _, u := range storedUsers {
		r := ha.Record{Key: userPrefix + u.IMPI, Value: u.pack().Bytes()}
		if got, err := decodeUser(new(user), r); err != nil || !reflect.DeepEqual(*got, u) {
			t.Errorf("%+v, %v, want %+v", got, err, u)
		}
		r.Key += "x"
		if _, err := decodeUser(new(user), r); err == nil {
			t.Error("it passes under the key of another")
		}
	}
}

func FuzzDecodeUser(f *testing.F) {
	for _, u := range storedUsers {
		f.Add(u.pack().Bytes())
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		u, err := unpack(packed.Of(value))
		if err != nil {
			return
		}
		again, err := unpack(u.pack())
		if err != nil || !reflect.DeepEqual(again, u) {
			t.Errorf("%+v became %+v, %v", u, again, err)
		}
	})
}
