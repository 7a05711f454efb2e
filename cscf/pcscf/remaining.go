package pcscf

import (
	"sync"

	"bellwether/controller/state"
)

// remaining counts the phones that still depend on a group whose users have moved. A user
// moves with the first phone that re-registers; the Path of the other phones still leads here.
// Each call checks up to maxQuestions bindings, and counts the unchecked ones too.
func (c *CSCF) remaining() int {
	var wg sync.WaitGroup
	bindings, _ := c.table.unmoved(maxQuestions)
	for _, b := range bindings {
		switch g, assigned := c.core.State().Assignment(state.PCSCF, b.AOR); {
		case assigned && g != c.cfg.Group:
			wg.Add(1)
			c.core.Contacts(g, keyOf(b.ID), func(record []byte, err error) {
				defer wg.Done()
				if err == nil && len(record) > 0 {
					c.table.markMoved(b.ID)
				}
			})
		case !assigned && !c.hasSCSCF(b.AOR): // has moved, and de-registered there
			c.table.markMoved(b.ID)
		}
	}
	wg.Wait()
	_, count := c.table.unmoved(0)
	return count
}

func (c *CSCF) hasSCSCF(aor string) bool {
	st := c.core.State()
	impi, _ := st.PrivateIdentity(aor)
	_, assigned := st.Assignment(state.SCSCF, impi)
	return assigned
}

// unmoved counts the live bindings that are not known to have moved, and returns up to limit of them.
func (t *table) unmoved(limit int) (some []*binding, count int) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for id, k := range t.bindings {
		if k.unused {
			continue
		}
		if count++; len(some) < limit {
			some = append(some, t.at(id))
		}
	}
	return some, count
}

func (t *table) markMoved(id uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if k, ok := t.bindings[id]; ok {
		k.unused = true
		t.bindings[id] = k
	}
}
