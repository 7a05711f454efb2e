package hub

import (
	"context"
	"errors"
	"net"
	"testing"

	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
)

// taker is a worker process that takes parts of a snapshot when it is told to.
type taker struct {
	parts chan uint64 // index of each update that came
	calls chan bool   // one for each call that came
	take  chan bool   // true: taken
}

func (tk *taker) SIP(*link.Conn, *link.SIP) {}

func (tk *taker) Notify(_ *link.Conn, _ string, payload []byte) {
	var m rpc.UpdateMsg
	if rpc.Decode(payload, &m) == nil {
		tk.parts <- m.Update.Index
	}
}

func (tk *taker) Call(*link.Conn, string, []byte) ([]byte, error) {
	tk.calls <- true
	if <-tk.take {
		return nil, nil
	}
	return nil, errors.New("not taken")
}

// TestASnapshotLargerThanTheLink waits for each part to be taken, and does not
// go on after half of one.
func TestASnapshotLargerThanTheLink(t *testing.T) {
	beginAhead := func(t *testing.T, ahead int) (*feed, *taker) {
		near, far := net.Pipe()
		tk := &taker{parts: make(chan uint64, 9), calls: make(chan bool, 9), take: make(chan bool)}
		front, w := link.New(near, &taker{}, link.Options{}), link.New(far, tk, link.Options{})
		done := make(chan struct{}, 2)
		for _, c := range []*link.Conn{front, w} {
			go func() { _ = c.Run(); done <- struct{}{} }()
		}
		t.Cleanup(func() {
			front.Close()
			<-done
			<-done
		})
		return newFeed(front, 1, ahead), tk
	}
	begin := func(t *testing.T) (*feed, *taker) { return beginAhead(t, 0) }
	part := func(i uint64) state.Update {
		return state.Update{Index: i, Snapshot: true, More: i < 3, Data: make([]byte, 1<<20)}
	}
	send := func(f *feed, u state.Update) chan error {
		sent := make(chan error, 1)
		go func() { sent <- f.send(context.Background(), u) }()
		return sent
	}
	t.Run("each part waits for the one before", func(t *testing.T) {
		f, tk := begin(t)
		for i := uint64(1); i <= 3; i++ {
			sent := send(f, part(i))
			if got := <-tk.parts; got != i {
				t.Fatalf("part %d came, want %d", got, i)
			}
			select {
			case err := <-sent:
				t.Fatalf("part %d counts as taken: %v", i, err)
			default:
			}
			tk.take <- true
			if err := <-sent; err != nil {
				t.Fatal(err)
			}
		}
		if err := f.send(t.Context(), state.Update{Index: 4}); err != nil { // a batch does not wait
			t.Error(err)
		}
	})
	t.Run("the next one may be under way, and not the one after that", func(t *testing.T) {
		f, tk := beginAhead(t, 1)
		if err := f.send(t.Context(), part(1)); err != nil {
			t.Fatal(err)
		}
		sent := send(f, part(2))
		<-tk.parts
		<-tk.parts
		select {
		case err := <-sent:
			t.Fatalf("part 2 did not wait for part 1: %v", err)
		default:
		}
		tk.take <- true
		if err := <-sent; err != nil {
			t.Fatal(err)
		}
		sent = send(f, part(3)) // the last one waits for all
		tk.take <- true
		tk.take <- true
		if err := <-sent; err != nil {
			t.Fatal(err)
		}
	})
	t.Run("half a snapshot ends the link", func(t *testing.T) {
		f, tk := begin(t)
		sent := send(f, part(1))
		tk.take <- false
		if err := <-sent; err == nil {
			t.Error("a part that was not taken is no error")
		}
		<-f.conn.Done()
	})
	t.Run("a whole one that was not confirmed does not", func(t *testing.T) {
		f, tk := begin(t)
		sent := send(f, part(3))
		tk.take <- false
		if err := <-sent; err == nil {
			t.Error("a part that was not taken is no error")
		}
		sent = send(f, part(3))
		tk.take <- true
		if err := <-sent; err != nil {
			t.Error(err)
		}
	})
	t.Run("nor does a feed that was ended in the middle", func(t *testing.T) {
		f, tk := begin(t)
		ctx, cancel := context.WithCancel(t.Context())
		sent := make(chan error, 1)
		go func() { sent <- f.send(ctx, part(1)) }()
		<-tk.calls // a call that is cancelled before it is sent never arrives
		cancel()
		if err := <-sent; !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
		tk.take <- true
		if f.conn.Err() != nil || f.send(t.Context(), state.Update{Index: 4}) != nil {
			t.Error("the link is gone")
		}
	})
}
