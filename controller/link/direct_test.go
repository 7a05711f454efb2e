package link

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
)

// TestEndsInOneProcessTakeTheShortWay proves that a frame is handled when SendSIP
// returns, that it overtakes no notification, and that each end may keep what it has.
func TestEndsInOneProcessTakeTheShortWay(t *testing.T) {
	na, nb := unixPair(t)
	var mu sync.Mutex
	var got []string
	heard := func(s string) {
		mu.Lock()
		defer mu.Unlock()
		got = append(got, s)
	}
	a := New(na, nopHandler{}, Options{Direct: true})
	b := New(nb, handler{sip: func(f *SIP) { heard(string(f.Raw)) }, notify: func(_ string, p []byte) { heard(string(p)) }}, Options{Direct: true})
	start(t, a, b)
	if _, err := a.Call(t.Context(), "c", nil); err != nil { // by then the ends have met
		t.Fatal(err)
	}
	f := sample()
	var want []string
	for i := range 2000 {
		s := fmt.Sprint(i)
		want = append(want, s)
		if i%10 == 0 {
			if err := a.Notify("n", []byte(s)); err != nil {
				t.Fatal(err)
			}
			continue
		}
		f.Raw = []byte(s)
		if err := a.SendSIP(&f); err != nil {
			t.Fatal(err)
		}
		f.Raw[0] = 'x' // the sender's again
	}
	if _, err := a.Call(t.Context(), "c", nil); err != nil { // all before it was handled
		t.Fatal(err)
	}
	for range 3 { // nothing is under way by the stream
		f.Raw = []byte("at once")
		if err := a.SendSIP(&f); err != nil {
			t.Fatal(err)
		}
		want = append(want, "at once")
		mu.Lock()
		if !slices.Equal(got, want) {
			t.Errorf("got %d frames, want %d in order", len(got), len(want))
		}
		mu.Unlock()
	}
	b.Close()
	<-a.Done()
	if err := a.SendSIP(&f); !errors.Is(err, ErrClosed) {
		t.Errorf("after the end: %v", err)
	}
	endsMu.Lock()
	defer endsMu.Unlock()
	if len(ends) != 0 {
		t.Errorf("%d ends are remembered", len(ends))
	}
}
