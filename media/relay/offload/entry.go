package offload

import "time"

// settleTries bounds the wait for a program that is between its stores.
const settleTries = 1000

type entry struct {
	table             *table
	route             Route
	index, generation uint32
	slot              *slot // nil after Remove
}

func (e *entry) Start(s State) bool {
	if e.slot == nil || e.slot.generation.Load() != e.generation {
		return false
	}
	heard := int64(s.Heard.Sub(e.table.epoch))
	word := uint64(s.SSRC)<<ssrcShift | uint64(uint8(e.generation))<<generationShift | armed | uint64(s.PayloadType)<<typeShift | uint64(s.Seq)
	e.slot.heard.Store(heard)
	e.slot.arrival.Store(heard)
	e.slot.jitter.Store(int64(s.Jitter))
	e.slot.timestamp.Store(s.Timestamp)
	e.slot.settled.Store(word)
	e.slot.word.Store(word)
	return true
}

func (e *entry) Read() (s State) {
	for try := 0; e.slot != nil && try < settleTries; try++ {
		settled := e.slot.settled.Load()
		s.Timestamp, s.Jitter = e.slot.timestamp.Load(), time.Duration(e.slot.jitter.Load())
		s.Heard = e.table.epoch.Add(time.Duration(e.slot.heard.Load()))
		word := e.slot.word.Load()
		s.SSRC, s.PayloadType, s.Seq = uint32(word>>ssrcShift), uint8(word&^armed>>typeShift), uint16(word)
		if word|armed == settled {
			break
		}
	}
	return s
}

func (e *entry) Stop() State {
	if e.slot != nil {
		e.slot.word.And(^uint64(armed))
	}
	return e.Read()
}

func (e *entry) Remove() {
	if e.slot != nil {
		e.slot.word.Store(0)
		e.slot = nil
		e.table.remove(e)
	}
}
