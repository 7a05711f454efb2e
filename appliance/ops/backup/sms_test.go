package backup

import (
	"reflect"
	"slices"
	"testing"
	"testing/synctest"

	"bellwether/controller/state"
)

func TestARestoreBringsBackWaitingSMS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, restored := emptyOffice(t), emptyOffice(t)
		m := state.SMS{ID: 1, Queue: "alice@x", Until: 1 << 40, TPDU: []byte("text"), Report: []byte("report")}
		o.st = apply(o.st, state.Command{SMS: &state.SMSChange{Submit: []state.SMS{m}}})
		must(t, restored.restore(o.backUp()))
		restored.start()
		if got := slices.Collect(restored.State().QueuedSMS(m.Queue)); !reflect.DeepEqual(got, []*state.SMS{&m}) {
			t.Errorf("got %+v", got)
		}
	})
}
