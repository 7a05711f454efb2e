package mesh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	relayProtocol = "bw-relay/1"
	maxRelays     = 256 // connections that a node carries for others at a time
	relayDial     = time.Second
	maxNodeName   = 255
)

// errNoWay is a peer's answer that it cannot relay just now.
var errNoWay = errors.New("the relay has no route to the node")

// serveRelays connects nodes that cannot reach each other. It carries bytes:
// the two ends make their own TLS connection over it, so that each proves to
// the other who it is, and who relays reads nothing. It dials members only, and
// only directly, so there are never two relays in a row.
func (m *Mesh) serveRelays(l net.Listener) {
	defer m.wg.Done()
	room := make(chan struct{}, maxRelays)
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		select {
		case room <- struct{}{}:
		default:
			_ = c.Close()
			continue
		}
		m.wg.Add(1)
		go func() {
			defer m.wg.Done()
			defer func() { <-room }()
			m.relay(c)
		}()
	}
}

// relay carries one connection until one of its ends does.
func (m *Mesh) relay(from net.Conn) {
	defer from.Close()
	to, err := m.relayTo(from)
	if err != nil {
		if m.ctx.Err() == nil {
			m.log.Debug("mesh does not relay", "for", PeerNode(from), "err", err)
		}
		return
	}
	defer to.Close()
	defer m.carry(PeerNode(from), to.hop)()
	var wg sync.WaitGroup
	defer wg.Wait()
	end := func() { // that of one is the end of both
		_ = from.Close()
		_ = to.Close()
	}
	wg.Go(func() {
		defer end()
		_, _ = io.Copy(to, from)
	})
	defer end()
	// The kernel of a node that stands still takes connections, too: only an answer counts.
	if _, err := io.CopyN(from, to, 1); err == nil {
		m.stir()
		_, _ = io.Copy(from, to)
	}
}

// relayTo reads where a connection is to go, and dials that.
func (m *Mesh) relayTo(from net.Conn) (*tracked, error) {
	ctx, cancel := context.WithTimeout(m.ctx, relayDial)
	defer cancel()
	_ = from.SetDeadline(time.Now().Add(m.cfg.HandshakeTimeout))
	node, err := readName(from)
	if err != nil {
		return nil, err
	}
	w := m.ways()[node]
	if w == nil {
		return nil, fmt.Errorf("node %q has no port", node)
	}
	if w.down() {
		return nil, fmt.Errorf("the relay's link to node %s is down too", node)
	}
	raw, err := m.cfg.Machine.Dial(ctx, m.dialer, "tcp", w.addr)
	if err != nil {
		return nil, err
	}
	to, err := m.track(raw, node, "")
	if err != nil {
		return nil, err
	}
	if _, err := from.Write([]byte{accepted}); err != nil {
		_ = to.Close()
		return nil, err
	}
	_ = from.SetDeadline(time.Time{})
	return to, nil
}

// carry counts a connection that this node carries for two others, until it is
// told that it ended.
func (m *Mesh) carry(one, other string) (ended func()) {
	c := cutBetween(one, other)
	add := func(n int) {
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.carried[c] += n; m.carried[c] == 0 {
			delete(m.carried, c)
		}
	}
	add(1)
	return func() { add(-1) }
}

// Cut is a way between two nodes, sorted by name.
type Cut struct{ One, Other string }

func cutBetween(a, b string) Cut { return Cut{min(a, b), max(a, b)} }

// Cuts lists the ways that are gone round, as far as this node is at one end of
// them or in between. One that was mended is listed for up to a minute.
func (m *Mesh) Cuts() []Cut {
	m.mu.Lock()
	all := maps.Clone(m.carried)
	m.mu.Unlock()
	for node, w := range m.ways() {
		if via, _ := w.now(); via != "" {
			all[cutBetween(m.cfg.NodeName, node)]++
		}
	}
	return slices.SortedFunc(maps.Keys(all), func(a, b Cut) int {
		return cmp.Or(strings.Compare(a.One, b.One), strings.Compare(a.Other, b.Other))
	})
}

func readName(r io.Reader) (string, error) {
	var length [1]byte
	if _, err := io.ReadFull(r, length[:]); err != nil {
		return "", err
	}
	name := make([]byte, length[0])
	_, err := io.ReadFull(r, name)
	return string(name), err
}

// dialRound opens a connection of bytes to a node by way of another one.
func (m *Mesh) dialRound(ctx context.Context, via, node string) (net.Conn, error) {
	w := m.ways()[via]
	if w == nil || len(node) > maxNodeName {
		return nil, fmt.Errorf("no route to node %s via %q", node, via)
	}
	c, err := m.dialDirect(ctx, w.addr, via, relayProtocol)
	if err != nil {
		return nil, fmt.Errorf("via node %s: %w", via, err)
	}
	stop := context.AfterFunc(ctx, func() { _ = c.Close() })
	_, err = c.Write(append([]byte{byte(len(node))}, node...))
	var answer [1]byte
	if err == nil {
		_, err = io.ReadFull(c, answer[:])
	}
	if err != nil {
		err = errors.Join(errNoWay, err)
	} else if answer[0] != accepted {
		err = errNoWay
	}
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err != nil {
		_ = c.Close()
		return nil, fmt.Errorf("via node %s: %w", via, err)
	}
	return c, nil
}
