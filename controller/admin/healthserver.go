package admin

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"
)

// Limits of the metrics listener, which has no authentication and may face a network.
const (
	maxHealthConns     = 128 // see healthConns
	healthReadTimeout  = 5 * time.Second
	healthWriteTimeout = 10 * time.Second
)

// ServeHealth answers h, see Health, on l until ctx ends; then it returns nil. A
// connection carries one request, so an idle client holds none.
func ServeHealth(ctx context.Context, l net.Listener, h http.Handler, log *slog.Logger) error {
	s := &http.Server{
		Handler:           h,
		ReadHeaderTimeout: healthReadTimeout,
		ReadTimeout:       healthReadTimeout,
		WriteTimeout:      healthWriteTimeout,
		ConnState:         new(healthConns).track,
		MaxHeaderBytes:    8 << 10,
		ErrorLog:          slog.NewLogLogger(log.Handler(), slog.LevelWarn),
	}
	s.SetKeepAlivesEnabled(false)
	defer context.AfterFunc(ctx, func() { _ = s.Close() })()
	if err := s.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve %s: %w", l.Addr(), err)
	}
	return nil
}

// healthConns limits the open connections. One too many closes the oldest connection of
// the source that has the most, so a probe never waits behind idle clients.
type healthConns struct {
	mu   sync.Mutex
	open []healthConn // the oldest first
}

type healthConn struct {
	net.Conn
	source string
}

// track is an http.Server.ConnState.
func (h *healthConns) track(c net.Conn, state http.ConnState) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch state {
	case http.StateNew:
		source, _, _ := net.SplitHostPort(c.RemoteAddr().String()) // a TCP address has a port
		if h.open = append(h.open, healthConn{c, source}); len(h.open) > maxHealthConns {
			h.evict()
		}
	case http.StateClosed:
		h.open = slices.DeleteFunc(h.open, func(o healthConn) bool { return o.Conn == c })
	}
}

func (h *healthConns) evict() {
	count, most := map[string]int{}, 0
	for _, c := range h.open {
		count[c.source]++
		most = max(most, count[c.source])
	}
	i := slices.IndexFunc(h.open, func(c healthConn) bool { return count[c.source] == most })
	_ = h.open[i].Close()
	h.open = slices.Delete(h.open, i, i+1)
}
