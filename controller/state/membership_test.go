package state

import (
	"bytes"
	"net/netip"
	"reflect"
	"strings"
	"testing"
)

func TestOnlyAnActiveMemberRegisters(t *testing.T) {
	put := func(revision uint64, second ...MemberStatus) Command {
		m := Membership{Revision: revision, Voters: 1, Members: []Member{{Name: "n1", Addr: "192.0.2.1:7400"}}, Revoked: map[string]int64{"n0": 7}}
		for _, status := range second {
			m.Members = append(m.Members, Member{Name: "n2", Addr: "192.0.2.2:7400", Worker: true, Status: status})
		}
		return Command{PutMembership: &m}
	}
	register := Command{PutNode: &Node{Name: "n2", Service: netip.MustParseAddr("192.0.2.12")}}
	s := New()
	for i, step := range []struct {
		cmd     Command
		refusal string
	}{
		{put(1, MemberJoining), ""},
		{put(1), "changed at the same time"},
		{register, "not an active member"},
		{put(2, MemberActive), ""},
		{register, ""},
		{put(3, MemberLeaving), ""},
		{Command{PutWorker: &Worker{ID: "p2", Kind: PCSCF, Node: "n2"}}, "n2 is leaving"},
		{put(4), "still in service"},
		{Command{RemoveNode: &RemoveNode{Name: "n2"}}, ""},
		{put(4, MemberActive), "can no longer be cancelled"},
		{put(4), ""},
		{register, "not an active member"},
	} {
		next, results := s.Apply(uint64(i+1), []Command{step.cmd})
		if err := results[0].Check(); (err == nil) != (step.refusal == "") || err != nil && !strings.Contains(err.Error(), step.refusal) {
			t.Fatalf("step %d: got %v, want %q", i, err, step.refusal)
		}
		var snapshot bytes.Buffer
		err := EncodeSnapshot(&snapshot, next)
		if err == nil {
			s, err = DecodeSnapshot(&snapshot)
		}
		if err != nil || !reflect.DeepEqual(s.Membership(), next.Membership()) {
			t.Fatalf("step %d: the snapshot loses the membership: %v", i, err)
		}
	}
}
