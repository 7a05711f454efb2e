package guard

import (
	"net/netip"
	"testing"
	"time"
)

func TestMessagesLetInElsewhereCountInFull(t *testing.T) {
	g, now := New(Config{Flow: Rate{1, 2}}), time.Now()
	phone := Source{Addr: netip.MustParseAddr("192.0.2.1"), Flow: 1}
	for i := range 4 {
		if g.Spend(phone, now) != (i < 2) {
			t.Errorf("message %d is judged wrongly", i)
		}
	}
	if g.Admit(phone, now.Add(2*time.Second)).Passes() || !g.Admit(phone, now.Add(3*time.Second)).Passes() {
		t.Error("two messages beyond the limit are to delay the next one by 2 s")
	}
}
