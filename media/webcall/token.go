package webcall

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"bellwether/controller/state"
)

const (
	ticketLifetime     = 10 * time.Second
	maxVisitorLifetime = time.Hour
	clockSkew          = 5 * time.Second // between the nodes, and with a site's server
)

// The uses of the cluster's key.
const (
	ticketUse  = "webcall ticket"
	callUse    = "webcall call"
	accountUse = "webcall account"
)

// claims are those of a ticket, of a call token, or of a site's visitor token. All
// are JWTs with HS256.
type claims struct {
	jwt.RegisteredClaims
	Proxy state.GroupID `json:"g,omitempty"`     // ticket, call token
	Name  string        `json:"name,omitempty"`  // visitor token: replaces what the page says
	Group string        `json:"group,omitempty"` // visitor token: the only one that may be called
}

func keyFor(st *state.State, use string) []byte {
	mac := hmac.New(sha256.New, st.Secret())
	mac.Write([]byte(use))
	return mac.Sum(nil)
}

func sign(key []byte, c claims) string {
	token, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, c).SignedString(key) // fails only for another type of key
	return token
}

func verify(key []byte, token string, options ...jwt.ParserOption) (claims, error) {
	var c claims
	options = append(options, jwt.WithValidMethods([]string{"HS256"}), jwt.WithLeeway(clockSkew))
	_, err := jwt.ParseWithClaims(token, &c, func(*jwt.Token) (any, error) { return key, nil }, options...)
	switch {
	case err == nil:
		return c, nil
	case errors.Is(err, jwt.ErrTokenExpired):
		return claims{}, errors.New("has expired")
	case errors.Is(err, jwt.ErrTokenRequiredClaimMissing):
		return claims{}, errors.New("has no exp")
	case errors.Is(err, jwt.ErrTokenMalformed):
		return claims{}, errors.New("is malformed")
	}
	return claims{}, errors.New("is not valid")
}

// newTicket returns a balancer's leave to start one call at a group.
func newTicket(st *state.State, proxy state.GroupID) string {
	c := claims{Proxy: proxy}
	c.ID, c.ExpiresAt = rand.Text()[:16], jwt.NewNumericDate(time.Now().Add(ticketLifetime))
	return sign(keyFor(st, ticketUse), c)
}

// newCallToken returns what resumes a call for as long as the call lasts.
func newCallToken(st *state.State, proxy state.GroupID, id string) string {
	c := claims{Proxy: proxy}
	c.Subject = id
	return sign(keyFor(st, callUse), c)
}

func verifyVisitor(secret, token string) (claims, error) {
	if token == "" {
		return claims{}, errors.New("is missing")
	}
	c, err := verify([]byte(secret), token, jwt.WithExpirationRequired())
	if err == nil && time.Until(c.ExpiresAt.Time) > maxVisitorLifetime+clockSkew {
		return claims{}, fmt.Errorf("is valid for more than %.0f minutes", maxVisitorLifetime.Minutes())
	}
	return c, err
}
