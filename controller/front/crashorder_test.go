package front

import (
	"errors"
	"net"
	"os"
	"testing"
)

// BenchmarkRedial in appliance/test/chaos shows the effect on phones.
func TestAListenerHasADescriptorAboveLaterOnes(t *testing.T) {
	plain, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l, ok := closedFirst(plain).(highListener)
	if !ok {
		t.Fatal("the listener has no second descriptor")
	}
	later, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	if l.high.Fd() < later.Fd() {
		t.Errorf("the listener has descriptor %d, and a later file %d", l.high.Fd(), later.Fd())
	}
	if err := errors.Join(later.Close(), l.Close()); err != nil {
		t.Fatal(err)
	}
	if !errors.Is(l.high.Close(), os.ErrClosed) || !errors.Is(plain.Close(), net.ErrClosed) {
		t.Error("Close left a descriptor open")
	}
}
