package rpc

import (
	"errors"
	"net/netip"
	"reflect"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/link"
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// messages are one of each kind, with every field set.
var messages = []any{
	HelloMsg{Node: "n1", Version: "v1", PID: 7, Front: true, Instance: 9},
	RenewMsg{Node: "n1", Instance: 9, Index: 4, Heard: map[string]int64{"n2": 50}},
	RenewReply{Granted: true, ValidMS: 800, Index: 5},
	PairMsg{To: "n2", From: "n1", Data: []byte("x"), Via: []string{"n3"}, Promise: &PromiseMsg{Asked: 5, Groups: map[uint32]uint64{1: 2}, Given: true, Instance: 9}},
	LeaseMsg{ForMS: 700, Extended: true},
	PassOnMsg{SIP: link.SIP{To: 1, From: 2, Epoch: 3, Entry: 'p', Flow: sipmsg.Flow{
		Node: "n1", Local: netip.MustParseAddrPort("127.0.0.1:5060"), Remote: netip.MustParseAddrPort("127.0.0.2:5060"),
	}, Raw: []byte("x")}},
	YieldMsg{Group: 1, Epoch: 2},
	YieldReply{Held: Held{Users: 3, Calls: 4}, Process: 5},
	GroupsMsg{Groups: []uint32{1, 2}, Found: map[uint32]Held{1: {Users: 3}}},
	FollowMsg{Feed: 3},
	UpdateMsg{Feed: 3, Update: state.Update{Index: 9, Snapshot: true, More: true, Prev: 8, Data: []byte("x")}},
	BindMsg{Flow: sipmsg.Flow{
		Node: "n1", Transport: sipmsg.UDP, Conn: 5,
		Local: netip.MustParseAddrPort("127.0.0.1:5060"), Remote: netip.MustParseAddrPort("[2001:db8::1]:5070"),
	}, Group: 4, Until: 1700000000000},
	LoadMsg{
		Groups: []GroupLoad{{Group: 1, Load: 2.5, Users: 3, Calls: 4, InFlight: 5, Messages: 6, Started: 7, Registered: 8, Failed: 9}}, CPU: 0.5,
		Dropped: map[string]uint64{"shed": 1}, Executors: 2, Queued: 3, Delay: time.Second, Refused: map[string]string{"p1": "why"},
		Pairs:  []PairLoad{{Group: 1, Standby: true, Peer: "n2", State: "synced", Seq: 4, Acked: 3, Heard: time.Second, Since: time.Unix(4, 0).UTC()}},
		Leased: true, CDRError: "full", CDRLost: 5, Occupancy: 0.5, CallerRuns: 6, Shed: map[string]uint64{"invite": 7},
		Uptime: time.Minute, Setups: Histogram{Counts: [22]uint64{1: 8, 21: 9}, Sum: time.Hour}, Responses: [5]uint64{3: 1},
	},
	LoadsMsg{Loads: map[uint32]float64{1: 0.5}, Leader: true},
	ReserveMsg{Kind: "s-cscf", User: "u"},
	ContactsMsg{Group: 1, Key: "u"},
	ReserveReply{Group: 1, Err: &state.Error{Code: state.NoWorker, Text: "none"}},
	UserMsg{AOR: "sip:u@x", IMPI: "u@x"},
	UserReply{Bindings: []Binding{{
		Worker: "p1", Kind: "p-cscf", Contact: "sip:c", Path: []string{"a"}, ServiceRoute: []string{"b"}, Flow: "udp", Expires: time.Unix(1, 5000).UTC(), Q: 0.5,
	}}, Refused: Refusal{At: time.Unix(2, 0).UTC(), Why: "why"}},
	CallsReply{Calls: []Call{{CallID: "c", From: "a", To: "b", State: "ringing", Worker: "s1", Started: time.Unix(2, 0).UTC(), Role: "orig", PCSCF: 6}}, Orig: 3, Term: 2, More: true},
	CallsMsg{Match: "a", State: "ringing", Groups: []uint32{1}, Down: true, After: CallAt{Began: 5, CallID: "c", Text: "t"}, Limit: 6, CallIDs: []string{"d"}, By: ByWorker, Names: map[uint32]string{1: "p1"}},
	AwaitMsg{Index: 5},
	AlarmsMsg{Alarms: []KnownAlarm{{Code: "a:b", Node: "n1", Text: "x", Since: time.Unix(3, 0).UTC(), Last: time.Unix(4, 0).UTC()}, {Code: "c"}}},
	ChildExitMsg{Child: "front", Reason: "signal", Restarts: 2, At: time.Unix(3, 0).UTC(), PID: 8},
}

func TestWhatIsSentIsWhatCame(t *testing.T) {
	for _, m := range messages {
		got := reflect.New(reflect.TypeOf(m))
		if err := Decode(Encode(m), got.Interface()); err != nil {
			t.Errorf("%T: %v", m, err)
		} else if got := got.Elem().Interface(); !reflect.DeepEqual(got, m) {
			t.Errorf("%T: sent %+v, got %+v", m, m, got)
		}
	}
}

func TestPayloadsOfOtherVersions(t *testing.T) {
	newer, err := cbor.Marshal(map[any]any{1: "n1", 2: "v2", 99: []int{1}, "name": true})
	if err != nil {
		t.Fatal(err)
	}
	var m HelloMsg
	if err := Decode(newer, &m); err != nil || m.Node != "n1" || m.Version != "v2" {
		t.Errorf("from a newer version: %+v, %v", m, err)
	}
	older, err := cbor.Marshal(map[any]any{1: "n1"})
	if err != nil {
		t.Fatal(err)
	}
	m = HelloMsg{}
	if err := Decode(older, &m); err != nil || m != (HelloMsg{Node: "n1"}) {
		t.Errorf("from an older version: %+v, %v", m, err)
	}
}

func TestNonsense(t *testing.T) {
	for _, b := range [][]byte{nil, {0xff}, []byte("text"), Encode([]int{1}), append(Encode(HelloMsg{}), 0)} {
		if err := Decode(b, new(HelloMsg)); !errors.Is(err, ErrPayload) {
			t.Errorf("%x: %v", b, err)
		}
	}
}

func FuzzDecode(f *testing.F) {
	for i, m := range messages {
		f.Add(byte(i), Encode(m))
	}
	f.Fuzz(func(t *testing.T, kind byte, b []byte) {
		typ := reflect.TypeOf(messages[int(kind)%len(messages)])
		m := reflect.New(typ)
		if Decode(b, m.Interface()) != nil {
			return
		}
		// What was understood can be said again.
		again := reflect.New(typ)
		if err := Decode(Encode(m.Elem().Interface()), again.Interface()); err != nil {
			t.Errorf("%s: %v", typ, err)
		}
	})
}
