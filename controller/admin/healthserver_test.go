package admin

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// pipeListener hands out in-memory connections, so that timeouts run in virtual time.
type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error   { l.once.Do(func() { close(l.closed) }); return nil }
func (l *pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

// sourced is a connection from 192.0.2.host.
type sourced struct {
	net.Conn
	host byte
}

func (c sourced) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, c.host)} }

// dial returns when the server has accepted the connection.
func (l *pipeListener) dial(t *testing.T, host byte, request string) net.Conn {
	client, server := net.Pipe()
	t.Cleanup(func() { _ = client.Close() })
	l.conns <- sourced{server, host}
	go func() { _, _ = io.WriteString(client, request) }() // fails where the server hangs up first
	return client
}

func startHealth(t *testing.T) *pipeListener {
	l := &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}
	metrics := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(make([]byte, 1<<20)) })
	ok := func() error { return nil }
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- ServeHealth(ctx, l, Health(metrics, ok, ok, ok), slog.New(slog.DiscardHandler)) }()
	t.Cleanup(func() {
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return l
}

const livez = "GET /livez HTTP/1.1\r\nHost: n\r\n\r\n"

func TestSlowClientsDelayNoProbeAndAreLimited(t *testing.T) {
	for name, tc := range map[string]struct {
		request string
		timeout time.Duration
	}{
		"send nothing":            {"", healthReadTimeout},
		"do not end their header": {"GET /metrics HTTP/1.1\r\nHost: n\r\n", healthReadTimeout},
		"do not read":             {"GET /metrics HTTP/1.1\r\nHost: n\r\n\r\n", healthWriteTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			l, start := startHealth(t), time.Now()
			other := l.dial(t, 2, "")
			var slow []net.Conn
			for range 3 * maxHealthConns {
				slow = append(slow, l.dial(t, 1, tc.request))
			}
			go func() { _, _ = io.WriteString(other, livez) }() // a failure shows in the response
			for _, probe := range []net.Conn{l.dial(t, 1, livez), other} {
				response, _ := io.ReadAll(probe)
				if took := time.Since(start); !strings.HasSuffix(string(response), "ok\n") || took != 0 {
					t.Errorf("behind clients that %s: %q after %v, want ok at once", name, response, took)
				}
			}
			open := func() (n int) {
				synctest.Wait()
				for _, c := range slow {
					if c.SetDeadline(time.Time{}) == nil { // fails when either end of a pipe is closed
						n++
					}
				}
				return n
			}
			time.Sleep(tc.timeout - time.Millisecond)
			before := open()
			time.Sleep(time.Millisecond)
			if after := open(); before != maxHealthConns-2 || after != 0 {
				t.Errorf("clients that %s have %d connections before the timeout and %d after it", name, before, after)
			}
		})
	}
}

func TestTheMetricsListenerServesNothingElse(t *testing.T) {
	for request, want := range map[string]string{
		"GET /readyz HTTP/1.1":       "200",
		"GET /v1/status HTTP/1.1":    "404",
		"GET /debug/pprof/ HTTP/1.1": "404",
		"POST /metrics HTTP/1.1":     "405",
		"OPTIONS sip:a@b SIP/2.0":    "400",

		"GET /livez HTTP/1.1\r\nX: " + strings.Repeat("x", 20<<10): "431",
	} {
		synctest.Test(t, func(t *testing.T) {
			response, _ := io.ReadAll(startHealth(t).dial(t, 1, request+"\r\nHost: n\r\n\r\n"))
			if !strings.HasPrefix(string(response), "HTTP/1.1 "+want) {
				t.Errorf("%.30q: got %q, want %s", request, response, want)
			}
		})
	}
}
