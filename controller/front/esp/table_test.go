package esp

import (
	"errors"
	"maps"
	"math"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/front/esp/packet"
	"bellwether/cscf/ipsec"
)

var (
	created = time.UnixMilli(1e12)
	upward  = ports{ipsec.ServerPort, 7000}
	down    = ports{ipsec.FirstClientPort, 7001}
)

func testSet(n int) ipsec.Set {
	return ipsec.Set{
		Local: netip.MustParseAddr("192.0.2.1"), Remote: netip.AddrFrom4([4]byte{10, 0, byte(n >> 8), byte(n)}),
		PCSCF: ipsec.Endpoint{SPIC: uint32(256 + 2*n), SPIS: uint32(257 + 2*n), PortC: down.local, PortS: upward.local},
		UE:    ipsec.Endpoint{SPIC: 1111, SPIS: 2222, PortC: upward.remote, PortS: down.remote},
		Alg:   ipsec.SHA1, Ealg: ipsec.AES, CK: [16]byte{byte(n)}, IK: [16]byte{byte(n), 1}, Created: created.UnixMilli(),
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func tableWith(s ipsec.Set, last ipsec.Sequence, age time.Duration) *table {
	sas := newTable()
	sas.put(s, last, created.Add(age))
	return sas
}

func sealedBy(t *testing.T, s ipsec.Set, number uint32, protocol byte, segment []byte) packet.IP {
	k, err := packet.NewKeys(s)
	must(t, err)
	return packet.IP{From: s.Remote, To: s.Local, Payload: k.Seal(nil, packet.Header{SPI: s.PCSCF.SPIS, Sequence: number}, protocol, segment)}
}

func datagram(s ipsec.Set) []byte {
	return packet.AppendUDP(nil, netip.AddrPortFrom(s.Remote, s.UE.PortC), netip.AddrPortFrom(s.Local, s.PCSCF.PortS), []byte("hello"))
}

func hello(t *testing.T, s ipsec.Set, number uint32) packet.IP {
	return sealedBy(t, s, number, packet.UDP, datagram(s))
}

func next(t *testing.T, sas *table, s ipsec.Set, p ports) packet.Header {
	b, err := sas.seal(nil, sas.sets[s.ID()], p, packet.UDP, nil)
	must(t, err)
	h, _ := packet.ParseHeader(b)
	return h
}

func TestABadPacketIsCountedAndReportedWithItsCause(t *testing.T) {
	s := testSet(1)
	with := func(change func(*ipsec.Set)) packet.IP {
		other := s
		change(&other)
		return hello(t, other, 11)
	}
	for _, tt := range []struct {
		name     string
		packet   packet.IP
		cause    ipsec.Drop
		reported bool
		received uint32
	}{
		{"it has no header", packet.IP{Payload: []byte{1}}, ipsec.Malformed, false, 0},
		{"its SPI is unknown", hello(t, testSet(2), 11), ipsec.UnknownSPI, false, 0},
		{"it has another key", with(func(s *ipsec.Set) { s.IK[9]++ }), ipsec.WrongICV, true, 10},
		{"another phone sends it", with(func(s *ipsec.Set) { s.Remote = s.Remote.Next() }), ipsec.WrongSource, true, 10},
		{"it goes to another service address", with(func(s *ipsec.Set) { s.Local = s.Local.Next() }), ipsec.WrongSource, true, 10},
		{"the last front has seen it", hello(t, s, 10), ipsec.Replayed, true, 10},
		{"it comes from another port", with(func(s *ipsec.Set) { s.UE.PortC = 7002 }), ipsec.WrongPorts, true, 11},
		{"it goes to SSH", with(func(s *ipsec.Set) { s.PCSCF.PortS = 22 }), ipsec.WrongPorts, true, 11},
		{"it is ICMP", sealedBy(t, s, 11, 1, datagram(s)), ipsec.WrongPorts, true, 11},
		{"its TCP header is cut", sealedBy(t, s, 11, packet.TCP, datagram(s)), ipsec.WrongPorts, true, 11},
		{"its datagram is cut", sealedBy(t, s, 11, packet.UDP, datagram(s)[:9]), ipsec.Malformed, true, 11},
	} {
		t.Run(tt.name, func(t *testing.T) {
			sas := tableWith(s, ipsec.Sequence{ReceivedC: 50, ReceivedS: 10}, 0)
			if _, ok := sas.open(tt.packet); ok || !maps.Equal(sas.stats.Dropped, map[ipsec.Drop]uint64{tt.cause: 1}) {
				t.Errorf("passed: %v; counted: %v", ok, sas.stats)
			}
			var want []ipsec.Report
			if tt.reported {
				want = []ipsec.Report{{ID: s.ID(), Dropped: tt.cause, Sequence: ipsec.Sequence{Sent: margin, ReceivedC: 50, ReceivedS: tt.received}}}
			}
			if got := sas.reports(); !slices.Equal(got, want) {
				t.Errorf("reported %v, want %v", got, want)
			}
			if o, _ := sas.open(hello(t, s, 12)); string(o.data) != "hello" || sas.reports()[0].Dropped != "" || sas.reports() != nil {
				t.Error("a good packet must pass, clear the cause, and be reported once")
			}
		})
	}
}

func TestEachSAOfANewSetCountsFromOne(t *testing.T) {
	s := testSet(1)
	sas := tableWith(s, ipsec.Sequence{}, 0)
	for n := uint32(1); n < 4; n++ {
		sas.open(hello(t, s, n))
		sas.put(s, sas.reports()[0].Sequence, created.Add(time.Hour)) // its own report changes nothing
		for p, spi := range map[ports]uint32{upward: s.UE.SPIC, down: s.UE.SPIS} {
			if h := next(t, sas, s, p); h != (packet.Header{SPI: spi, Sequence: n}) {
				t.Errorf("packet %d between %v has %+v", n, p, h)
			}
		}
	}
}

func TestAHandsetAcceptsEveryPacketAcrossTakeovers(t *testing.T) {
	type term struct {
		front                int
		age                  time.Duration // by that front's clock
		reported, unreported int           // packets
	}
	const second, hour = time.Second, time.Hour
	for name, terms := range map[string][]term{
		"the first front dies before it reports": {{1, second, 0, 5}, {2, 2 * second, 0, 5}},
		"two fronts in a row do not report":      {{1, hour, 5, 5}, {2, hour + second, 0, 500}, {3, hour + 2*second, 0, 5}},
		"the handset is idle for a term":         {{1, hour, 5, 0}, {2, 2 * hour, 0, 0}, {3, 3 * hour, 0, 5}, {4, 3*hour + second, 0, 5}},
		"the address comes back":                 {{1, hour, 5, 5}, {2, 2 * hour, 0, 5}, {1, 2*hour + second, 0, 5}},
		"the next clocks are behind":             {{1, hour, 5, 900}, {2, second, 5, 900}, {3, -hour, 5, 5}, {2, second, 0, 5}},
		"a clock is years ahead":                 {{1, hour, 5, 5}, {2, 50_000 * hour, 5, 5}},
		"a burst has outrun the age":             {{1, second, 3000, 5}, {2, 2 * second, 5, 5}},
	} {
		t.Run(name, func(t *testing.T) {
			for _, putFirst := range []bool{true, false} {
				var handset packet.Window
				var last ipsec.Sequence
				s, fronts := testSet(1), map[int]*table{}
				for k, term := range append([]term{{0, 0, 0, 2}}, terms...) {
					if fronts[term.front] == nil {
						fronts[term.front] = newTable()
					}
					sas, now := fronts[term.front], created.Add(term.age)
					if putFirst && k > 0 {
						sas.put(s, last, created)
					}
					sas.resumeAt(s.Local, now)
					sas.put(s, last, now)
					for n := range term.reported + term.unreported {
						if h := next(t, sas, s, down); !handset.Accept(h.Sequence) {
							t.Fatalf("term %d sends %d after %d", k, h.Sequence, handset.Highest())
						}
						if n+1 == term.reported {
							last = sas.reports()[0].Sequence
						}
					}
				}
			}
		})
	}
}

func TestNumbersDoNotWrapAround(t *testing.T) {
	s := testSet(1)
	sas := tableWith(s, ipsec.Sequence{Sent: math.MaxUint32 - margin - 1}, 0)
	next(t, sas, s, down)
	sas.resumeAt(s.Local, created)
	if _, err := sas.seal(nil, sas.sets[s.ID()], down, packet.UDP, nil); !errors.Is(err, errExhausted) {
		t.Error(err)
	}
}

func TestASetWorksAfterItsKeysWereEvicted(t *testing.T) {
	sas := newTable()
	for number := range uint32(2) {
		for n := range expandedSets + 1 {
			sas.put(testSet(n), ipsec.Sequence{}, created)
			if _, ok := sas.open(hello(t, testSet(n), number+1)); !ok {
				t.Fatal(sas.stats)
			}
		}
	}
}

func TestABadSetIsRefused(t *testing.T) {
	for name, change := range map[string]func(*ipsec.Set){
		"no address":    func(s *ipsec.Set) { s.Local = netip.Addr{} },
		"two families":  func(s *ipsec.Set) { s.Local = netip.IPv6Loopback() },
		"no integrity":  func(s *ipsec.Set) { s.Alg = "" },
		"other cipher":  func(s *ipsec.Set) { s.Ealg = "aes-gcm" },
		"unrelated SPI": func(s *ipsec.Set) { s.PCSCF.SPIS++ },
	} {
		g, s := &Gateway{table: newTable()}, testSet(1)
		if change(&s); g.Put(s, ipsec.Sequence{}) == nil || g.Len() != 0 {
			t.Errorf("%s: installed", name)
		}
	}
}

func TestThePortsOfADeletedSetAreFreeAfterTheQuarantine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, s := &Gateway{table: newTable(), lanes: map[tuple]*lane{}}, testSet(1)
		aliased := func() bool {
			must(t, g.Put(s, ipsec.Sequence{}))
			defer g.Delete(s.ID())
			g.mu.Lock()
			defer g.mu.Unlock()
			return g.lane(g.table.sets[s.ID()], upward).inner != upward
		}
		if first, second := aliased(), aliased(); first || !second {
			t.Errorf("aliased: the first set %v, the second %v", first, second)
		}
		time.Sleep(quarantine)
		synctest.Wait()
		if left := g.Len() + len(g.lanes) + len(g.table.newest); left != 0 || aliased() {
			t.Errorf("%d entries are left", left)
		}
	})
}
