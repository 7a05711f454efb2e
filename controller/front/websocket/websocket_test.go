package websocket

import (
	"bufio"
	"errors"
	"io"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"

	"bellwether/cscf/sipmsg"
)

const request = "GET /ws HTTP/1.1\r\nHost: sip.test\r\nUpgrade: WebSocket\r\nConnection: keep-alive, Upgrade\r\n" +
	"Sec-WebSocket-Key: AAECAwQFBgcICQoLDA0ODw==\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Protocol: chat, sip\r\n" +
	"Sec-WebSocket-Extensions: permessage-deflate\r\n\r\n"

// masked returns a client's frame.
func masked(first byte, payload string) string {
	b := appendFrame(nil, 0, []byte(payload))
	b[0], b[1] = first, b[1]|maskBit
	b = append(b[:len(b)-len(payload)], "mask"...)
	for i := range len(payload) {
		b = append(b, payload[i]^"mask"[i%4])
	}
	return string(b)
}

type result struct {
	messages   []string
	output     string
	err        error
	incomplete bool
}

func readInPieces(t *testing.T, input string, size int) (r result) {
	t.Helper()
	var s Server
	pushed := 0
	for piece := range slices.Chunk([]byte(input), size) {
		s.Push(piece)
		var m []byte
		for m, r.err = s.Next(); m != nil; m, r.err = s.Next() {
			r.messages = append(r.messages, string(m))
		}
		clear(piece) // the caller reuses its buffer
		r.output += string(s.Output())
		r.incomplete = r.err == nil && s.Incomplete()
		if pushed += len(piece); s.Held() > 2*min(pushed, sipmsg.MaxSize)+16 || !s.Incomplete() && s.Held() > 0 {
			t.Fatalf("%d bytes are held after %d", s.Held(), pushed)
		}
	}
	return r
}

// read reads the input at once and in pieces, which must have the same result.
func read(t *testing.T, input string) result {
	t.Helper()
	whole := readInPieces(t, input, len(input)+1)
	for _, size := range []int{1, 7} {
		if split := readInPieces(t, input, size); !reflect.DeepEqual(split, whole) {
			t.Fatalf("in pieces of %d: %+v\nat once: %+v", size, split, whole)
		}
	}
	return whole
}

// RFC 7118 (§4.1): the handshake must offer the subprotocol sip; a wrong one gets an HTTP
// response that names the cause.
func TestHandshake(t *testing.T) {
	for _, c := range []struct {
		name, old, new string
		status         int
		text           string
	}{
		{"a browser's request", "", "", 101, "Sec-WebSocket-Protocol: sip\r\n"},
		{"line feeds alone", "\r", "", 101, "Upgrade: websocket"},
		{"another subprotocol", "chat, sip", "gossip", 400, "subprotocol sip"},
		{"a request for a page", "Upgrade: WebSocket\r\n", "", 426, "SIP over WebSocket"},
		{"a reverse proxy that drops Connection", ", Upgrade", "", 426, "Connection\n"},
		{"an old version", ": 13", ": 8", 426, "Sec-WebSocket-Version: 13"},
		{"a short key", "AAEC", "", 400, "Sec-WebSocket-Key"},
		{"POST", "GET", "POST", 405, "Allow: GET"},
		{"a body", "Host:", "Transfer-Encoding: chunked\r\nHost:", 400, "body"},
		{"SIP", "GET /ws HTTP/1.1", "OPTIONS sip:a SIP/2.0", 400, "not HTTP"},
		{"TLS", request, "\x16\x03\x01", 400, "not HTTP"},
		{"a long header", "chat", strings.Repeat("x,", maxHandshake), 431, "16 kB"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := read(t, strings.ReplaceAll(request, c.old, c.new))
			resp, err := http.ReadResponse(bufio.NewReader(strings.NewReader(r.output)), nil)
			if err != nil {
				t.Fatal(err)
			}
			_, err = io.ReadAll(resp.Body)
			if errors.Join(err, resp.Body.Close()) != nil || resp.StatusCode != c.status || !strings.Contains(r.output, c.text) ||
				strings.Contains(r.output, "deflate") || errors.Is(r.err, ErrHandshake) != (c.status != 101) {
				t.Errorf("got %+v", r)
			}
		})
	}
}

