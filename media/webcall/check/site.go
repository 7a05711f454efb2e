package check

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"

	"bellwether/controller/state"
	"bellwether/media/webcall/protocol"
	"bellwether/media/webcall/widget"
)

// Site is the proxy as a browser sees it.
type Site struct {
	URL, BalancerURL string // end in "/"; the latter may be ""
	Origins          []string
	Media            netip.AddrPort // of the ICE candidates
	Address          netip.Addr     // of this machine; behind a NAT not that of Media
	BalancerPort     uint16         // 0: there is none
	TLS, TURN        bool
	Trial            bool // URL is the proxy's own port, with the built-in certificate

	// For tests; nil: the system's.
	roots *x509.CertPool
	dial  dialFunc
}

func (s Site) check(ctx context.Context) []finding {
	all, at := s.visit(ctx, s.URL, "webcall.url", s.Media.Port())
	if s.BalancerURL != "" {
		more, _ := s.visit(ctx, s.BalancerURL, "webcall.balancer_url", cmp.Or(s.BalancerPort, s.Media.Port()))
		all = append(all, more...)
	} else if s.BalancerPort != 0 {
		all = append(all, skipped("widget", "the URL of the balancers is not known", "set webcall.balancer_url"))
	}
	return append(all, s.origins(), s.media(at))
}

// visit does at a URL what a page does before its call. at is the address that it connected to.
func (s Site) visit(ctx context.Context, base, key string, port uint16) (all []finding, at netip.Addr) {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	var inside atomic.Bool
	client := &http.Client{
		// The certificate is verified below, so that a bad one hides no other finding. Nothing secret is sent.
		Transport:     &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DialContext: s.dialer(&inside), DisableKeepAlives: true, MaxResponseHeaderBytes: 64 << 10},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	trace := &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) {
		remote, _ := netip.ParseAddrPort(c.Conn.RemoteAddr().String())
		at = remote.Addr().Unmap()
	}}
	var resp *http.Response
	req, err := http.NewRequestWithContext(httptrace.WithClientTrace(ctx, trace), http.MethodGet, base+"widget.js", nil)
	if err == nil {
		resp, err = client.Do(req)
	}
	if err != nil {
		return []finding{notLoaded(base, key, err), skipped("certificate", "the URL was not reached", ""), skipped("websocket", "the URL was not reached", "")}, at
	}
	defer func() { _ = resp.Body.Close() }()
	if inside.Load() {
		all = append(all, warning("widget", fmt.Sprintf("this machine does not reach its public address, so %s is tried at %v", base, s.Address),
			"open the URL from outside; a NAT without hairpinning does no harm, a closed port does"))
	}
	forward := fmt.Sprintf("let the reverse proxy forward all paths below %s to %s", base, s.upstream(port))
	script := loaded(resp, key, forward)
	socket, header := webSocket(ctx, client, base)
	if script.Do == forward && socket.Do != "" {
		socket.Do = forward
	}
	return slices.Concat(all, []finding{script, s.certificate(req.URL, resp.TLS, time.Now()), socket}, s.forwarded(base, header)), at
}

// upstream is the URL at which the node itself listens.
func (s Site) upstream(port uint16) string {
	scheme := "http"
	if s.TLS {
		scheme = "https"
	}
	return fmt.Sprintf("%s://%v/", scheme, netip.AddrPortFrom(s.Address, port))
}

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// dialer falls back from the public address to the machine's own, and then sets inside.
func (s Site) dialer(inside *atomic.Bool) dialFunc {
	dial := s.dial
	if dial == nil {
		dial = (&net.Dialer{Timeout: responseTimeout / 3}).DialContext
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := dial(ctx, network, address)
		op, _ := errors.AsType[*net.OpError](err)
		if op == nil || op.Addr == nil || s.Address == s.Media.Addr() {
			return c, err
		}
		if to, _ := netip.ParseAddrPort(op.Addr.String()); to.Addr() == s.Media.Addr() {
			if c, err := dial(ctx, network, netip.AddrPortFrom(s.Address, to.Port()).String()); err == nil {
				inside.Store(true)
				return c, nil
			}
		}
		return nil, err
	}
}

