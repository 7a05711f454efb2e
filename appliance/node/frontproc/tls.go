package frontproc

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/netutil"

	"bellwether/appliance/config"
	"bellwether/appliance/trust/sipcert"
	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/vip"
)

// secure prepares SIP over TLS; nil if there is to be none.
func (p *Process) secure() *tls.Config {
	if p.cfg.TLS.Certificate == "" {
		return nil
	}
	p.acme = sipcert.NewACME(p.cfg, p.ctl)
	p.sipcert = sipcert.New(p.cfg, p.acme)
	agreed := func() time.Time { return p.agreedTime(time.Now()) }
	p.acme.Clock, p.sipcert.Clock = agreed, agreed
	return p.sipcert.Config()
}

// sipCertificate is what the front shows to a trunk's server, nil without TLS.
func (p *Process) sipCertificate() *tls.Certificate {
	if p.sipcert == nil {
		return nil
	}
	return p.sipcert.Certificate()
}

// keepSecure keeps its certificate up to date until ctx ends.
func (p *Process) keepSecure(ctx context.Context, wg *sync.WaitGroup) {
	if p.sipcert != nil {
		wg.Go(func() { p.sipcert.Run(ctx) })
	}
	if p.cfg.TLS.Certificate != config.ACME {
		return
	}
	wg.Go(func() { p.answerChallenges(ctx) })
	wg.Go(func() {
		p.ctl.WhileLeading(ctx, func(ctx context.Context, _ consensus.Leadership) {
			p.acme.Lead(ctx, func(err error) { p.log.Error("ACME", "err", err) })
		})
	})
}

// answerChallenges serves a port that anybody can reach. Calls go on where it is taken.
func (p *Process) answerChallenges(ctx context.Context) {
	s := &http.Server{Handler: p.acme, ReadTimeout: 5 * time.Second, WriteTimeout: 5 * time.Second, MaxHeaderBytes: 8 << 10}
	s.SetKeepAlivesEnabled(false)
	context.AfterFunc(ctx, func() { s.Close() })
	for {
		if l, err := net.Listen("tcp", p.cfg.TLS.ACMEListen.String()); err != nil {
			p.log.Error("open the port for ACME", "err", vip.ExplainBind("tls.acme_listen", err))
		} else {
			_ = s.Serve(netutil.LimitListener(l, 64)) // until it is closed
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Minute):
		}
	}
}

// tlsAlarms tell what is wrong with it.
func (p *Process) tlsAlarms(now time.Time) (out []api.Alarm) {
	if p.sipcert == nil {
		return nil
	}
	node, use := p.cfg.Node.Name, "SIP over TLS"
	if p.cfg.Standalone {
		use = "HTTPS"
	}
	c, err := p.sipcert.Status()
	if err != nil {
		out = append(out, alarm.TLSUnusable.Alarm(node, node, fmt.Sprintf("the certificate for %s of node %s: %v", use, node, err)))
	} else {
		out = sipcert.Alarms(node, now, sipcert.Watched{
			Certificate: c, Subject: node, Name: fmt.Sprintf("the certificate for %s of node %s", use, node),
			Replace: "replace the tls.certificate and tls.key files (no restart needed); with acme, check the leader's log",
		})
	}
	if c != nil && p.cfg.TLS.Certificate == config.ACME {
		if names := p.acme.Lacking(c); len(names) > 0 {
			out = append(out, alarm.TLSLacksName.Alarm(node, node, fmt.Sprintf("the ACME certificate of node %s lacks %s", node, strings.Join(names, ", "))))
		}
	}
	return out
}
