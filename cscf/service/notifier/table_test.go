package notifier

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAFullTableTakesOnlyReplacementsUntilARowExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rows := newTable[string](twoGroups(t), publicationPrefix)
		defer rows.stop()
		put := func(key string) bool { return rows.put(key, "open", time.Now().Add(time.Minute), nil) }
		rows.size = maxTableSize - len(encode("open"))
		if first, second, again := put("alice"), put("bob"), put("alice"); !first || second || !again {
			t.Errorf("stored the last row: %v, one more: %v, a replacement: %v", first, second, again)
		}
		if time.Sleep(2 * time.Minute); !put("bob") {
			t.Error("an expired row still takes room")
		}
	})
}
