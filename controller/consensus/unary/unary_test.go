package unary

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const handshake = time.Second

// echo responds with the body, after the duration that the path names.
var echo = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
	d, err := time.ParseDuration(r.URL.Path)
	if err != nil {
		http.NotFound(w, r)
		return
	}
	select {
	case <-time.After(d):
	case <-r.Context().Done():
	}
	_, _ = io.Copy(w, r.Body)
})

var errDown = errors.New("down")

type fixture struct {
	*Client
	t     *testing.T
	dials atomic.Int32
	down  atomic.Bool
}

// post wants the body back, or the given error.
func (f *fixture) post(timeout time.Duration, path, body string, want error) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), timeout)
	defer cancel()
	status, reply, err := f.Post(ctx, path, []byte(body))
	if !errors.Is(err, want) || err == nil && (status != http.StatusOK || string(reply) != body) {
		f.t.Errorf("%.20q: %d %.20q, %v; want the error %v", body, status, reply, err, want)
	}
}

func TestPost(t *testing.T) {
	const limit = 3
	for _, tt := range []struct {
		name  string
		dials int32
		run   func(f *fixture)
	}{
		{"requests share a connection, also after a refusal", 1, func(f *fixture) {
			if status, _, _ := f.Post(f.t.Context(), "/none", nil); status != http.StatusNotFound {
				f.t.Errorf("status %d", status)
			}
			f.post(time.Minute, "0s", "", nil)
			f.post(time.Minute, "0s", "b", nil)
		}},
		{"a late response does not reach the next request", 2, func(f *fixture) {
			f.post(2*time.Second, "2s", "a", context.DeadlineExceeded)
			f.post(time.Minute, "0s", "b", nil)
		}},
		{"requests that time out at a busy server cost no handshakes", limit, func(f *fixture) {
			for i := range 100 {
				f.post(113*time.Millisecond, "500ms", fmt.Sprint(i), context.DeadlineExceeded)
			}
			<-time.After(2 * drainTimeout)
			f.post(time.Minute, "0s", "b", nil)
		}},
		{"a slow request delays no other", 2, func(f *fixture) {
			var wg sync.WaitGroup
			wg.Go(func() { f.post(time.Minute, "30s", "a", nil) })
			<-time.After(2 * handshake)
			f.post(2*handshake, "0s", "b", nil)
			wg.Wait()
		}},
		{"a handshake outlives the request that began it", 1, func(f *fixture) {
			f.post(handshake/2, "0s", "a", context.DeadlineExceeded)
			<-time.After(handshake)
			f.post(handshake/2, "0s", "b", nil)
		}},
		{"a connection that the server has closed is replaced", 2, func(f *fixture) {
			f.post(time.Minute, "0s", "a", nil)
			<-time.After(2 * idleTimeout)
			f.post(time.Minute, "0s", "b", nil)
		}},
		{"a crowd shares the limit", limit, func(f *fixture) {
			var wg sync.WaitGroup
			for i := range 50 {
				wg.Go(func() { f.post(time.Minute, "1s", fmt.Sprint(i), nil) })
			}
			wg.Wait()
		}},
		{"failures do not use up the limit", 2*limit + 1, func(f *fixture) {
			for range limit {
				f.down.Store(true)
				f.post(time.Minute, "0s", "a", errDown)
				f.down.Store(false)
				f.post(2*time.Second, "1h", "b", context.DeadlineExceeded)
			}
			f.post(time.Minute, "0s", "c", nil)
		}},
		{"the largest frame passes, and a larger one is refused", 1, func(f *fixture) {
			body := string(make([]byte, maxFrame-len("0s")))
			f.post(time.Minute, "0s", body, nil)
			f.post(time.Minute, "0s", body+"x", errTooLarge)
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := &fixture{t: t}
				f.Client = NewClient(t.Context(), limit, func(ctx context.Context) (net.Conn, error) {
					f.dials.Add(1)
					if <-time.After(handshake); f.down.Load() {
						return nil, errDown
					}
					near, far := net.Pipe()
					go Serve(ctx, far, echo)
					return near, nil
				})
				tt.run(f)
				if n := f.dials.Load(); n != tt.dials {
					t.Errorf("%d dials, want %d", n, tt.dials)
				}
			})
		})
	}
}

// script is a connection with fixed input.
type script struct {
	net.Conn
	in, out bytes.Buffer
	closed  bool
}

func (s *script) Read(p []byte) (int, error)  { return s.in.Read(p) }
func (s *script) Write(p []byte) (int, error) { return s.out.Write(p) }
func (s *script) SetDeadline(time.Time) error { return nil }
func (s *script) Close() error                { s.closed = true; return nil }

// The handler sees exactly the well-formed start of a stream, and each request has a response.
func FuzzServe(f *testing.F) {
	f.Add([]byte("\x00\x02\x00\x00\x00\x03/ab\x00\x00\x00\x00\x00\x00"))
	f.Add([]byte("\x00\x04\x00\x00\x00\x03/ab"))
	f.Add([]byte("\x00\x02\x00\x00\x00\x04/ab"))
	f.Add([]byte("\x00\x00\xff\xff\xff\xff"))
	f.Fuzz(func(t *testing.T, in []byte) {
		var conn script
		var seen bytes.Buffer
		conn.in.Write(in)
		requests := 0
		Serve(t.Context(), &conn, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			_ = writeFrame(&seen, len(r.URL.Path), r.URL.Path, body)
			requests++
		}))
		if !bytes.HasPrefix(in, seen.Bytes()) || conn.out.Len() != requests*headerLen || !conn.closed {
			t.Errorf("saw %q, wrote %q, closed %v", &seen, &conn.out, conn.closed)
		}
	})
}

func TestAPanicEndsOnlyItsConnection(t *testing.T) {
	var conn script
	_ = writeFrame(&conn.in, 1, "/", nil)
	Serve(t.Context(), &conn, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(errDown) }))
	if conn.out.Len() != 0 || !conn.closed {
		t.Errorf("wrote %q, closed %v", &conn.out, conn.closed)
	}
}
