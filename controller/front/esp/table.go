package esp

import (
	"errors"
	"math"
	"net/netip"
	"time"

	"bellwether/controller/front/esp/packet"
	"bellwether/cscf/ipsec"
)

const (
	// margin is how many packets a front may have sent since its last report. The age of a set
	// catches up with it in a second; a larger one would give the next two fronts the same start.
	margin = 1000
	// expandedSets is how many sets have expanded keys, of about 2 kB each.
	expandedSets = 1024
)

// The indexes of the two SAs of one direction, by the receiver's port.
const (
	client = 0
	server = 1
)

var errExhausted = errors.New("its sequence numbers are used up; the handset must authenticate again")

// entry is a set with its counters. Set never changes.
type entry struct {
	ipsec.Set
	received [2]packet.Window
	sent     [2]uint32
	resumed  uint32 // where sent last jumped to
	reported bool   // since then
	usesTCP  bool
	dropped  ipsec.Drop
	keys     *packet.Keys // nil while idle
	streams  *streams     // nil until TCP is used
}

func (e *entry) highestSent() uint32 { return max(e.sent[client], e.sent[server]) }

// resume moves the send counters beyond the set's age in milliseconds, and beyond floor.
func (e *entry) resume(now time.Time, floor int64) {
	if age := now.UnixMilli() - e.Created; age < math.MaxUint32 { // else a clock is wrong
		floor = max(floor, age)
	}
	e.resumed = uint32(min(max(floor, int64(e.highestSent())), math.MaxUint32))
	e.sent, e.reported = [2]uint32{e.resumed, e.resumed}, false
}

// table is the SA database. It does no I/O and takes no lock.
type table struct {
	sets     map[ipsec.ID]*entry
	newest   map[netip.Addr]*entry // by the handset's address
	changed  map[ipsec.ID]*entry
	stale    map[*entry]int       // probes that are left
	expanded [expandedSets]*entry // a ring
	oldest   int                  // in expanded
	stats    Stats
}

func newTable() *table {
	return &table{
		sets: map[ipsec.ID]*entry{}, newest: map[netip.Addr]*entry{}, changed: map[ipsec.ID]*entry{},
		stale: map[*entry]int{}, stats: Stats{Dropped: map[ipsec.Drop]uint64{}},
	}
}

func validate(s ipsec.Set) error {
	plain := func(a netip.Addr) bool { return a.IsValid() && !a.Is4In6() && a.Zone() == "" }
	switch {
	case !plain(s.Local) || !plain(s.Remote) || s.Local.Is4() != s.Remote.Is4():
		return errors.New("its addresses must both be IPv4 or both IPv6, without a zone")
	case s.PCSCF.SPIC%2 != 0 || s.PCSCF.SPIS != s.PCSCF.SPIC+1:
		return errors.New("spi-c must be even, and spi-s one more")
	}
	return packet.Supported(s)
}

// put adds a set unless its ID is there, and raises its counters.
func (t *table) put(s ipsec.Set, last ipsec.Sequence, now time.Time) {
	e := t.sets[s.ID()]
	if e == nil {
		e = &entry{Set: s}
		e.resume(now, 0)
		t.sets[s.ID()] = e
		if other := t.newest[s.Remote]; other == nil || other.Created <= s.Created {
			t.newest[s.Remote] = e
		}
	}
	if last.UsesTCP && !e.usesTCP {
		e.usesTCP = true
		t.suspect(e)
	}
	e.received[client].Skip(last.ReceivedC)
	e.received[server].Skip(last.ReceivedS)
	own := e.reported && e.resumed <= last.Sent && last.Sent <= e.highestSent() // our report has come back
	if floor := int64(last.Sent) + margin; last != (ipsec.Sequence{}) && !own && floor > int64(e.highestSent()) {
		e.resume(now, floor)
	}
}

// resumeAt is for an address that another front may have held until now.
func (t *table) resumeAt(local netip.Addr, now time.Time) {
	for _, e := range t.sets {
		if e.Local != local {
			continue
		}
		t.suspect(e)
		floor := int64(margin) // put has added it to what others reported
		if e.highestSent() > e.resumed {
			floor += int64(e.highestSent())
		}
		e.resume(now, floor)
	}
}

func (t *table) has(e *entry) bool { return t.sets[e.ID()] == e }

