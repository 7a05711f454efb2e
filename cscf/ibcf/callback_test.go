package ibcf

import (
	"testing"
	"testing/synctest"
	"time"

	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/role"
	"bellwether/ha"
)

// discardingStore keeps no record.
type discardingStore struct{ ha.Store }

func (discardingStore) Put(uint32, string, []byte, time.Time, func(error)) {}

func TestASharedCallbackThatComesAfterItsEndStaysEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &IBCF{env: role.Env{Store: discardingStore{}}}
		b.callbacks.all, b.callbacks.ended = map[string]trunkstatus.Callback{}, map[string]time.Time{}
		callNow := func(user string) trunkstatus.Callback {
			return trunkstatus.Callback{Number: "+4930555010", User: user, Until: time.Now().Add(trunkstatus.CallbackPeriod)}
		}
		delayed := callNow("first")
		b.endCallbacks([]string{delayed.Number})
		time.Sleep(time.Second)
		b.PutCallback(delayed)
		b.PutCallback(callNow("second"))
		if got := b.callbacks.open(time.Now()); len(got) != 1 || got[0].User != "second" {
			t.Errorf("got %+v, want only the callback of the later call", got)
		}
	})
}
