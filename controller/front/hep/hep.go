// Package hep sends copies of SIP messages to a collector such as Homer, in the
// Homer Encapsulation Protocol, version 3, over UDP or TCP.
//
// It does not decide what is captured: package front hands it the messages. It
// sends no RTCP or logs, and does not encrypt.
//
// Invariants: Capture never waits for the collector; memory is bounded by twice
// queueBytes; a payload is masked as by trace.Mask; every captured message is
// counted once, as sent or as dropped.
//
// Failure modes: messages are dropped while the queue is full, and between a failure
// of the connection and the next attempt. Nothing is sent twice.
package hep

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
)

// Config says where messages go and how the collector knows this node.
type Config struct {
	Collector string // HOST:PORT; empty: nothing is sent
	Transport string // udp or tcp
	CaptureID uint32
	Password  string // sent in clear in each packet; may be empty
	NodeName  string // may be empty
}

// Exporter sends messages to one collector. It is safe for concurrent use, and a
// nil Exporter is never enabled.
type Exporter struct {
	log  *slog.Logger
	dial func(ctx context.Context, network, address string) (net.Conn, error)

	sender atomic.Pointer[sender] // nil while there is no collector
	count  counters

	mu     sync.Mutex // serialises Configure and Close
	closed bool
}

// New returns an Exporter without a collector.
func New(log *slog.Logger) *Exporter {
	return &Exporter{log: log, dial: new(net.Dialer).DialContext}
}

// Configure replaces the configuration. If it differs, the connection is closed and
// what is queued is dropped.
func (e *Exporter) Configure(cfg Config) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if s := e.sender.Load(); e.closed || s != nil && s.cfg == cfg {
		return
	}
	var next *sender
	if cfg.Collector != "" {
		e.log.Info("sending SIP messages to the HEP collector", "collector", cfg.Collector, "transport", cfg.Transport)
		next = startSender(e, cfg)
	}
	e.replace(next)
}

// Close stops the Exporter for good.
func (e *Exporter) Close() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.closed = true
	e.replace(nil)
}

func (e *Exporter) replace(next *sender) {
	if old := e.sender.Swap(next); old != nil {
		old.stop()
	}
}

// Enabled reports whether there is a collector.
func (e *Exporter) Enabled() bool { return e != nil && e.sender.Load() != nil }

// Capture queues a copy of m with the current time, or counts it as dropped.
func (e *Exporter) Capture(m Message) {
	if s := e.sender.Load(); s != nil {
		s.queue.add(m)
	}
}
