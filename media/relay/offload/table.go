package offload

import (
	"fmt"
	"math"
	"slices"
	"sync"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// table is the node's side of one helper's slots. They stay mapped until it is closed and its
// last entry is removed.
type table struct {
	epoch time.Time // the zero of CLOCK_MONOTONIC
	// changes never fills: a slot is added and removed once before it is free again, and there is
	// at most one change of the scope.
	changes chan change

	mu         sync.Mutex
	memory     []byte
	slots      *[Slots]slot
	entries    map[uint32]*entry
	free       []uint32
	generation uint32
	scope      Scope
	scopeDue   bool
	closed     bool
}

// change is what the helper has yet to be told. The zero value stands for the scope.
type change struct {
	entry   *entry
	removed bool
}

func newTable(fd int) (*table, error) {
	memory, err := unix.Mmap(fd, 0, int(unsafe.Sizeof([Slots]slot{})), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return nil, fmt.Errorf("map the kernel's table: %w", err)
	}
	t := &table{
		epoch: monotonicEpoch(), changes: make(chan change, 2*Slots), entries: map[uint32]*entry{},
		memory: memory, slots: (*[Slots]slot)(unsafe.Pointer(&memory[0])), free: make([]uint32, 0, Slots),
	}
	for index := uint32(Slots - 1); index > 0; index-- {
		t.free = append(t.free, index)
	}
	return t, nil
}

// monotonicEpoch takes the best of several readings, since a pause can come between the two clocks.
// It errs early, so that no packet is heard in the future.
func monotonicEpoch() (epoch time.Time) {
	for range 10 {
		var kernel unix.Timespec
		now := time.Now()
		_ = unix.ClockGettime(unix.CLOCK_MONOTONIC, &kernel) // this clock always exists
		if zero := now.Add(-time.Duration(kernel.Nano())); zero.After(epoch) {
			epoch = zero
		}
	}
	return epoch
}

func (t *table) add(r Route) Entry {
	t.mu.Lock()
	defer t.mu.Unlock()
	last := len(t.free) - 1
	if t.closed || last < 0 || !r.OneFamily() || !t.scope.Covers(r) {
		return nil
	}
	index := t.free[last]
	t.free, t.generation = t.free[:last], t.generation%math.MaxUint32+1 // never 0
	e := &entry{table: t, route: r, index: index, generation: t.generation, slot: &t.slots[index]}
	e.slot.generation.Store(e.generation)
	t.entries[index] = e
	t.changes <- change{entry: e}
	return e
}

func (t *table) remove(e *entry) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.entries, e.index)
	t.changes <- change{entry: e, removed: true}
	t.unmapIfUnused()
}

// take turns a change into its request.
func (t *table) take(c change) Request {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case c.entry == nil:
		t.scopeDue = false
		return Request{Scope: new(t.scope)}
	case c.removed:
		t.free = append(t.free, c.entry.index)
		return Request{Slot: c.entry.index}
	}
	return Request{Slot: c.entry.index, Generation: c.entry.generation, Route: &c.entry.route}
}

// renew ends the entries of lost addresses before it extends the lease.
func (t *table) renew(l Lease) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if l.Low != t.scope.Low || l.High != t.scope.High || !slices.Equal(l.Addresses, t.scope.Addresses) {
		t.scope = l.Scope
		for index, e := range t.entries {
			if !l.Holds(e.route) {
				t.slots[index].generation.Store(0)
			}
		}
		if !t.scopeDue {
			t.scopeDue = true
			t.changes <- change{}
		}
	}
	t.slots[0].word.Store(uint64(max(l.Until, 0)))
}

// close also silences a filter that a killed helper has left attached.
func (t *table) close() {
	t.renew(Lease{})
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = true
	t.unmapIfUnused()
}

func (t *table) unmapIfUnused() {
	if t.closed && len(t.entries) == 0 {
		t.slots = nil
		go func() { _ = unix.Munmap(t.memory) }() // fails only for what is not mapped
	}
}
