package ha

import (
	"math/rand/v2"
	"strconv"
	"testing"
)

func TestALoadOfSeveralBatchesKeepsTheOrderOfEachKey(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	l, want := loader{table: newTable()}, newTable()
	for i := range 2*loadBatch + 100 {
		e := entry{kind: putEntry, Group: 1, Key: strconv.Itoa(random.IntN(loadBatch)), Value: []byte(strconv.Itoa(i))}
		if random.IntN(4) == 0 {
			e.kind = deleteEntry
		}
		l.add(e)
		applyTo(want, e)
	}
	l.finish()
	if *l.table.digests(1) != *want.digests(1) || l.table.count != want.count {
		t.Errorf("the %d loaded records differ from the %d that were written", l.table.count, want.count)
	}
}
