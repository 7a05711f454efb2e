package codec

// These let one process admit calls against the Budget of another.

// Balance returns the cost of the admitted calls, and what is left. That is negative after a Force
// beyond the limit.
func (b *Budget) Balance() (spent, left int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.spent, b.Limit - b.spent
}

// SetLimit changes the limit of a Budget that is in use.
func (b *Budget) SetLimit(limit int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.Limit = limit
}

// ForceCost is Force for the sum of several calls.
func (s *Share) ForceCost(cost int) { s.change(cost, true) }
