package pn

import (
	"context"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"strings"

	"bellwether/ha/chord"
)

// Trust is what a PN asks about who belongs to its ring, beside overlay.Trust.
type Trust interface {
	// Sign returns this PN's signature of a flow token.
	Sign(token []byte) []byte
	// Signed reports whether a PN has signed a flow token, and still belongs to the ring.
	Signed(pn chord.Peer, token, signature []byte) bool
	// Leaving is called before this PN leaves, and may refuse that.
	Leaving(ctx context.Context, force bool) error
}

// A PN that has been removed still knows Config.Secret, and can seal flow tokens. So a token
// that comes from outside the ring counts only with the signature of the PN that holds its flow.
const signatureParam = ";sig="

// recordRoute is entry for a flow of this PN, to be given to somebody outside the ring.
func (p *PN) recordRoute(scope string, t flowToken, secure bool) string {
	entry := p.entry(scope, t, secure)
	if p.cfg.Trust == nil {
		return entry
	}
	signature := p.cfg.Trust.Sign(signable(scope, entry))
	return strings.TrimSuffix(entry, ";lr>") + signatureParam + base64.RawURLEncoding.EncodeToString(signature) + ";lr>"
}

func signable(scope, entry string) []byte {
	return fmt.Appendf(nil, "%x %s", tokenBytes(entry), scope)
}

// presented reads the token in a Route that has come from outside the ring.
func (p *PN) presented(scope, entry string) (flowToken, bool) {
	t, ok := p.sealer.open(scope, entry)
	if !ok || p.cfg.Trust == nil {
		return t, ok
	}
	_, param, _ := strings.Cut(entry, signatureParam)
	signature, _ := base64.RawURLEncoding.DecodeString(param[:max(0, strings.IndexAny(param, ";>"))]) // a damaged one is wrong
	return t, p.cfg.Trust.Signed(t.PN, signable(scope, entry), signature)
}

// Trust returns Config.Trust.
func (p *PN) Trust() Trust { return p.cfg.Trust }

// Certificate returns the one that phones are shown, or nil.
func (p *PN) Certificate() *x509.Certificate {
	if p.cfg.TLS == nil || len(p.cfg.TLS.Certificates) == 0 {
		return nil
	}
	return p.cfg.TLS.Certificates[0].Leaf
}

// Recheck is that of overlay.Overlay.
func (p *PN) Recheck() { p.ring.Recheck() }

// Peers returns the super nodes that this PN knows, without asking them.
func (p *PN) Peers() (up, down []chord.Peer) {
	up, down, _ = p.ring.Members()
	return up, down
}

// ForgetHere is Forget at this PN alone.
func (p *PN) ForgetHere(pn chord.Peer) {
	p.ring.Forget(pn)
	_ = p.listOrdinary(p.ctx, pn, false) // the next call repeats it
}
