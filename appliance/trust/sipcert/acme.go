package sipcert

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/acme"

	"bellwether/appliance/config"
	"bellwether/controller/state"
)

// Settings of the cluster state. Any node may be the one that the authority asks, and
// each shows the same certificate.
const (
	challengeSetting = "acme.challenge" // the key authorization (RFC 8555 §8.1)
	leafSetting      = "acme.leaf"      // a line with the directory, then PEM, with its key
	chainSetting     = "acme.chain."    // and a number below longestChain: one certificate, PEM
	longestChain     = 4
)

const (
	orderWithin = 2 * time.Minute // for each name
	// After a failure the pause doubles. Authorities allow about five in an hour.
	firstPause, longestPause = 2 * time.Minute, 2 * time.Hour
)

// Cluster is what ACME needs of a controller.
type Cluster interface {
	State() *state.State
	Propose(context.Context, state.Command) (state.Result, error)
}

// ACME orders the certificate of a cluster (RFC 8555), and answers challenges by http-01.
type ACME struct {
	// Clock says when a certificate is due. It may be replaced before Lead.
	Clock func() time.Time

	cluster   Cluster
	directory string
	name      string
	further   []string // nil: those of the web-call proxies
	balancer  []string // the host of webcall.balancer_url, if that has TLS
	binding   *acme.ExternalAccountBinding
	http      *http.Client // nil: the usual one
	failed    atomic.Pointer[error]
}

// NewACME orders nothing yet.
func NewACME(cfg *config.Config, c Cluster) *ACME {
	a := &ACME{Clock: time.Now, cluster: c, directory: cfg.TLS.ACMEDirectory, name: cmp.Or(cfg.TLS.ACMEName, cfg.SIP.Domain), further: cfg.TLS.ACMENames}
	if u, err := url.Parse(cfg.WebCall.BalancerURL); err == nil && u.Scheme == "https" && cfg.WebCall.TLS {
		a.balancer = []string{u.Hostname()}
	}
	if cfg.TLS.ACMEEABKeyID != "" {
		a.binding = &acme.ExternalAccountBinding{KID: cfg.TLS.ACMEEABKeyID, Key: cfg.TLS.ACMEEABKey}
	}
	return a
}

func (a *ACME) setting(name string) string {
	v, _ := a.cluster.State().Setting(name)
	return v
}

func (a *ACME) set(ctx context.Context, name, value string) error {
	_, err := a.cluster.Propose(ctx, state.Command{Set: &state.Set{Name: name, Value: value}})
	return err
}

func (a *ACME) certificate() (*tls.Certificate, error) {
	text := []byte(a.setting(leafSetting))
	for i := range longestChain {
		text = append(text, a.setting(fmt.Sprint(chainSetting, i))...)
	}
	c, err := tls.X509KeyPair(text, text)
	if err == nil && c.Leaf.VerifyHostname(a.name) == nil {
		return &c, nil
	}
	if why := a.failed.Load(); why != nil {
		return nil, *why
	}
	return nil, fmt.Errorf("the leader has not obtained one for %s by ACME yet", a.name)
}

// ServeHTTP answers the challenge that is under way (RFC 8555 §8.3).
func (a *ACME) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	answer := a.setting(challengeSetting)
	if token, _, ok := strings.Cut(answer, "."); !ok || r.URL.Path != "/.well-known/acme-challenge/"+token {
		http.NotFound(w, r)
		return
	}
	_, _ = io.WriteString(w, answer) // the authority says so if it did not get it
}

// due reports whether there is no certificate of this authority with these names, or two thirds of its time are over.
func (a *ACME) due(names []string) bool {
	c, err := a.certificate()
	return err != nil || len(lacking(c.Leaf, names)) > 0 ||
		!strings.HasPrefix(a.setting(leafSetting), a.directory+"\n") || c.Leaf.NotAfter.Sub(a.Clock()) < c.Leaf.NotAfter.Sub(c.Leaf.NotBefore)/3
}

// Lead orders a certificate whenever one is due, until ctx ends.
// It is for one node at a time. Each failure is told to warn.
func (a *ACME) Lead(ctx context.Context, warn func(error)) {
	defer a.failed.Store(nil)
	for wait, pause := lookEvery, firstPause; ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		if !a.due(a.names()) {
			wait, pause = time.Minute, firstPause
			continue
		}
		wait, pause = pause, min(2*pause, longestPause)
		if err := a.renew(ctx); err != nil && ctx.Err() == nil {
			err = fmt.Errorf("order a certificate for %s: %w", a.name, err)
			a.failed.Store(&err)
			warn(err)
		}
	}
}

