package webcall

import (
	"bufio"
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/coder/websocket"
	"golang.org/x/time/rate"

	"bellwether/controller/machine"
	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/media/webcall/protocol"
	"bellwether/media/webcall/widget"
)

// site is what the port of a proxy and that of a balancer have in common: the page,
// the widget, and connections that carry the protocol.
type site struct {
	cfg     func() Config
	log     *slog.Logger
	state   func() *state.State
	handle  func(*conn, protocol.Message)
	query   role.Sender
	machine machine.Machine

	pageHide http.Handler // nil at a balancer

	cache *availabilityCache // set by listen
}

// listen opens a TCP port of the node.
func (s site) listen(ctx context.Context, port uint16) (*listener, error) {
	tcp, err := s.machine.Listen(net.ListenConfig{}, "tcp", netip.AddrPortFrom(s.cfg().Address, port).String())
	if err != nil {
		return nil, err
	}
	s.cache = &availabilityCache{}
	go s.keepAvailability(ctx)
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", s.page)
	for _, name := range []string{"widget.js", "widget.mjs", "widget.d.ts", "page.css"} {
		mux.Handle("GET /"+name, widgetFile(name))
	}
	mux.HandleFunc("GET /favicon.ico", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) })
	mux.HandleFunc("GET /config", s.config)
	mux.HandleFunc("GET /ws", s.webSocket)
	s.routeMessages(mux)
	if s.pageHide != nil {
		mux.Handle("POST /pagehide", s.pageHide)
	}
	l := &listener{Listener: tcp, raw: s.raw}
	if port == s.cfg().BalancerPort {
		l.others = s.followServiceAddresses
	}
	l.http = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Content-Type-Options", "nosniff")
		if l.tls != nil && !socketOf(r).secure {
			http.Redirect(w, r, "https://"+r.Host+r.URL.RequestURI(), http.StatusTemporaryRedirect)
			return
		}
		mux.ServeHTTP(w, r)
	})
	if s.cfg().TLS != nil {
		l.tls = s.cfg().TLS(ctx, s.state)
	}
	return l, nil
}

func socketOf(r *http.Request) *socket { return r.Context().Value(socketKey{}).(*socket) }

func remoteOf(c net.Conn) netip.Addr {
	addr, _ := netip.ParseAddrPort(c.RemoteAddr().String())
	return addr.Addr().Unmap()
}

// peer is remoteOf, but gives the node's own address for a program of this machine that has
// connected to a service address, and so from it.
func (c Config) peer(conn net.Conn) netip.Addr {
	local, _ := netip.ParseAddrPort(conn.LocalAddr().String())
	if remote := remoteOf(conn); remote != local.Addr().Unmap() || c.trusts(remote) {
		return remote
	}
	return c.Address
}

// visitor returns the address by which the limits count a request.
func (s site) visitor(r *http.Request) netip.Addr {
	return s.cfg().visitorAddress(s.cfg().peer(socketOf(r)), r.Header.Values("X-Forwarded-For"))
}

func (s site) raw(socket *socket) {
	c := newConn(socket, rawTransport{socket, bufio.NewReaderSize(socket, 1024)}, remoteOf(socket))
	if s.cfg().TLS != nil && !socket.secure {
		c.fault(protocol.Message{}, 403, "this port accepts TLS only")
		c.close()
	}
	c.serve(s.handle)
}

func (s site) webSocket(w http.ResponseWriter, r *http.Request) {
	s.tellForwarded(w, r)
	// The origin is checked at the WebCall, where the page can be told.
	ws, err := websocket.Accept(w, r, &websocket.AcceptOptions{InsecureSkipVerify: true})
	if err != nil {
		return // Accept has responded
	}
	defer func() { _ = ws.CloseNow() }()
	ws.SetReadLimit(-1) // webSocket.read has the limit
	socket := socketOf(r)
	_ = socket.SetDeadline(time.Time{})
	c := newConn(socket, webSocket{ws}, s.visitor(r))
	if origin := r.Header.Get("Origin"); !s.cfg().allowedOrigin(origin, r.Host) {
		c.foreign = origin
	}
	c.serve(s.handle)
	switch no := c.rejected; {
	case no == nil:
	case no.code != 429:
		refusalLog.Do(func() { s.log.Warn("a page's web call is refused", "code", no.code, "reason", no.reason) })
	case r.Header.Get("X-Forwarded-For") != "" && !s.cfg().trusts(s.cfg().peer(socket)):
		refusalLog.Do(func() {
			s.log.Warn("visitors behind a proxy share one visitor's limits; if the proxy is yours, name it in webcall.trusted_proxies or --trusted-proxy", "proxy", remoteOf(socket))
		})
	}
}

