package webcall

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"sync"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/ua"
)

const (
	accountPoll = 200 * time.Millisecond
	maxCAFile   = 4 << 20 // bytes
)

// account is the SIP settings in use, with what is known of their server.
type account struct {
	SIP
	probe serverProbe
}

func (n *node) openUA(p role.Process, s *sockets) error {
	sip := n.cfg().account(p.State())
	cfg, err := n.uaConfig(p, sip)
	if err != nil {
		return err
	}
	cfg.Handle, cfg.Trace, cfg.Log, cfg.Machine = n.request, s.trace, p.Log, p.Machine
	cfg.Public = func(local netip.Addr) netip.Addr { return n.cfg().publicOf(p.State(), local) }
	s.use(sip)
	s.ua, err = ua.Listen(cfg)
	return err
}

func (s *sockets) use(sip SIP) {
	registration := ""
	if sip.Register {
		registration = Registering
	}
	s.registration.Store(registration)
	s.account.Store(&account{SIP: sip})
}

// uaConfig returns what ua.UA.SetServer takes.
func (n *node) uaConfig(p role.Process, sip SIP) (ua.Config, error) {
	addr := netip.AddrPortFrom(n.cfg().Address, sip.Port)
	domain := cmp.Or(sip.Domain, hostOf(sip.Server), hostOf(addr.String()))
	cfg := ua.Config{Account: dialog.Account{User: sip.User, AuthUser: sip.AuthUser, Domain: domain, Password: sip.Password, Addr: addr}, Proxy: sip.Server}
	if sip.Server != "" {
		cfg.Account.Transport = sip.Transport
	}
	if sip.own {
		cfg.Direct = func(uri string) bool { return isListedOutside(p.State(), uri) }
	}
	if sip.CA != "" {
		pem, err := ReadCA("webcall.sip_ca", sip.CA)
		if err != nil {
			return cfg, err
		}
		cfg.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
		cfg.TLS.RootCAs.AppendCertsFromPEM(pem)
	}
	return cfg, nil
}

// ReadCA returns the file that a key names, if that has a PEM certificate.
func ReadCA(key, file string) ([]byte, error) {
	if info, err := os.Stat(file); err == nil && (!info.Mode().IsRegular() || info.Size() > maxCAFile) {
		return nil, fmt.Errorf("read %s: %s is not a regular file of at most 4 MiB", key, file)
	}
	pem, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", key, err)
	}
	if !x509.NewCertPool().AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("read %s: %s holds no PEM certificate", key, file)
	}
	return pem, nil
}

// keepAccount probes the server and registers there until ctx ends, and follows each change of the settings.
func (n *node) keepAccount(ctx context.Context, p role.Process, s *sockets) {
	for ctx.Err() == nil {
		a := s.account.Load()
		inUse, stop := context.WithCancel(ctx)
		var wg sync.WaitGroup
		if a.Server != "" {
			wg.Go(func() { a.probe.run(inUse, p.Log, s.ua.Account(), s.ua.Send) })
		}
		if a.Register {
			wg.Go(func() { n.register(inUse, p, s) })
		}
		sip, cfg := n.awaitOtherAccount(ctx, p, a.SIP)
		stop()
		if wg.Wait(); ctx.Err() == nil {
			s.ua.SetServer(cfg)
			s.use(sip)
		}
	}
}

// awaitOtherAccount returns when the settings differ from those in use and can be applied, or when ctx ends.
func (n *node) awaitOtherAccount(ctx context.Context, p role.Process, inUse SIP) (SIP, ua.Config) {
	var failure string
	for sleep(ctx, accountPoll) {
		sip := n.cfg().account(p.State())
		if sip == inUse {
			continue
		}
		cfg, err := n.uaConfig(p, sip)
		if err == nil {
			return sip, cfg
		}
		if err.Error() != failure {
			failure = err.Error()
			p.Log.Error("apply the SIP settings of web calls; the former ones stay in use", "err", err)
		}
	}
	return inUse, ua.Config{}
}

// outage returns why a new call would not reach the SIP server, or "".
func (n *node) outage(st *state.State, s *sockets) string {
	a := s.account.Load()
	if registration := s.registration.Load().(string); n.cfg().account(st).own && (!a.own || registration != registered) {
		return "the proxy is not registered at its own cluster: " + cmp.Or(registration, Registering)
	}
	return a.probe.outage()
}

// hostOf returns host[:port] without the port. An IPv6 address keeps its brackets.
func hostOf(hostPort string) string {
	if i := strings.LastIndexByte(hostPort, ':'); i >= 0 {
		return hostPort[:i]
	}
	return hostPort
}
