package link

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"slices"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
)

// batching is a BatchHandler.
type batching struct {
	handler
	open int
}

func (b *batching) Begin() { b.open++ }
func (b *batching) End()   { b.open-- }

// replay is a stream that has said everything.
type replay struct {
	nopConn
	from io.Reader
}

func (r replay) Read(p []byte) (int, error)    { return r.from.Read(p) }
func (replay) SetReadDeadline(time.Time) error { return nil }

// FuzzBatches compares what a BatchHandler is lent with what any other one is given.
func FuzzBatches(f *testing.F) {
	c := New(nopConn{}, nopHandler{}, Options{})
	defer c.Close()
	for i, size := range []int{0, 1, 1000, 40_000, 40_000, 70_000, 1} {
		_ = c.QueueSIP(&SIP{To: uint32(i), Raw: bytes.Repeat([]byte{byte(i)}, size)})
		if i%3 == 2 {
			_ = c.Notify("between", nil)
		}
		f.Add(slices.Clone(c.queue))
		f.Add(slices.Clone(c.queue[:len(c.queue)-1]))
	}
	f.Fuzz(func(t *testing.T, in []byte) {
		var got []string
		b := &batching{handler: handler{
			sip:    func(f *SIP) { got = append(got, fmt.Sprint(f.To, f.Flow, string(f.Raw))) },
			notify: func(method string, _ []byte) { got = append(got, method) },
		}}
		read := func(h Handler, r io.Reader) []string {
			got = nil
			c := New(replay{from: r}, h, Options{})
			defer c.Close()
			_ = c.read() // every stream ends
			return got
		}
		want := read(b.handler, bytes.NewReader(in))
		for _, r := range []io.Reader{bytes.NewReader(in), iotest.OneByteReader(bytes.NewReader(in))} {
			if !slices.Equal(read(b, r), want) || b.open != 0 {
				t.Errorf("%d frames, want the same %d; %d batches stay open", len(got), len(want), b.open)
			}
		}
	})
}

// The socket takes only a part of what is flushed, since the peer reads no faster than the test.
func TestWhatSendersWriteThemselvesKeepsItsOrder(t *testing.T) {
	const frames = 300
	got := make(chan SIP)
	na, nb := unixPair(t)
	a, b := New(na, nopHandler{}, Options{Alive: time.Minute}), New(nb, handler{sip: func(f *SIP) { got <- *f }}, Options{Alive: time.Minute})
	start(t, a, b)
	raw := func(i int) []byte { return bytes.Repeat([]byte{byte(i)}, 7001) }
	for _, together := range []int{1, 1, 20, frames} {
		for i := range frames {
			if err := a.QueueSIP(&SIP{Raw: raw(i)}); err != nil {
				t.Error(err)
			}
			if (i+1)%together == 0 {
				a.Flush()
			}
		}
		for i := range frames {
			select {
			case f := <-got:
				if !bytes.Equal(f.Raw, raw(i)) {
					t.Errorf("frame %d is another one", i)
				}
			case <-time.After(30 * time.Second):
				t.Fatalf("frame %d did not come: %v", i, b.Err())
			}
		}
	}
}

func TestASlowLinkIsWaitedForAndAStuckOneOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		c := New(near, nopHandler{}, Options{QueueBytes: 4000})
		go func() { _ = c.Run() }()
		defer c.Close()
		read := func() { _, _ = far.Read(make([]byte, 4000)) }
		waits := func(what string, bytes int, want time.Duration) {
			synctest.Wait()
			_ = c.SendSIP(&SIP{Raw: make([]byte, bytes)})
			began := time.Now()
			if c.Await(20 * time.Millisecond); time.Since(began) != want {
				t.Errorf("%s is waited for %v, want %v", what, time.Since(began), want)
			}
		}
		waits("a link with room", 10, 0)
		waits("one that is not read", 1000, 20*time.Millisecond)
		waits("the same again", 1000, 0)
		read()
		time.AfterFunc(3*time.Millisecond, read)
		waits("one that is read slowly", 1000, 3*time.Millisecond)
	})
}
