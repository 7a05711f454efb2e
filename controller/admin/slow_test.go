package admin_test

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/admin"
	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
)

// one is a listener that gives out one connection.
type one struct {
	conns chan net.Conn
	done  chan struct{}
}

func (l one) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}
func (l one) Close() error   { close(l.done); return nil }
func (l one) Addr() net.Addr { return &net.UnixAddr{Name: "pipe"} }

// viewer is the node's end of a connection that keeps nothing for who does not read.
type viewer struct{ net.Conn }

func (viewer) Caller() (string, api.Role) { return "vera", api.Viewer }

// reader sends a request, and returns the end of the one who has to read the answer.
func reader(t *testing.T, src admin.Source, path string) net.Conn {
	near, far := net.Pipe()
	l := one{make(chan net.Conn, 1), make(chan struct{})}
	l.conns <- viewer{near}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- admin.Serve(ctx, l, admin.Handler(src), slog.New(slog.DiscardHandler)) }()
	t.Cleanup(func() {
		far.Close()
		cancel()
		<-done
	})
	if _, err := io.WriteString(far, "GET "+path+" HTTP/1.1\r\nHost: node\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	return far
}

func long() *admintest.Source {
	src := cluster()
	for range 500 {
		src.AuditTrail.Entries = append(src.AuditTrail.Entries, api.AuditEntry{Detail: strings.Repeat("x", 900)})
	}
	return src
}

func TestWhoDoesNotReadIsCutOff(t *testing.T) {
	for _, path := range []string{api.PathStatus, api.PathAudit, api.PathWatch} {
		t.Run(path, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := reader(t, long(), path)
				time.Sleep(11 * time.Second)
				_ = c.SetDeadline(time.Now().Add(time.Second))
				if _, err := io.Copy(io.Discard, c); err != nil {
					t.Errorf("the connection is still open: %v", err)
				}
			})
		})
	}
}

func TestWhoReadsSlowlyGetsAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		r, err := http.ReadResponse(bufio.NewReader(slow{reader(t, long(), api.PathAudit)}), nil)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Body.Close()
		var log api.AuditLog
		if err := json.NewDecoder(r.Body).Decode(&log); err != nil || len(log.Entries) != 500 || time.Since(begun) < 20*time.Second {
			t.Errorf("%d entries after %v, %v", len(log.Entries), time.Since(begun), err)
		}
	})
}

// slow reads 4 KB in half a second.
type slow struct{ io.Reader }

func (s slow) Read(b []byte) (int, error) {
	time.Sleep(500 * time.Millisecond)
	return s.Reader.Read(b[:min(len(b), 4<<10)])
}
