package view_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/view"
)

// selecting runs a Selection as the app does: a new Call ends the previous one.
type selecting struct {
	t       *testing.T
	c       view.Context
	s       view.Selection[string]
	loads   chan string
	answers chan view.Answer
	cancel  func()
}

func inSelection(t *testing.T, test func(*selecting)) {
	synctest.Test(t, func(t *testing.T) {
		x := &selecting{t: t, c: view.Context{Detail: true}, loads: make(chan string, 1000), answers: make(chan view.Answer, 1000), cancel: func() {}}
		x.s = view.Selection[string]{Every: 3 * time.Second, Load: func(_ context.Context, _ *api.Client, key, _ string) (string, error) {
			x.loads <- key
			return "about " + key, nil
		}}
		test(x)
	})
}

func (x *selecting) update(m view.Msg, key string) {
	var asks []view.Ask
	x.c.Now = time.Now()
	x.s, asks = x.s.Update(&x.c, m, key)
	for _, a := range asks {
		x.cancel()
		ctx, cancel := context.WithCancel(x.t.Context())
		x.cancel = cancel
		go func() {
			call := a.(view.Call)
			if v, err := call.Do(ctx, nil, nil); ctx.Err() == nil {
				x.answers <- view.Answer{Name: call.Name, Value: v, Err: err}
			}
		}()
	}
}

func (x *selecting) loaded(want ...string) {
	x.t.Helper()
	time.Sleep(time.Second)
	var got []string
	for len(x.loads) > 0 {
		got = append(got, <-x.loads)
	}
	if !slices.Equal(got, want) {
		x.t.Errorf("loaded %v, want %v", got, want)
	}
}

func TestAHeldKeyLoadsOnlyTheRowWhereItStops(t *testing.T) {
	inSelection(t, func(x *selecting) {
		for key := range strings.SplitSeq("abcdefg", "") {
			x.update(nil, key)
			time.Sleep(30 * time.Millisecond)
		}
		x.loaded("g")
	})
}

func TestAnIdleSelectionIsRefreshedAtItsInterval(t *testing.T) {
	inSelection(t, func(x *selecting) {
		for range 11 {
			x.update(view.Tick{}, "a")
			time.Sleep(time.Second)
			for len(x.answers) > 0 {
				x.update(<-x.answers, "a")
			}
		}
		x.loaded("a", "a", "a")
	})
}

func TestAHiddenDetailLoadsNothing(t *testing.T) {
	inSelection(t, func(x *selecting) {
		x.c.Detail = false
		x.update(view.Opened{}, "a")
		x.update(view.Tick{}, "b")
		x.loaded()
	})
}

func TestASlowAnswerIsNotShownForAnotherRow(t *testing.T) {
	inSelection(t, func(x *selecting) {
		x.update(nil, "a")
		late := <-x.answers
		x.update(nil, "b")
		x.update(late, "b")
		if v, ok := x.s.Value("b"); ok {
			t.Errorf("row b shows %q", v)
		}
		x.update(<-x.answers, "b")
		if v, ok := x.s.Value("c"); ok {
			t.Errorf("row c shows %q", v)
		}
		time.Sleep(5 * time.Second)
		x.update(view.Answer{Name: late.Name, Err: errors.New("timeout")}, "b")
		v, _ := x.s.Value("b")
		if status := strings.Join(x.s.Status(&x.c, "b", 80), ""); v != "about b" || !strings.Contains(status, "5 s old: timeout") {
			t.Errorf("after an error row b shows %q and %q", v, status)
		}
	})
}
