package workerproc

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"bellwether/cscf/sipmsg"
)

func TestFlowsAreKeptWhole(t *testing.T) {
	at := netip.MustParseAddrPort
	all := []sipmsg.Flow{
		{Node: "n1", Transport: sipmsg.UDP, Local: at("192.0.2.1:5060"), Remote: at("198.51.100.1:1024")},
		{Node: "n1", Transport: sipmsg.UDP, Local: at("192.0.2.1:5060"), Remote: at("[::ffff:198.51.100.1]:1024")},
		{Node: "n1", Transport: sipmsg.TCP, Local: at("192.0.2.1:5060"), Remote: at("198.51.100.1:1024"), Conn: 1},
		{Node: "n1", Transport: sipmsg.TCP, Local: at("192.0.2.1:5060"), Remote: at("198.51.100.1:1024"), Conn: 2},
		{Node: "n2", Transport: sipmsg.UDP, Local: at("[2001:db8::1]:5060"), Remote: at("[fe80::1%eth0]:1024")},
	}
	var s flows
	until := time.UnixMilli(1_700_000_000_123)
	for i, f := range all {
		if _, ok := s.get(f); ok {
			t.Errorf("%v is there before", f)
		}
		s.set(f, until.Add(time.Duration(i)*time.Second))
	}
	for i, f := range all {
		if got, ok := s.get(f); !ok || !got.Equal(until.Add(time.Duration(i)*time.Second)) {
			t.Errorf("%v until %v, %v", f, got, ok)
		}
	}
	s.remove(all[2])
	got := slices.Collect(s.which(func(f sipmsg.Flow) bool { return f.Node == "n1" }))
	if want := []sipmsg.Flow{all[0], all[1], all[3]}; len(got) != len(want) || slices.ContainsFunc(want, func(f sipmsg.Flow) bool { return !slices.Contains(got, f) }) {
		t.Errorf("at n1: %v, want %v", got, want)
	}
}
