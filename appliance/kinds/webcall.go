package kinds

import (
	"context"
	"crypto/tls"
	"errors"
	"os"
	"sync/atomic"

	"bellwether/appliance/config"
	"bellwether/appliance/trust/sipcert"
	"bellwether/controller/machine/httppost"
	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/media/webcall"
	"bellwether/media/webcall/webhook"
)

func webCall(current func() *config.Config) role.Kind {
	type converted struct {
		from *config.Config
		webcall.Config
	}
	var last atomic.Pointer[converted]
	return webcall.Kind(func() webcall.Config {
		cfg, c := current(), last.Load()
		if c == nil || c.from != cfg {
			c = &converted{cfg, webCallConfig(cfg)}
			last.Store(c)
		}
		return c.Config
	})
}

func webCallConfig(cfg *config.Config) webcall.Config {
	w := cfg.WebCall
	c := webcall.Config{
		Node: cfg.Node.Name, Address: cfg.WebCallAddress(), PublicAddress: w.PublicAddress,
		Port: w.Port, BalancerPort: w.BalancerPort, URL: w.URL, Policy: w.Policy,
		BalancerURL: w.BalancerURL, OnServiceAddresses: cfg.BalancerOnServiceAddresses(),
		Origins: w.Origins, TrustedProxies: w.TrustedProxies, VisitorSecret: w.VisitorSecret,
		MaxCalls: w.MaxCalls, VisitorCalls: w.VisitorCalls, VisitorRate: w.VisitorRate,
		TURN: w.TURN, TURNSecret: w.TURNSecret,
		SIP: webcall.SIP{
			Port: w.SIPPort, Server: cfg.WebCallServer(), Transport: w.Server.Transport, CA: w.SIPCA,
			User: w.User, AuthUser: w.AuthUser, Domain: w.Domain, Password: w.Password, Register: w.Register,
		},
		RTPLow: w.RTPPorts.Low, RTPHigh: w.RTPPorts.High, Codecs: w.Codecs, Headers: w.Headers, SMTP: w.MailServer(), SMTPCA: w.SMTP.CA,
	}
	if w.Webhook != "" {
		key, _ := webhook.ParseSecret(w.WebhookSecret) // the configuration has checked it
		c.Webhook = &webhook.Receiver{Poster: httppost.New(w.Webhook), Key: key}
	}
	if cfg.Standalone {
		c.Stopping = func() bool {
			_, err := os.Stat(cfg.StoppingFile())
			return err == nil
		}
	}
	if w.TLS {
		c.NamesOnly, c.Trial = cfg.TLS.Certificate == config.ACME, w.TLSIfPublic
		c.TLS = func(ctx context.Context, current func() *state.State) *tls.Config {
			keeper := sipcert.New(cfg, sipcert.NewACME(cfg, readOnly(current)))
			go keeper.Run(ctx)
			return keeper.Config()
		}
	}
	return c
}

// readOnly lets sipcert read the certificate that the leader has ordered.
type readOnly func() *state.State

func (r readOnly) State() *state.State { return r() }

func (readOnly) Propose(context.Context, state.Command) (state.Result, error) {
	return state.Result{}, errors.ErrUnsupported
}
