package wire

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func dialUnix(t *testing.T) (client, server net.Conn) {
	l := must(net.Listen("unix", filepath.Join(t.TempDir(), "s")))
	defer func() { _ = l.Close() }()
	client, server = must(net.Dial("unix", l.Addr().String())), must(l.Accept())
	t.Cleanup(func() { _, _ = client.Close(), server.Close() })
	return client, server
}

func TestPipesAreAConnection(t *testing.T) {
	client, server := dialUnix(t)
	a, b := NewStream(must(OfferPipes(client))), NewStream(AcceptPipes(server))
	defer func() { _ = b.Close() }()
	sent, got := make([]byte, 4*pipeBytes), make([]byte, 4*pipeBytes)
	for _, way := range [][2]*Stream{{a, b}, {b, a}} {
		must(rand.Read(sent))
		written := make(chan int)
		go func() { written <- must(way[0].Write(sent[way[0].Offer(sent):])) }()
		if _, err := io.ReadFull(way[1], got); <-written == len(sent) || err != nil || !bytes.Equal(got, sent) {
			t.Fatalf("Offer took nothing, or other bytes arrived: %v", err)
		}
	}
	_ = a.SetDeadline(time.Now())
	if _, err := a.Read(got); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("read after the deadline: %v", err)
	}
	_ = a.Close()
	if _, err := b.Read(got); !errors.Is(err, io.EOF) {
		t.Errorf("read from a closed peer: %v", err)
	}
	if _, err := b.Write(got); err == nil {
		t.Error("a write to a closed peer succeeds")
	}
}

func TestPeerWithoutPipes(t *testing.T) {
	for sent, want := range map[string]string{"hello": "hello", "\xffno descriptors": ""} {
		client, server := dialUnix(t)
		must(client.Write([]byte(sent)))
		_ = client.Close()
		if got, _ := io.ReadAll(AcceptPipes(server)); string(got) != want {
			t.Errorf("%q is read as %q, want %q", sent, got, want)
		}
	}
}
