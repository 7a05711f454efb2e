package state_test

import (
	"slices"
	"testing"
	"unsafe"

	"bellwether/controller/state"
)

func TestARestoredAuditLogHoldsEachHashOnce(t *testing.T) {
	s := restored(t, apply(t, state.New(), audit("one"), audit("two")))
	log := slices.Collect(s.Audit())
	if unsafe.StringData(log[1].Prev) != unsafe.StringData(log[0].Hash) || unsafe.StringData(log[1].Who) != unsafe.StringData(log[0].Who) {
		t.Errorf("the second entry has its own copies of the first one's texts: %+v", log)
	}
}