func (t *table) remove(e *entry) {
	e.keys = nil
	delete(t.sets, e.ID())
	delete(t.changed, e.ID())
	delete(t.stale, e)
	if t.newest[e.Remote] == e {
		delete(t.newest, e.Remote)
	}
}

func (t *table) expand(e *entry) (err error) {
	if e.keys != nil {
		return nil
	}
	if old := t.expanded[t.oldest]; old != nil {
		old.keys = nil
	}
	t.expanded[t.oldest], t.oldest = e, (t.oldest+1)%expandedSets
	e.keys, err = packet.NewKeys(e.Set)
	return err
}

// drop counts a packet, and reports it for its set unless that is nil.
func (t *table) drop(e *entry, cause ipsec.Drop) {
	t.stats.Dropped[cause]++
	if e != nil && e.dropped != cause {
		e.dropped, t.changed[e.ID()] = cause, e
	}
}

// ports is one of the P-CSCF's ports and one of a handset's.
type ports struct{ local, remote uint16 }

// opened is the content of an authentic packet.
type opened struct {
	set      *entry
	ports    ports
	protocol byte
	data     []byte // the payload of UDP, or a whole TCP segment
}

// open decrypts a packet in place, or counts why it is dropped.
func (t *table) open(p packet.IP) (opened, bool) {
	o, cause := t.check(p)
	if cause != "" {
		t.drop(o.set, cause)
		return opened{}, false
	}
	o.set.dropped = ""
	t.stats.Received++
	return o, true
}

func (t *table) check(p packet.IP) (o opened, cause ipsec.Drop) {
	h, ok := packet.ParseHeader(p.Payload)
	if !ok {
		return o, ipsec.Malformed
	}
	e := t.sets[ipsec.ID(h.SPI&^1)]
	if e == nil || t.expand(e) != nil {
		return o, ipsec.UnknownSPI
	}
	o.set = e
	if p.From != e.Remote || p.To != e.Local {
		return o, ipsec.WrongSource
	}
	if o.protocol, o.data, cause = e.keys.Open(p.Payload); cause != "" {
		return o, cause
	}
	if !e.received[h.SPI&1].Accept(h.Sequence) {
		return o, ipsec.Replayed
	}
	t.changed[e.ID()] = e
	from, to, ok := packet.Ports(o.protocol, o.data)
	if !ok || from != e.UE.PortC && from != e.UE.PortS || to != e.PCSCF.PortC && to != e.PCSCF.PortS {
		return o, ipsec.WrongPorts
	}
	o.ports, e.usesTCP = ports{local: to, remote: from}, e.usesTCP || o.protocol == packet.TCP
	if o.protocol == packet.UDP {
		if o.data, ok = packet.UDPPayload(o.data); !ok {
			return o, ipsec.Malformed
		}
	}
	return o, ""
}

// seal appends the next packet of the SA that ends at the handset's port.
func (t *table) seal(dst []byte, e *entry, p ports, protocol byte, segment []byte) ([]byte, error) {
	sa, spi := server, e.UE.SPIS
	// If a handset has one port for both, ours decides.
	if p.remote != e.UE.PortS || p == (ports{e.PCSCF.PortS, e.UE.PortC}) {
		sa, spi = client, e.UE.SPIC
	}
	if e.sent[sa] == math.MaxUint32 {
		t.drop(nil, ipsec.NoSA)
		return dst, errExhausted
	}
	if err := t.expand(e); err != nil {
		return dst, err
	}
	e.sent[sa]++
	t.stats.Sent++
	if t.has(e) {
		t.changed[e.ID()] = e
	}
	return e.keys.Seal(dst, packet.Header{SPI: spi, Sequence: e.sent[sa]}, protocol, segment), nil
}

func (t *table) reports() []ipsec.Report {
	if len(t.changed) == 0 {
		return nil
	}
	reports := make([]ipsec.Report, 0, len(t.changed))
	for id, e := range t.changed {
		e.reported = true
		reports = append(reports, ipsec.Report{ID: id, Dropped: e.dropped, Sequence: ipsec.Sequence{
			Sent: e.highestSent(), ReceivedC: e.received[client].Highest(), ReceivedS: e.received[server].Highest(), UsesTCP: e.usesTCP,
		}})
	}
	t.changed = map[ipsec.ID]*entry{}
	return reports
}
