package ibcf

import (
	"encoding/json"
	"net/netip"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/encoding/cborenc/cbortest"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/sipmsg"
	"bellwether/ha"
)

func TestRecordsOfReleasesLoadWhole(t *testing.T) {
	cbortest.Released[call](t, "call.cbor", cbor.Marshal, "Wideband", "AMR")
	cbortest.Released[trunkstatus.Callback](t, "callback.json", json.Marshal)
	cbortest.Released[lookup](t, "lookup.cbor", cbor.Marshal)
}

func TestAStoredConnectionLoadsWhole(t *testing.T) {
	c := connections{stored: map[sipmsg.Flow]time.Time{}}
	c.load(ha.Record{Value: []byte("\x01\x02n1\x02\x04\xc0\x00\x02\x09\x13\xc4\x04\xc0\x00\x02\x01\x0f\xa0\x07")})
	want := sipmsg.Flow{
		Node: "n1", Transport: sipmsg.TCP, Conn: 7,
		Local: netip.MustParseAddrPort("192.0.2.9:5060"), Remote: netip.MustParseAddrPort("192.0.2.1:4000"),
	}
	if _, ok := c.stored[want]; !ok {
		t.Errorf("got %v, want %v", c.stored, want)
	}
}
