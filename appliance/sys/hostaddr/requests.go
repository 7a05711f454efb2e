package hostaddr

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// The helper takes requests at a Unix socket beside the lease files: one JSON value on each
// connection. It answers with a JSON string, the error or "".

const (
	socketName      = "helper.sock"
	requestTimeout  = 2 * time.Second
	maxRequestBytes = 16 << 10
	maxPeers        = 200 // of one request
	maxPorts        = 16
	probesPerSecond = 5000
)

// Prober is the part of Kernel that helps peers to reconnect. It is safe for concurrent use.
type Prober interface {
	Probe(local netip.AddrPort, peers []netip.AddrPort) error
	DropRefusals(a netip.Addr, ports []uint16) error
}

// ProberHere returns the Prober for the addresses of Here.
func ProberHere() Prober {
	if dir := os.Getenv(LeasesVariable); dir != "" {
		return helperClient(filepath.Join(dir, socketName))
	}
	return Kernel{}
}

// request is for DropRefusals if it has Ports, else for Probe.
type request struct {
	Address netip.Addr
	Ports   []uint16         `json:",omitempty"`
	Port    uint16           `json:",omitempty"`
	Peers   []netip.AddrPort `json:",omitempty"`
}

// helperClient is the path of the helper's socket.
type helperClient string

func (h helperClient) Probe(local netip.AddrPort, peers []netip.AddrPort) error {
	r := request{Address: local.Addr(), Port: local.Port()}
	if len(peers) == 0 {
		return h.ask(r)
	}
	for r.Peers = range slices.Chunk(peers, maxPeers) {
		if err := h.ask(r); err != nil {
			return err
		}
	}
	return nil
}

func (h helperClient) DropRefusals(a netip.Addr, ports []uint16) error {
	return h.ask(request{Address: a, Ports: ports})
}

func (h helperClient) ask(r request) error {
	var failure string
	c, err := net.DialTimeout("unix", string(h), requestTimeout)
	if err == nil {
		defer func() { _ = c.Close() }()
		_ = c.SetDeadline(time.Now().Add(requestTimeout))
		if err = json.NewEncoder(c).Encode(r); err == nil {
			err = json.NewDecoder(c).Decode(&failure)
		}
	}
	if err != nil {
		return fmt.Errorf("ask the address helper: %w", err)
	}
	if failure != "" {
		return errors.New(failure)
	}
	return nil
}

// requestServer acts only for addresses that the helper has added, and at a bounded rate.
type requestServer struct {
	prober Prober
	limit  *rate.Limiter
	held   sync.Map // keys are netip.Addr
}

func newRequestServer(p Prober) *requestServer {
	return &requestServer{prober: p, limit: rate.NewLimiter(probesPerSecond, maxPeers)}
}

// track follows the helper's addresses.
func (s *requestServer) track(event hookEvent, a netip.Addr) {
	if event == take {
		s.held.Store(a, true)
	} else {
		s.held.Delete(a)
	}
}

// start serves in the background until stop is called.
func (s *requestServer) start(dir string) (stop func(), err error) {
	path := filepath.Join(dir, socketName)
	_ = os.Remove(path) // that of a killed helper
	l, err := net.Listen("unix", path)
	if err != nil {
		return nil, fmt.Errorf("take the node's requests: %w", err)
	}
	var wg sync.WaitGroup
	for range 2 { // a change of nftables takes a while, and must not delay the probes
		wg.Go(func() { s.serve(l) })
	}
	return func() { _ = l.Close(); wg.Wait() }, nil
}

func (s *requestServer) serve(l net.Listener) {
	for {
		c, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			time.Sleep(aliveEvery) // out of descriptors or memory
			continue
		}
		_ = c.SetDeadline(time.Now().Add(requestTimeout))
		failure := ""
		if err := s.handle(c); err != nil {
			failure = err.Error()
		}
		_ = json.NewEncoder(c).Encode(failure) // the node reports a missing answer
		_ = c.Close()
	}
}

func (s *requestServer) handle(in io.Reader) error {
	var r request
	if err := json.NewDecoder(io.LimitReader(in, maxRequestBytes)).Decode(&r); err != nil {
		return fmt.Errorf("read a request of at most %d bytes: %w", maxRequestBytes, err)
	}
	if len(r.Peers) > maxPeers || len(r.Ports) > maxPorts {
		return fmt.Errorf("a request may have %d peers or %d ports", maxPeers, maxPorts)
	}
	if err := s.limit.WaitN(context.Background(), max(len(r.Peers), 1)); err != nil {
		return err
	}
	if _, held := s.held.Load(r.Address); !held {
		return fmt.Errorf("the address helper does not hold %s", r.Address)
	}
	if len(r.Ports) > 0 {
		return s.prober.DropRefusals(r.Address, r.Ports)
	}
	return s.prober.Probe(netip.AddrPortFrom(r.Address, r.Port), r.Peers)
}
