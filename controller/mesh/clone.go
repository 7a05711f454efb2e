package mesh

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"
)

// cloneTimeout bounds CheckClone, which delays the start of a node whose members are all off.
const cloneTimeout = 500 * time.Millisecond

// ErrCloned means that another machine runs as this node, so this one has to stop.
var ErrCloned = errors.New("this machine is a clone")

// Cloned returns the ErrCloned of a node. found says where the other machine is, as "at ADDRESS".
func Cloned(node, found string) error {
	return fmt.Errorf("%w: another machine runs as node %s, %s; to move the node, stop that machine first; to add this one, empty its node.data_dir and join under a new name", ErrCloned, node, found)
}

// DialVia is Dial by way of another member, which may reach another machine at the node's address.
func (m *Mesh) DialVia(ctx context.Context, via, node, alpn string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, m.cfg.HandshakeTimeout)
	defer cancel()
	return m.dialVia(ctx, via, node, alpn)
}

// CheckClone returns an ErrCloned if Twin finds a machine. The node's own port must not be open yet.
func CheckClone(ctx context.Context, cfg Config, former string) error {
	m, err := Dialer(cfg)
	if err != nil {
		return fmt.Errorf("look for another machine of this node: %w", err)
	}
	defer func() { _ = m.Close() }() // it has no port
	if where := m.Twin(ctx, former); where != "" {
		return Cloned(cfg.NodeName, where)
	}
	return nil
}

// Twin says where a machine with this node's certificate answers: at the address that the members
// have for it, or at the node's former address, which may be "". It returns "" if none does. m is a Dialer.
func (m *Mesh) Twin(ctx context.Context, former string) string {
	type result struct {
		where string
		err   error
	}
	ctx, cancel := context.WithTimeout(ctx, cloneTimeout)
	defer cancel()
	cfg := m.cfg
	results, tries, self := make(chan result, len(cfg.Members)+1), 0, cfg.NodeName
	try := func(where string, dial func() (net.Conn, error)) {
		tries++
		m.wg.Go(func() {
			_, err := dial() // the connection ends with m
			results <- result{where, err}
		})
	}
	moved := false
	for _, o := range append([]Member{{Name: self, Addr: former}}, cfg.Members...) {
		switch {
		case o.Name != self: // where both machines have the same address, only a member can reach the first
			try("according to node "+o.Name, func() (net.Conn, error) { return m.dialVia(ctx, o.Name, self, relayProtocol) })
		case o.Addr != "" && o.Addr != cfg.Addr:
			moved = true
			try("at "+o.Addr, func() (net.Conn, error) { return m.dialDirect(ctx, o.Addr, self, relayProtocol) })
		}
	}
	for range tries {
		switch r := <-results; {
		case r.err == nil:
			return r.where
		case errors.Is(r.err, errNoWay) && !moved: // a member has found nobody
			return ""
		}
	}
	return ""
}