// account is that of the cluster, whose secret its key follows from.
func (a *ACME) account(ctx context.Context) (*acme.Client, error) {
	secret := a.cluster.State().Secret()
	if len(secret) == 0 {
		return nil, errors.New("the cluster is not bootstrapped yet")
	}
	raw, err := hkdf.Key(sha256.New, []byte(secret), nil, "acme account", 32)
	if err != nil {
		return nil, err
	}
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), raw)
	if err != nil {
		return nil, err
	}
	c := &acme.Client{Key: key, DirectoryURL: a.directory, HTTPClient: a.http, UserAgent: "bellwether"}
	if _, err := c.GetReg(ctx, ""); err == nil { // a binding may be good for one use only
		return c, nil
	}
	if d, err := c.Discover(ctx); err == nil && d.ExternalAccountRequired && a.binding == nil {
		return nil, errors.New("the authority requires an external account binding; set tls.acme_eab_kid and tls.acme_eab_key")
	}
	if _, err := c.Register(ctx, &acme.Account{ExternalAccountBinding: a.binding}, acme.AcceptTOS); err != nil && !errors.Is(err, acme.ErrAccountAlreadyExists) {
		return nil, fmt.Errorf("create the account: %w", err)
	}
	return c, nil
}

// authorize returns an order whose names are proved.
func (a *ACME) authorize(ctx context.Context, names []string) (*acme.Client, *acme.Order, error) {
	ctx, cancel := context.WithTimeout(ctx, orderWithin*time.Duration(len(names)))
	defer cancel()
	c, err := a.account(ctx)
	if err != nil {
		return nil, nil, err
	}
	order, err := c.AuthorizeOrder(ctx, acme.DomainIDs(names...))
	if err != nil {
		return nil, nil, err
	}
	for _, url := range order.AuthzURLs {
		if err := a.prove(ctx, c, url); err != nil {
			return nil, nil, err
		}
	}
	_, err = c.WaitOrder(ctx, order.URI)
	return c, order, err
}

func (a *ACME) order(ctx context.Context, names []string) error {
	c, order, err := a.authorize(ctx, names)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, orderWithin)
	defer cancel()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	request, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{DNSNames: names}, key)
	if err != nil {
		return err
	}
	chain, _, err := c.CreateOrderCert(ctx, order.FinalizeURL, request, true)
	if err != nil { // also where the authority takes its time, and does not name the order again
		if done, _ := c.WaitOrder(ctx, order.URI); done != nil && done.CertURL != "" {
			chain, err = c.FetchCert(ctx, done.CertURL, true)
		}
	}
	if err != nil {
		return err
	}
	return a.keep(ctx, key, chain)
}

// prove shows that the name leads to the cluster.
func (a *ACME) prove(ctx context.Context, c *acme.Client, url string) error {
	z, err := c.GetAuthorization(ctx, url)
	if err != nil || z.Status == acme.StatusValid {
		return err
	}
	for _, challenge := range z.Challenges {
		if challenge.Type != "http-01" {
			continue
		}
		answer, err := c.HTTP01ChallengeResponse(challenge.Token)
		if err == nil {
			err = a.set(ctx, challengeSetting, answer)
		}
		if err != nil {
			return err
		}
		select { // followers hear of it a moment later
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
		if _, err = c.Accept(ctx, challenge); err == nil {
			_, err = c.WaitAuthorization(ctx, url)
		}
		return err
	}
	return errors.New("the authority does not offer http-01")
}

func (a *ACME) keep(ctx context.Context, key *ecdsa.PrivateKey, chain [][]byte) error {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	blocks := [][]byte{pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})}
	for _, c := range chain {
		blocks = append(blocks, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c}))
	}
	blocks = append(blocks, make([][]byte, longestChain)...)
	for i := range longestChain {
		if err := a.set(ctx, fmt.Sprint(chainSetting, i), string(blocks[2+i])); err != nil {
			return err
		}
	}
	return a.set(ctx, leafSetting, a.directory+"\n"+string(bytes.Join(blocks[:2], nil)))
}
