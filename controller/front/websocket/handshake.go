package websocket

import (
	"bufio"
	"bytes"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

const (
	maxHandshake = 16 << 10 // bytes; a browser adds all its cookies for the host
	keyGUID      = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
	keyBytes     = 16
)

// handshake collects the client's HTTP request, and answers it when it is complete.
func (s *Server) handshake() error {
	for len(s.in) > 0 {
		if len(s.message) == 0 && (s.in[0] < 'A' || s.in[0] > 'Z') {
			return s.refuse(http.StatusBadRequest, "the request is not HTTP; this port is for SIP over WebSocket (RFC 7118)")
		}
		n := bytes.IndexByte(s.in, '\n') + 1
		if n == 0 {
			n = len(s.in)
		}
		if len(s.message)+n > maxHandshake {
			return s.refuse(http.StatusRequestHeaderFieldsTooLarge, "the request exceeds 16 kB; send fewer cookies")
		}
		s.message = append(s.message, s.take(n)...)
		if bytes.HasSuffix(s.message, []byte("\n\r\n")) || bytes.HasSuffix(s.message, []byte("\n\n")) {
			return s.upgrade()
		}
	}
	return nil
}

// upgrade answers a complete request (RFC 6455 §4.2, RFC 7118 §4.1). Any path and any Origin
// will do: a connection has no rights before its user has answered a SIP challenge.
func (s *Server) upgrade() error {
	r, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(s.message)))
	if err != nil || r.Proto != "HTTP/1.1" || r.Host == "" {
		return s.refuse(http.StatusBadRequest, "the request is not HTTP/1.1; this port is for SIP over WebSocket (RFC 7118)")
	}
	key := strings.Join(r.Header.Values("Sec-WebSocket-Key"), ",")
	nonce, err := base64.StdEncoding.DecodeString(key)
	protocol := element(r.Header, "Sec-WebSocket-Protocol", "sip")
	switch {
	case r.Method != http.MethodGet:
		return s.refuse(http.StatusMethodNotAllowed, "this port is for SIP over WebSocket (RFC 7118); use GET", "Allow: GET")
	case element(r.Header, "Upgrade", "websocket") == "" || element(r.Header, "Connection", "upgrade") == "":
		return s.refuse(http.StatusUpgradeRequired, "this port is for SIP over WebSocket (RFC 7118); send the headers Upgrade and Connection", "Upgrade: websocket")
	case r.Header.Get("Sec-WebSocket-Version") != "13":
		return s.refuse(http.StatusUpgradeRequired, "the WebSocket version is not supported; use 13", "Upgrade: websocket", "Sec-WebSocket-Version: 13")
	case err != nil || len(nonce) != keyBytes:
		return s.refuse(http.StatusBadRequest, "Sec-WebSocket-Key is missing or malformed; send 16 bytes in base64")
	case r.ContentLength != 0:
		return s.refuse(http.StatusBadRequest, "the request has a body; send none")
	case protocol == "":
		return s.refuse(http.StatusBadRequest, `the subprotocol sip is not offered; open the socket as new WebSocket(url, "sip")`)
	}
	accept := sha1.Sum([]byte(key + keyGUID))
	s.out = fmt.Appendf(s.out, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"+
		"Sec-WebSocket-Accept: %s\r\nSec-WebSocket-Protocol: %s\r\n\r\n", base64.StdEncoding.EncodeToString(accept[:]), protocol)
	s.open, s.message = true, nil
	return nil
}

// element finds a token in a header's list, in any letter case, and returns it as it is written.
func element(h http.Header, name, token string) string {
	for e := range strings.SplitSeq(strings.Join(h.Values(name), ","), ",") {
		if e = strings.TrimSpace(e); strings.EqualFold(e, token) {
			return e
		}
	}
	return ""
}

func (s *Server) refuse(status int, cause string, headers ...string) error {
	s.out = refusal(status, cause, headers...)
	return ErrHandshake
}

// NeedsTLS returns the answer for a client that sends clear text to a port for wss.
func NeedsTLS() []byte {
	return refusal(http.StatusBadRequest, "this port needs TLS; connect by wss://")
}

func refusal(status int, cause string, headers ...string) []byte {
	headers = slices.Concat(headers, []string{"Connection: close", "Content-Type: text/plain"})
	return fmt.Appendf(nil, "HTTP/1.1 %d %s\r\n%s\r\nContent-Length: %d\r\n\r\n%s\n",
		status, http.StatusText(status), strings.Join(headers, "\r\n"), len(cause)+1, cause)
}
