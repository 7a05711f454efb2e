package gateway_test

import (
	"sync/atomic"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cx"
	"bellwether/cscf/diameter"
)

func TestAnRTRErasesNobody(t *testing.T) {
	const aor = "sip:" + alice
	wantKept := func(w *world, holder state.Holder) {
		w.Helper()
		st := w.core.State()
		if got := st.HolderOf(aor); got != holder || got == 0 || !st.Released(alice) {
			w.Fatalf("the holder is %d, and was %d; released: %t", got, holder, st.Released(alice))
		}
	}
	for name, result := range map[string]diameter.Result{
		"knows the user": diameter.Success, "bars the user": diameter.RoamingNotAllowed, "cannot tell": diameter.UnableToComply,
	} {
		inWorld(t, "while the HSS "+name, func(w *world) {
			p := w.registered(alice)
			holder := w.core.State().HolderOf(aor)
			node := w.scriptHSS(func(*diameter.Message) (diameter.Result, diameter.AVPs) { return result, nil })
			w.wantResult(node, pushRoute.RTR(alice, nil, cx.PermanentTermination), diameter.Success)
			w.core.Sleep(15 * time.Minute)
			wantKept(w, holder)
			w.stopHSS()
			w.startHSS()
			w.core.Sleep(time.Minute)
			p.register(200)
			if got := w.core.State().HolderOf(aor); got != holder {
				w.Errorf("the user registers as holder %d, and was %d", got, holder)
			}
		})
	}
	inWorld(t, "until the HSS does not know the user", func(w *world) {
		w.registered(alice)
		holder := w.core.State().HolderOf(aor)
		var removed atomic.Bool
		node := w.scriptHSS(func(*diameter.Message) (diameter.Result, diameter.AVPs) {
			if removed.Load() {
				return diameter.UserUnknown, nil
			}
			return diameter.Success, nil
		})
		w.wantResult(node, pushRoute.RTR(alice, nil, cx.PermanentTermination), diameter.Success)
		w.core.Sleep(time.Second)
		wantKept(w, holder)
		removed.Store(true)
		w.core.Sleep(10 * time.Second)
		w.wantIdentities(alice)
	})
	inWorld(t, "but a removal at the HSS does", func(w *world) {
		w.registered(alice)
		w.home.Apply(state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: alice}})
		w.core.Sleep(time.Second)
		w.wantIdentities(alice)
	})
}
