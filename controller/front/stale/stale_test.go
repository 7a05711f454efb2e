package stale

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"bellwether/cscf/sipmsg"
)

var (
	start = time.Unix(1_000_000, 0)
	nat   = netip.MustParseAddr("192.0.2.1")
)

func connection(id uint64) Connection {
	return Connection{Group: 1, Flow: sipmsg.Flow{Transport: sipmsg.TLS, Remote: netip.AddrPortFrom(nat, uint16(id)), Conn: id}}
}

func due(t *Table, second, budget int, at Address) (probed []uint64, expired int) {
	flows, gone := t.Due(start.Add(time.Duration(second)*time.Second), budget, func(netip.Addr) Address { return at })
	for _, f := range flows {
		probed = append(probed, f.Conn)
	}
	return probed, len(gone)
}

func TestWaitingRequestsComeFirstAndThenCalls(t *testing.T) {
	var table Table
	for id, p := range []Priority{Idle, InCall, Waiting} {
		table.Add(connection(uint64(id)), p, start)
		table.Add(connection(uint64(id)), Idle, start)
	}
	if got, _ := due(&table, 0, 1, Held); got != nil {
		t.Errorf("probed %v before the address is announced", got)
	}
	for _, want := range [][]uint64{{2, 1}, {0}, nil} {
		if got, _ := due(&table, 0, 1, Announced); !slices.Equal(got, want) {
			t.Errorf("probed %v, want %v", got, want)
		}
	}
}

func TestProbesAreRepeated(t *testing.T) {
	for _, tt := range []struct {
		name    string
		second  int
		event   func(*Table)
		want    []int
		expired int
	}{
		{"the phone stays away", -1, nil, []int{0, 1, 3, 10, 30}, 1},
		{"the phone is back", 2, func(t *Table) { t.Remove(connection(1).Flow) }, []int{0, 1}, 0},
		{"a request comes", 60, func(t *Table) { t.Add(connection(1), Waiting, start) }, []int{0, 1, 3, 10, 30, 60}, 1},
		{"the address leaves", 6, func(t *Table) { due(t, 6, 1, Elsewhere) }, []int{0, 1, 3}, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var table Table
			table.Add(connection(1), Idle, start)
			var got []int
			expired := 0
			for second := range 121 {
				if second == tt.second {
					tt.event(&table)
				}
				probed, n := due(&table, second, 1, Announced)
				if expired += n; probed != nil {
					got = append(got, second)
				}
			}
			if !slices.Equal(got, tt.want) || expired != tt.expired || !table.Empty() {
				t.Errorf("probes at %v s, want %v; %d expired, want %d; empty: %t", got, tt.want, expired, tt.expired, table.Empty())
			}
		})
	}
}

func TestConnectionsAndExemptionsAreBounded(t *testing.T) {
	var table Table
	for id := range uint64(MaxConnections + 10) {
		table.Add(connection(id), Idle, start)
	}
	if table.Expected(nat.Next()) {
		t.Error("a stranger is expected")
	}
	expected := 0
	for table.Expected(nat) {
		expected++
	}
	if table.Len() != MaxConnections || expected != 2*MaxConnections {
		t.Errorf("%d connections are kept, and %d expected", table.Len(), expected)
	}
}
