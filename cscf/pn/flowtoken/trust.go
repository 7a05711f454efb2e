package flowtoken

import (
	"context"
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
const SignatureParam = ";sig="

func signable(scope, entry string) []byte {
	return fmt.Appendf(nil, "%x %s", tokenBytes(entry), scope)
}

// Presented reads the token in a Route that has come from outside the ring.
func (s *Sealer) Presented(scope, entry string) (Token, bool) {
	t, ok := s.Open(scope, entry)
	if !ok || s.trust == nil {
		return t, ok
	}
	_, param, _ := strings.Cut(entry, SignatureParam)
	signature, _ := base64.RawURLEncoding.DecodeString(param[:max(0, strings.IndexAny(param, ";>"))]) // a damaged one is wrong
	return t, s.trust.Signed(t.PN, signable(scope, entry), signature)
}

// Sign adds this PN's signature to an entry for one of its flows, to be given to somebody outside the ring.
func (s *Sealer) Sign(scope, entry string) string {
	if s.trust == nil {
		return entry
	}
	signature := s.trust.Sign(signable(scope, entry))
	return strings.TrimSuffix(entry, ";lr>") + SignatureParam + base64.RawURLEncoding.EncodeToString(signature) + ";lr>"
}
