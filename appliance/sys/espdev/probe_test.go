//go:build integration || soak

package espdev

import (
	"errors"
	"net"
	"syscall"
	"testing"
)

func TestASuccessorResetsTheConnectionsOfASilentHandset(t *testing.T) {
	bothFamilies(t, func(t *testing.T, b bed) {
		s := b.agree(t, 1000)
		// A SYN that waits for neighbour discovery is sent twice. The second SYN-ACK would take the
		// one challenge ACK that Linux sends in 500 ms, and leave the reset to the next round.
		b.phone.tell(t, b.node, s.ID(), 1)
		b.node.tell(t, b.phone, s.ID(), 1)
		outgoing, _ := b.phone.connect(t, b.node, s.ID())
		_, incoming := b.node.connect(t, b.phone, s.ID())
		b.node.Close()
		last := b.node.Reports()[0].Sequence
		b.node.start(t, Open)
		must(t, b.node.Put(s, last))
		b.node.Probe(1)
		for _, c := range []net.Conn{outgoing, incoming} {
			if _, err := c.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
				t.Fatalf("want a reset, got %v", err)
			}
			must(t, c.Close())
		}

		near, far := b.phone.connect(t, b.node, s.ID())
		b.node.Probe(1)
		exchange(t, near, far)
	})
}