// refusalLog tells an operator why a site cannot call, and bounds what strangers can log.
var refusalLog = rate.Sometimes{First: 5, Interval: 10 * time.Second}

// trusts reports whether an address is a reverse proxy's. Trust in loopback covers the node's own
// address, from which a reverse proxy on the same machine connects.
func (c Config) trusts(addr netip.Addr) bool {
	return slices.ContainsFunc(c.TrustedProxies, func(p netip.Prefix) bool {
		return p.Contains(addr) || addr == c.Address && p.Addr().IsLoopback()
	})
}

// forwardedAddress reads an element of X-Forwarded-For, which may have a port or brackets.
func forwardedAddress(hop string) (netip.Addr, error) {
	if addr, err := netip.ParseAddrPort(hop); err == nil {
		return addr.Addr(), nil
	}
	return netip.ParseAddr(strings.Trim(hop, "[]"))
}

// visitorAddress returns the nearest address that is not a trusted reverse proxy.
func (c Config) visitorAddress(peer netip.Addr, forwardedFor []string) netip.Addr {
	for _, hop := range slices.Backward(strings.Split(strings.Join(forwardedFor, ","), ",")) {
		addr, err := forwardedAddress(strings.TrimSpace(hop))
		if err != nil || !c.trusts(peer) {
			break
		}
		peer = addr.Unmap()
	}
	return peer.WithZone("")
}

// allowedOrigin reports whether a page may call: one of the node's own, or one of
// Origins, in which "*" is any site and "https://*.example.org" any subdomain. A
// client that is no browser sends no origin.
func (c Config) allowedOrigin(origin, host string) bool {
	origin = strings.ToLower(origin)
	if u, err := url.Parse(origin); origin == "" || err == nil && strings.EqualFold(u.Host, host) ||
		strings.HasPrefix(c.URL, origin+"/") || strings.HasPrefix(c.BalancerURL, origin+"/") {
		return true
	}
	return slices.ContainsFunc(c.Origins, func(pattern string) bool {
		before, after, wildcard := strings.Cut(pattern, "*")
		return pattern == origin || wildcard && strings.HasPrefix(origin, before) && strings.HasSuffix(origin, after)
	})
}

// pageURL returns the URL from which a site should load the widget, ending in "/". Only
// a trusted reverse proxy can add a path or say that it has taken off TLS.
func (c Config) pageURL(r *http.Request, peer netip.Addr, secure bool) string {
	if c.BalancerPort == 0 && c.URL != "" {
		return c.URL
	}
	scheme, prefix := "http://", ""
	if c.trusts(peer) {
		secure = secure || r.Header.Get("X-Forwarded-Proto") == "https"
		prefix = strings.Trim(r.Header.Get("X-Forwarded-Prefix"), "/")
	}
	if secure {
		scheme = "https://"
	}
	return scheme + path.Join(r.Host, prefix) + "/"
}

// scriptBase returns the URL for the tag. It prefers to that of the page one that outlives this node.
func (c Config) scriptBase(st *state.State, page string) string {
	if c.BalancerURL != "" {
		return c.BalancerURL
	}
	own, _ := st.Node(c.Node)
	if u, err := url.Parse(page); err == nil {
		at, _ := netip.ParseAddrPort(u.Host)
		if moving := c.serviceAddresses(own); len(moving) > 0 && at.Addr() == c.Address && (at.Port() == c.Port || at.Port() == c.BalancerPort) {
			u.Host = netip.AddrPortFrom(moving[0], c.BalancerPort).String()
			return u.String()
		}
	}
	return page
}

func (s site) page(w http.ResponseWriter, r *http.Request) {
	data := widget.PageData{Group: r.URL.Query().Get("group")}
	for _, g := range s.state().AgentGroups() {
		data.Groups = append(data.Groups, g.Name)
	}
	socket := socketOf(r)
	data.ScriptURL = s.cfg().scriptBase(s.state(), s.cfg().pageURL(r, s.cfg().peer(socket), socket.secure)) + "widget.js"
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Security-Policy", "default-src 'self'; connect-src http: https: ws: wss:; img-src 'self' data:; frame-ancestors 'none'")
	w.Header().Set("Cache-Control", "no-store")
	_ = widget.Page(w, data) // the visitor has left
}
