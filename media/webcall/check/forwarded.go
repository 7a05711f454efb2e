package check

import (
	"net/http"
	"strings"
)

// ForwardedHeader in a WebSocket's request asks a proxy how it takes X-Forwarded-For. The
// response has it with one of the values below.
const ForwardedHeader = "Bellwether-Forwarded"

// The values of ForwardedHeader.
const (
	ForwardedAbsent    = "absent"
	ForwardedUntrusted = "untrusted"
	ForwardedTrusted   = "trusted"
)

// forwarded warns of a reverse proxy that hides the visitors' addresses. One that adds no header
// shows by ending TLS, or by naming itself, which a node does not.
func (s Site) forwarded(base string, response http.Header) []finding {
	const what, shared = "websocket", ", so all visitors share the limits of one"
	proxied := response.Get("Server") != "" || strings.HasPrefix(base, "https:") && !s.TLS
	switch taken := response.Get(ForwardedHeader); {
	case taken == ForwardedUntrusted:
		return []finding{warning(what, "the reverse proxy is not trusted"+shared, "name its address in webcall.trusted_proxies (--trusted-proxy)")}
	case taken == ForwardedAbsent && proxied:
		return []finding{warning(what, "the reverse proxy sends no X-Forwarded-For"+shared, "let it add that header (nginx: proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for)")}
	}
	return nil
}
