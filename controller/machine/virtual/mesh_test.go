package virtual_test

import (
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/machine"
	"bellwether/controller/machine/virtual"
	"bellwether/controller/mesh"
	"bellwether/controller/mesh/meshtest"
)

// meshes are the cluster ports of the nodes n0, n1 and so on, without the rest of a node.
type meshes struct {
	*virtual.Network
	hosts []*virtual.Host
	ports []*mesh.Mesh

	mu     sync.Mutex
	writes map[netip.AddrPort]int // of n0 on the connections that it dialled, by destination
}

func meshAddr(node int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{192, 0, 2, byte(1 + node)}), 7400)
}

func startMeshes(t *testing.T, nodes int) *meshes {
	m := &meshes{Network: virtual.NewNetwork(1), writes: map[netip.AddrPort]int{}}
	m.Tap = func(from, to netip.AddrPort, _ []byte) {
		m.mu.Lock()
		defer m.mu.Unlock()
		if from.Addr() == meshAddr(0).Addr() && to.Port() == 7400 {
			m.writes[to]++
		}
	}
	ca := meshtest.NewCA(t, "c1")
	var members []mesh.Member
	for i := range nodes {
		members = append(members, mesh.Member{Name: fmt.Sprint("n", i), Addr: meshAddr(i).String()})
		m.hosts = append(m.hosts, m.AddHost(meshAddr(i).Addr()))
	}
	t.Cleanup(func() { time.Sleep(5 * time.Minute) }) // the last timeouts
	for i, member := range members {
		cfg := ca.Config(t, member.Name, member.Addr)
		cfg.Members, cfg.Log, cfg.Machine = members, slog.New(slog.DiscardHandler), machine.Machine{Virtual: m.hosts[i].Start("front")}
		port, err := mesh.Listen(cfg)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = port.Close(); m.hosts[i].PowerOff() })
		m.ports = append(m.ports, port)
	}
	time.Sleep(3*time.Second + 10*time.Millisecond) // just after the pings of idle paths
	return m
}

// writesIn counts the writes of n0 to each node during the next time.
func (m *meshes) writesIn(d time.Duration) (counts []int) {
	m.mu.Lock()
	clear(m.writes)
	m.mu.Unlock()
	time.Sleep(d)
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := range m.hosts {
		counts = append(counts, m.writes[meshAddr(i)])
	}
	return counts
}

func TestOnlyPathsInUseArePingedAtTheFullRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := startMeshes(t, 6)
		m.ports[0].InUse("n2")
		time.Sleep(time.Second)
		if got, want := m.writesIn(2*time.Second), []int{0, 2, 40, 2, 2, 2}; !slices.Equal(got, want) {
			t.Errorf("pings in 2 s: %v, want %v", got, want)
		}
		time.Sleep(8 * time.Second)
		if got, want := m.writesIn(2*time.Second), []int{0, 2, 2, 2, 2, 2}; !slices.Equal(got, want) {
			t.Errorf("pings in 2 s after the traffic has ended: %v, want %v", got, want)
		}
		if silent := m.ports[0].Silent(); len(silent) > 0 {
			t.Errorf("%v count as silent", silent)
		}
	})
}

//test:long -run ^in_a_small_cluster$
func TestACutPathIsRelayed(t *testing.T) {
	for _, tt := range []struct {
		name    string
		nodes   int
		inUse   bool
		cutFrom []int // to n1
		within  time.Duration
	}{
		{"in a small cluster", 5, false, []int{0}, 300 * time.Millisecond},
		{"while it is in use", 8, true, []int{0}, 300 * time.Millisecond},
		{"while it is idle", 8, false, []int{0}, 1500 * time.Millisecond},
		{"when only the last candidate reaches the node", 8, true, []int{0, 2, 3, 4, 5, 6}, 8 * time.Second},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := startMeshes(t, tt.nodes)
				if tt.inUse {
					m.ports[0].InUse("n1")
					time.Sleep(time.Second)
				}
				for _, from := range tt.cutFrom {
					m.Cut(m.hosts[from], m.hosts[1])
				}
				time.Sleep(tt.within)
				if ways := m.ports[0].Ways(); len(ways) != 1 || ways["n1"] == "" {
					t.Errorf("relays after %v: %v", tt.within, ways)
				}
				m.Restore()
				time.Sleep(4 * time.Second)
				if ways := m.ports[0].Ways(); len(ways) != 0 {
					t.Errorf("relays after the repair: %v", ways)
				}
			})
		})
	}
}

func TestADeadNodeIsProbedThroughThreeRelays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := startMeshes(t, 9)
		m.hosts[1].PowerOff()
		relays := slices.DeleteFunc(m.writesIn(3 * time.Second)[2:], func(writes int) bool { return writes <= 3 })
		if len(relays) != 3 {
			t.Errorf("%d nodes got more than pings, want 3", len(relays))
		}
		if silent := m.ports[0].Silent(); !slices.Equal(silent, []string{"n1"}) {
			t.Errorf("%v count as silent, want n1", silent)
		}
	})
}