// RFC 6455 (§5): text, binary and fragmented messages are read, and Ping and Close are answered.
func TestFrames(t *testing.T) {
	largest := strings.Repeat("x", sipmsg.MaxSize)
	for _, c := range []struct {
		name, input string
		want        result
	}{
		{"text, nothing and binary", masked(0x81, "a") + masked(0x81, "") + masked(0x82, "\xff"), result{messages: []string{"a", "\xff"}}},
		{"the largest message", masked(0x81, largest), result{messages: []string{largest}}},
		{"a Ping inside a character", masked(0x01, "\xc3") + masked(0x89, "hi") + masked(0, "\xa4") + masked(0x80, ""), result{messages: []string{"ä"}, output: "\x8a\x02hi"}},
		{"an unsolicited Pong", masked(0x8a, "hi"), result{}},
		{"an empty first fragment", masked(0x01, ""), result{incomplete: true}},
		{"a length without its payload", masked(0x81, largest)[:20], result{incomplete: true}},
		{"a message after Close", masked(0x88, "\x03\xe9bye") + masked(0x81, "a"), result{output: "\x88\x02\x03\xe9", err: ErrClosed}},
		{"Close without a status", masked(0x88, ""), result{output: "\x88\x00", err: ErrClosed}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := read(t, request+c.input)
			if _, r.output, _ = strings.Cut(r.output, "\r\n\r\n"); !reflect.DeepEqual(r, c.want) {
				t.Errorf("got %+v, want %+v", r, c.want)
			}
		})
	}
}

// RFC 6455 (§7.4.1): a malformed or oversized frame is answered by a Close frame with the cause.
func TestMalformedFrames(t *testing.T) {
	for _, c := range []struct {
		name, input string
		status      int
	}{
		{"no mask", "\x81\x01a", 1002},
		{"compressed", masked(0xc1, "a"), 1002},
		{"a reserved data opcode", masked(0x83, "a"), 1002},
		{"a reserved control opcode", masked(0x8b, "a"), 1002},
		{"a continuation of nothing", masked(0x80, "a"), 1002},
		{"a message inside a message", masked(0x01, "a") + masked(0x81, "b"), 1002},
		{"a fragmented Ping", masked(0x09, "a"), 1002},
		{"a long Ping", masked(0x89, strings.Repeat("x", 126)), 1002},
		{"half a status", masked(0x88, "\x03"), 1002},
		{"a reserved status", masked(0x88, "\x03\xed"), 1002},
		{"text in Latin-1", masked(0x81, "\xe4"), 1007},
		{"the largest length", "\x81" + strings.Repeat("\xff", 13), 1009},
		{"fragments above the limit", masked(0x01, strings.Repeat("x", sipmsg.MaxSize)) + masked(0x80, "x"), 1009},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := read(t, request+c.input)
			_, frame, _ := strings.Cut(r.output, "\r\n\r\n")
			if r.err == nil || r.messages != nil || frame[0] != 0x88 || int(frame[2])<<8|int(frame[3]) != c.status {
				t.Errorf("got %q, %v and %q", r.messages, r.err, frame)
			}
		})
	}
}

func FuzzServer(f *testing.F) {
	f.Add(request, masked(0x01, "a")+masked(0x89, "hi")+masked(0x80, strings.Repeat("b", 130))+masked(0x88, "\x03\xe8"))
	f.Fuzz(func(t *testing.T, handshake, frames string) {
		for _, input := range []string{handshake + frames, request + frames} {
			if r := read(t, input); r.err != nil && r.output == "" {
				t.Errorf("%v without an answer", r.err)
			}
		}
	})
}
