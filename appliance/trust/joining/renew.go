package joining

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"bellwether/appliance/trust/pki"
	"bellwether/controller/consensus"
	"bellwether/controller/mesh"
	"bellwether/controller/state"
)

const (
	renewPart    = 50 // after a failure it is tried again in this part of the lifetime, but
	renewAtLeast = time.Second
	renewAtMost  = 10 * time.Minute
	lookAtLeast  = 100 * time.Millisecond
	lookAtMost   = time.Hour       // a clock may be set, a file changed by hand
	askTime      = 3 * time.Second // for each node
)

// ErrNoFounder means that there was nobody to renew a certificate.
var ErrNoFounder = errors.New("no controller that answers holds the certificate authority")

// Renewer keeps a node's certificate good.
type Renewer struct {
	Dir       string // the node's pki folder
	CADir     string // where the CA is, on the founder
	Node      string
	Domain    string                  // sip.domain, for a certificate that is signed here
	Addresses []netip.Addr            // informative
	Members   func() state.Membership // nil: a single node
	Dial      func(ctx context.Context, addr, node, alpn string) (net.Conn, error)
	Log       *slog.Logger
	// Witnesses returns what the other nodes say to this one; nil: Run believes this node's clock.
	Witnesses func() Witnesses

	mu   sync.Mutex
	last error // of the last attempt

	cached pki.Certificate
	reread time.Time // when Status reads the files again
}

// Founder reports whether a directory holds the CA.
func Founder(caDir string) bool {
	_, err := os.Stat(filepath.Join(caDir, pki.CAKeyFile))
	return err == nil
}

// Renew gets a new key certified and puts both into the node's folder: by the
// CA that is here, or by the controller that has it.
func (r *Renewer) Renew(ctx context.Context) (pki.Certificate, error) {
	err := r.renew(ctx)
	r.mu.Lock()
	r.last, r.reread = err, time.Time{}
	r.mu.Unlock()
	if err != nil {
		return pki.Certificate{}, fmt.Errorf("renew the certificate of node %s: %w", r.Node, err)
	}
	return pki.ReadNode(r.Dir)
}

func (r *Renewer) renew(ctx context.Context) error {
	csr, err := pki.NewRequest(r.Node)
	if err != nil {
		return err
	}
	var members state.Membership
	if r.Members != nil {
		members = r.Members()
	}
	ca, err := pki.LoadCA(r.CADir)
	if err == nil {
		if err := r.checkNotRevoked(ctx, members); err != nil {
			return err
		}
		own, _ := members.Member(r.Node)
		ca.Domain, ca.Revoked = r.Domain, members.Revoked
		cert, err := ca.Certify(csr.DER, r.Node, roleOf(own), r.Addresses)
		if err != nil {
			return err
		}
		return replace(csr, ca.CertPEM(), cert, r.Dir)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	var why []string
	for _, m := range Others(members, r.Node) {
		rep, err := askMember(ctx, r.Dial, m, request{Ask: askRenew, CSR: csr.DER})
		if err == nil {
			err = replace(csr, rep.CA, rep.Cert, r.Dir)
			if _, invalid := errors.AsType[x509.CertificateInvalidError](err); !invalid {
				return err
			}
			why = append(why, m.Name+" issues an expired certificate, so its clock or this one is wrong")
			continue
		}
		if errors.Is(err, mesh.ErrRevoked) {
			return consensus.ErrRemoved
		}
		why = append(why, m.Name+" "+unwilling(err))
	}
	if len(why) == 0 {
		return fmt.Errorf("there is no other controller that could have the certificate authority, and %s does not exist", r.CADir)
	}
	return fmt.Errorf("%w (%s); start a voter, or put a copy of the folder ca at %s", ErrNoFounder, strings.Join(why, ", "), r.CADir)
}

// unwilling says in a few words why a controller renewed nothing.
func unwilling(err error) string {
	var refusal *Refusal
	switch {
	case errors.As(err, &refusal):
		return "says: " + refusal.Text
	case errors.Is(err, mesh.ErrNotServed):
		return "does not hold it"
	case errors.Is(err, mesh.ErrRefused):
		return "refuses the connection, see its log"
	}
	return "does not answer"
}

func askMember(ctx context.Context, dial func(ctx context.Context, addr, node, alpn string) (net.Conn, error), m Member, req request) (reply, error) {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	c, err := dial(ctx, m.Addr, m.Name, Protocol)
	if err != nil {
		return reply{}, err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	return ask(c, req)
}

func replace(csr *pki.Request, ca, cert []byte, dir string) error {
	b, err := csr.Bundle(ca, cert)
	if err != nil {
		return err
	}
	return b.Replace(dir)
}

// due is Due, but not by a clock that is behind the creation of the CA: a certificate of that
// date could have expired for the other nodes.
func due(c pki.Certificate, dir string) bool {
	now := time.Now()
	root, err := pki.LoadCACert(dir)
	return c.Due(now) && (err != nil || !c.Early(now) || now.After(root.NotBefore))
}

// Run renews the certificate each time that two thirds of its lifetime are
// over, until ctx ends.
func (r *Renewer) Run(ctx context.Context) {
	said, began := "", time.Now()
	for ctx.Err() == nil {
		c, err := pki.ReadNode(r.Dir)
		pause := renewAtLeast
		if err == nil {
			pause = min(max(time.Until(c.RenewAt()), lookAtLeast), lookAtMost)
			switch {
			case !due(c, r.Dir):
			case r.Witnesses != nil && !r.Witnesses().allowRenewal(c, time.Now(), time.Since(began)):
				pause = renewAtLeast
			default:
				next, renewErr := r.Renew(ctx)
				if err = renewErr; err == nil {
					r.Log.Info("the certificate is renewed", "until", next.NotAfter.UTC())
					if said = ""; !next.Due(time.Now()) { // else the issuer's clock differs from this one
						continue
					}
				}
				pause = min(max(c.NotAfter.Sub(c.NotBefore)/renewPart, renewAtLeast), renewAtMost)
			}
		}
		if err != nil && ctx.Err() == nil && err.Error() != said {
			said = err.Error()
			r.Log.Warn("the certificate is not renewed", "err", err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// Status is what the certificate says, and why the last attempt to renew it
// failed.
func (r *Renewer) Status() (c pki.Certificate, last, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now := time.Now(); !now.Before(r.reread) {
		if r.cached, err = pki.ReadNode(r.Dir); err == nil && !r.cached.Due(now) {
			r.reread = now.Add(statusCachedFor)
		}
	}
	return r.cached, r.last, err
}

// statusCachedFor is how long Status may miss a change to the files of a good certificate.
const statusCachedFor = 10 * time.Second
