package overlay

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// stalling is the connection of a process that stalls once, before it reads.
type stalling struct {
	net.Conn
	once *sync.Once
}

func (s stalling) Read(b []byte) (int, error) {
	s.once.Do(func() { time.Sleep(3 * heartbeatTimeout) })
	return s.Conn.Read(b)
}

// lingering is the connection of a goroutine that runs late after each write.
type lingering struct{ net.Conn }

func (l lingering) Write(b []byte) (int, error) {
	defer time.Sleep(100 * time.Millisecond)
	return l.Conn.Write(b)
}

// A join opens a link right after its first connection, which only asks for the hello.
func TestALinkOutlivesTheConnectionBeforeIt(t *testing.T) {
	inNetwork(t, func(t *testing.T, w *network) {
		ring := w.ring(2)
		from, to := ring[1], ring[0]
		client, server := net.Pipe()
		var wg sync.WaitGroup
		defer wg.Wait()
		wg.Go(func() { _ = to.serveInbound(t.Context(), func() {}, lingering{server}) })
		probe := tls.Client(client, from.tlsConfig())
		must(t, writeFrame(probe, hello{Self: from.name[:len(from.name)-1], Clock: time.Now().Unix(), Instance: 1, Revision: revision}))
		must(t, readFrame(probe, new(hello)))
		must(t, client.Close())

		link := w.link(from, to, 0)
		defer func() { _ = link.NetConn().Close() }()
		for beats := 0; beats < 4; {
			var f frame
			if err := readFrame(link, &f); err != nil {
				t.Fatalf("the link has no four heartbeats: %v", err)
			}
			if f.Beat != nil {
				beats++
			}
		}
	})
}

func TestAStallOfItsOwnDoesNotMakeAPNTakeAPeerForDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, peer := net.Pipe()
		start := time.Now()
		go func() { _, _ = peer.Write([]byte{0}) }() // its last heartbeat
		var m meter
		m.start(stalling{ours, new(sync.Once)}, 0, false)
		_, err := m.Read(make([]byte, 1))
		must(t, err)
		m.expect(time.Now())
		_, err = io.Copy(io.Discard, &m)
		heard, _, _ := m.state()
		if !errors.Is(err, os.ErrDeadlineExceeded) || heard.Sub(start) != 3*heartbeatTimeout || time.Since(heard) != heartbeatTimeout {
			t.Errorf("heard after %v, and down %v later: %v", heard.Sub(start), time.Since(heard), err)
		}
		_ = peer.Close()
	})
}
