// Package unary carries HTTP POST requests that are small, frequent and idempotent, with
// neither headers nor a goroutine between the caller and the socket. A connection has one
// request at a time, so a lost segment delays no other request.
//
// A frame is a 16-bit head, a 32-bit length, and that many bytes. In a request the head is
// the length of the path, which precedes the body. In a response it is the HTTP status.
//
// Failure modes: a malformed frame ends its connection. A request may be handled twice,
// and its handler does not learn that the caller has given up.
package unary

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"runtime/debug"
	"time"
)

const (
	headerLen = 6
	// maxFrame is the limit of a path and its body, and of a response, in bytes.
	maxFrame = 16 << 20
	// idleTimeout is how long the server waits for the next request.
	idleTimeout = 2 * time.Minute
)

var errTooLarge = errors.New("frame is larger than 16 MB")

func writeFrame(w io.Writer, head int, path string, body []byte) error {
	n := len(path) + len(body)
	if n > maxFrame {
		return errTooLarge
	}
	b := binary.BigEndian.AppendUint16(make([]byte, 0, headerLen+n), uint16(head))
	b = binary.BigEndian.AppendUint32(b, uint32(n))
	_, err := w.Write(append(append(b, path...), body...))
	return err
}

func readFrame(r io.Reader) (head int, data []byte, err error) {
	var header [headerLen]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return 0, nil, err
	}
	n := binary.BigEndian.Uint32(header[2:])
	if n > maxFrame {
		return 0, nil, errTooLarge
	}
	data = make([]byte, n)
	_, err = io.ReadFull(r, data)
	return int(binary.BigEndian.Uint16(header[:])), data, err
}

// Serve passes the requests of conn to h, with ctx as their context, until conn or ctx
// ends. It closes conn. As in net/http, a panic of h ends only the connection.
func Serve(ctx context.Context, conn net.Conn, h http.Handler) {
	defer abort(conn)
	defer func() {
		if what := recover(); what != nil {
			slog.Error("internal error: dropped one request", "what", what, "stack", string(debug.Stack()))
		}
	}()
	defer context.AfterFunc(ctx, func() { abort(conn) })()
	req := (&http.Request{Method: http.MethodPost, URL: new(url.URL), Header: http.Header{}}).WithContext(ctx)
	w := &response{header: http.Header{}}
	for {
		_ = conn.SetDeadline(time.Now().Add(idleTimeout)) // if this fails, so does the read
		n, data, err := readFrame(conn)
		if err != nil || n > len(data) {
			return
		}
		req.URL.Path, req.Body = string(data[:n]), io.NopCloser(bytes.NewReader(data[n:]))
		w.status, w.Buffer = http.StatusOK, bytes.Buffer{}
		h.ServeHTTP(w, req)
		if writeFrame(conn, w.status, "", w.Bytes()) != nil {
			return
		}
	}
}

type response struct {
	bytes.Buffer
	status int
	header http.Header // is not sent
}

func (r *response) Header() http.Header    { return r.header }
func (r *response) WriteHeader(status int) { r.status = status }

// abort closes conn without TLS's close_notify, which waits for a peer that does not read.
func abort(conn net.Conn) {
	if tls, ok := conn.(interface{ NetConn() net.Conn }); ok {
		conn = tls.NetConn()
	}
	_ = conn.Close()
}
