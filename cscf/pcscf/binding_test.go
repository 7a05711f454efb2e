package pcscf

import (
	"net/netip"
	"reflect"
	"testing"
	"time"

	"bellwether/cscf/encoding/packed"
	"bellwether/cscf/sipmsg"
	"bellwether/ha"
)

var stored = []binding{
	{
		ID: 1 << 63, AOR: "sip:alice@x", Contacts: []string{"sip:a@192.0.2.1"}, ServiceRoute: []string{"<sip:t@x;lr>"},
		Flow:       sipmsg.Flow{Node: "n1", Transport: sipmsg.UDP, Local: netip.MustParseAddrPort("192.0.2.9:5060"), Remote: netip.MustParseAddrPort("192.0.2.1:5060")},
		Identities: []identity{{URI: "sip:alice@x", AOR: "sip:alice@x"}, {URI: "tel:+1-2", AOR: "tel:+12"}},
		Expires:    time.UnixMicro(1 << 50), Since: time.UnixMicro(1 << 49),
	},
	{ // barred, gone, and one of several flows
		ID: 7, AOR: "sip:barred@x", Identities: []identity{{URI: "sip:other@x", AOR: "sip:other@x"}}, Gone: true, Phone: 1 << 62,
		Flow:    sipmsg.Flow{Node: "n1", Transport: sipmsg.TCP, Local: netip.MustParseAddrPort("[2001:db8::9]:5060"), Remote: netip.MustParseAddrPort("[2001:db8::1]:4000"), Conn: 9},
		Expires: time.UnixMicro(1 << 50), Since: time.UnixMicro(1 << 49),
	},
}

func TestAStoredBindingIsWhole(t *testing.T) {
	for _, b := range stored {
		r := ha.Record{Key: keyOf(b.ID), Value: b.pack().Bytes()}
		if got, err := decodeBinding(new(binding), r); err != nil || !reflect.DeepEqual(*got, b) {
			t.Errorf("%+v, %v, want %+v", got, err, b)
		}
		if r.Key = keyOf(b.ID + 1); !refused(decodeBinding(new(binding), r)) {
			t.Error("it passes under the key of another")
		}
	}
}

func refused(_ *binding, err error) bool { return err != nil }

func FuzzDecodeBinding(f *testing.F) {
	for _, b := range stored {
		f.Add(b.pack().Bytes())
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		b, err := unpack(packed.Of(value))
		if err != nil {
			return
		}
		again, err := unpack(b.pack())
		if err != nil || !reflect.DeepEqual(again, b) {
			t.Errorf("%+v became %+v, %v", b, again, err)
		}
	})
}
