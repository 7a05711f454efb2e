package ha

import (
	"bytes"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"bellwether/ha/pair"
)

// A node of an earlier release hashes each record at once, and must arrive at the same digests.
func TestDigestsIncludeRecordsThatAreSummedLate(t *testing.T) {
	random, tb := rand.New(rand.NewPCG(1, 1)), newTable()
	for i := range 4000 {
		if key := strconv.Itoa(random.IntN(3 * bucketsPerGroup)); random.IntN(4) == 0 {
			tb.remove(1, key)
		} else {
			tb.put(newRecord(1, key, 1, bytes.Repeat([]byte{byte(i)}, random.IntN(3000)), time.Unix(int64(i+1), 0)))
		}
		if i%500 != 499 {
			continue
		}
		var want pair.Digests
		tb.freeze(1).each(func(r Record) bool {
			want[pair.Bucket(r.Key)] += pair.Sum(r.Key, r.Epoch, r.Expires.UnixNano(), r.Value)
			return true
		})
		if *tb.digests(1) != want {
			t.Fatalf("after %d changes the digests are not those of the records", i+1)
		}
	}
}

func TestAMergeComparesRecordsThatAreSummedLate(t *testing.T) {
	ours, theirs := newTable(), newTable()
	ours.put(newRecord(1, "k", 1, bytes.Repeat([]byte("a"), 2000), time.Time{}))
	theirs.put(newRecord(1, "k", 1, bytes.Repeat([]byte("b"), 2000), time.Time{}))
	if changes, _ := difference(1, ours, theirs, nil, 0, time.Now()); len(changes) != 1 {
		t.Errorf("%d changes, want 1", len(changes))
	}
}
