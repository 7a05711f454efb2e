package api

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// A node closes a connection that is idle for a minute, and a change that crosses that is not repeated.
func TestAClientClosesAnIdleConnectionBeforeTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer func() { _ = far.Close() }()
		closed := make(chan struct{})
		go func() {
			defer close(closed)
			requests := bufio.NewReader(far)
			_, _ = http.ReadRequest(requests)
			_, _ = io.WriteString(far, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}")
			_, _ = requests.ReadByte() // until the client closes
		}()
		c := Over("a pipe", func(context.Context) (net.Conn, error) { return near, nil })
		if _, err := c.Access(t.Context()); err != nil {
			t.Fatal(err)
		}
		select {
		case <-closed:
		case <-time.After(50 * time.Second):
			t.Error("the connection is still open")
		}
	})
}