func notLoaded(base, key string, err error) finding {
	err = cmp.Or(errors.Unwrap(err), err)
	switch _, dns := errors.AsType[*net.DNSError](err); {
	case dns:
		return failed("widget", fmt.Sprintf("DNS does not resolve the host of %s: %v", base, err), "add its DNS record, or correct "+key)
	case errors.Is(err, http.ErrSchemeMismatch) || errors.Is(err, io.EOF) || strings.Contains(err.Error(), "tls:"):
		return failed("widget", fmt.Sprintf("the handshake with %s fails: %v", base, err), "give that port a certificate, or correct "+key+"; with ACME, the log says why there is none yet")
	case errors.Is(err, context.DeadlineExceeded):
		err = errors.New("no response")
	}
	return failed("widget", fmt.Sprintf("%s is unreachable from this machine: %v", base, err),
		"start the reverse proxy, open the port, or correct "+key+"; behind a NAT without hairpinning, set webcall.public_address or try the URL from outside")
}

func loaded(resp *http.Response, key, forward string) finding {
	const what = "widget"
	own, _, _ := widget.File("widget.js")
	body, err := io.ReadAll(io.LimitReader(resp.Body, int64(len(own))+1))
	switch u := resp.Request.URL.String(); {
	case resp.StatusCode/100 == 3:
		return failed(what, fmt.Sprintf("%s redirects to %.200s, which a WebSocket cannot follow", u, resp.Header.Get("Location")), "set "+key+" to the final URL")
	case resp.StatusCode != http.StatusOK:
		return failed(what, fmt.Sprintf("%s answers %.80s", u, resp.Status), forward)
	case err != nil || !strings.Contains(resp.Header.Get("Content-Type"), "javascript"):
		return failed(what, u+" is not the widget", forward)
	case !bytes.Equal(body, own):
		return warning(what, u+" is not the widget of this version", "clear the cache of the reverse proxy, or finish the upgrade")
	default:
		return ok(what, u+" loads")
	}
}

// webSocket has a KeepAlive echoed, and then also returns the header of the handshake's response.
func webSocket(ctx context.Context, client *http.Client, base string) (finding, http.Header) {
	const what, do = "websocket", "let the reverse proxy pass WebSockets (nginx: proxy_http_version 1.1, and the headers Upgrade and Connection)"
	uri := "ws" + strings.TrimPrefix(base, "http") + "ws"
	ws, resp, err := websocket.Dial(ctx, uri, &websocket.DialOptions{HTTPClient: client, HTTPHeader: http.Header{ForwardedHeader: {"?"}}})
	if err != nil && resp != nil {
		return failed(what, fmt.Sprintf("%s answers %.80s", uri, resp.Status), do), nil
	}
	var reply []byte
	if err == nil {
		defer func() { _ = ws.CloseNow() }()
		m := protocol.Message{Type: protocol.KeepAlive, Seq: 1}
		if ws.Write(ctx, websocket.MessageText, m.Append(nil)) == nil {
			_, reply, _ = ws.Read(ctx)
		}
	}
	if m, err := protocol.Parse(reply); err != nil || m.Type != protocol.KeepAlive {
		return failed(what, uri+" carries no messages", do), nil
	}
	return ok(what, uri+" carries messages"), resp.Header
}

func (s Site) origins() finding {
	const do = "name your site in webcall.origins (--origin), such as https://www.example.org"
	switch {
	case len(s.Origins) == 0:
		return warning("origins", "no site may embed the widget; only the proxy's own origin can call", do)
	case slices.Contains(s.Origins, "*"):
		return warning("origins", "any site may embed the widget", do)
	}
	return ok("origins", strings.Join(s.Origins, ", ")+" may embed the widget")
}

// media compares the address for browsers' media with the one at which the URL was reached.
func (s Site) media(site netip.Addr) finding {
	const what = "media"
	do := fmt.Sprintf("set webcall.public_address (--public-address), and forward UDP and TCP port %d to this machine", s.Media.Port())
	text := fmt.Sprintf("browsers send media to the private address %v", s.Media)
	switch {
	case !state.IsPrivate(s.Media.Addr()):
		return skipped(what, fmt.Sprintf("only a call from outside shows whether browsers reach %v", s.Media), "open that port for UDP and TCP")
	case s.TURN:
		return skipped(what, text+", through a TURN server that was not tried", "")
	case site.IsValid() && !state.IsPrivate(site):
		return failed(what, text+" behind a public URL, so visitors get late audio and no video", do)
	}
	return warning(what, text+", which serves only visitors in this network", "for a public site, "+do)
}
