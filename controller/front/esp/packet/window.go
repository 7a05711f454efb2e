package packet

const windowSize = 64

// Window is the replay window of an inbound SA (RFC 4303 §3.4.3). The zero value has seen nothing.
type Window struct {
	seen    uint64 // bit n stands for highest-n
	highest uint32
}

// Highest returns the highest number that was accepted or skipped.
func (w *Window) Highest() uint32 { return w.highest }

// Accept records the number of an authentic packet. It returns false for 0, a repeated number,
// and one that is 64 or more behind the highest.
func (w *Window) Accept(n uint32) bool {
	if n > w.highest {
		w.seen, w.highest = w.seen<<(n-w.highest)|1, n
		return true
	}
	behind := w.highest - n
	if n == 0 || behind >= windowSize || w.seen>>behind&1 == 1 {
		return false
	}
	w.seen |= 1 << behind
	return true
}

// Skip makes the window refuse every number up to n.
func (w *Window) Skip(n uint32) {
	w.highest = max(w.highest, n)
	w.seen |= ^uint64(0) << (w.highest - n)
}
