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

// dial returns when the server has accepted the connection.
func (l *pipeListener) dial(t *testing.T, request string) net.Conn {
	client, server := net.Pipe()
	t.Cleanup(func() { _ = client.Close() })
	l.conns <- server
	go func() { _, _ = io.WriteString(client, request) }() // fails where the server hangs up first
	return client
}

func startHealth(t *testing.T) *pipeListener {
	l := &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}
	metrics := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(make([]byte, 1<<20)) })
	ok := func() error { return nil }
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- ServeHealth(ctx, l, Health(metrics, ok, ok), slog.New(slog.DiscardHandler)) }()
	t.Cleanup(func() {
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return l
}

const livez = "GET /livez HTTP/1.1\r\nHost: n\r\n\r\n"

func TestSlowClientsHoldTheMetricsListenerOnlyUntilATimeout(t *testing.T) {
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
			for range maxHealthConns {
				l.dial(t, tc.request)
			}
			response, _ := io.ReadAll(l.dial(t, livez))
			if took := time.Since(start); !strings.HasSuffix(string(response), "ok\n") || took != tc.timeout {
				t.Errorf("behind clients that %s: %q after %v, want ok after %v", name, response, took, tc.timeout)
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
			response, _ := io.ReadAll(startHealth(t).dial(t, request+"\r\nHost: n\r\n\r\n"))
			if !strings.HasPrefix(string(response), "HTTP/1.1 "+want) {
				t.Errorf("%.30q: got %q, want %s", request, response, want)
			}
		})
	}
}
