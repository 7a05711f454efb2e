// Package p2p runs a PN without controllers: its directory, the ring's token and
// certificates, and the socket by which commands reach it.
//
// It knows nothing of a cluster, and installs no service.
//
// Invariants: package ringca says who belongs to the ring. The ring's secret admits a PN only
// in a ring with the derived CA, until that has a CA of its own. Only the local socket changes who
// belongs, never another PN. Only its owner can read the directory, and one that has a PN is
// never given another.
//
// Failure modes: a PN that could not join leaves its directory as it was. One that is locked
// out serves its phones alone.
package p2p

import (
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"

	"bellwether/appliance/trust/ringca"
	"bellwether/cscf/sipmsg"
)

const secretSize = 32

// Ring is what all PNs of a ring share. Its JSON is stored, and in the tokens of the derived CA.
type Ring struct {
	Domain  string   `json:"domain"`
	Aliases []string `json:"aliases,omitempty"`
	Secret  []byte   `json:"secret"`
	// Cluster says that the ring is beside a cluster, which gets its call records.
	Cluster bool `json:"cluster,omitempty"`

	admission *admission // of a token, in place of all but Domain
}

// admission is what a token of a ring with a CA has in place of the secret.
type admission struct {
	ringca.Token
	ring []byte // Ring.id
}

// NewRing returns a ring with a new secret. Aliases are other names that phones use for the domain.
func NewRing(domain string, aliases []string) (Ring, error) {
	r := Ring{Secret: make([]byte, secretSize)}
	_, _ = rand.Read(r.Secret) // never fails
	for i, name := range append([]string{domain}, aliases...) {
		name = strings.TrimSuffix(strings.ToLower(name), ".")
		if u, err := sipmsg.ParseURI("sip:" + name); err != nil || u.Host != name || len(name) > 253 {
			return Ring{}, fmt.Errorf("%.100q is not a domain", name)
		}
		if i == 0 {
			r.Domain = name
		} else {
			r.Aliases = append(r.Aliases, name)
		}
	}
	return r, nil
}

const (
	secretPrefix = "bwpn1-" // of a token that has the ring's secret
	tokenPrefix  = "bwpn2-"
)

// invitation is the content of a token.
type invitation struct {
	Domain    string   `json:"domain"`
	Aliases   []string `json:"aliases,omitempty"`
	Secret    []byte   `json:"secret"` // the ring's, or a ringca.Token
	Cluster   bool     `json:"cluster,omitempty"`
	Ring      []byte   `json:"ring,omitempty"`
	Bootstrap string   `json:"bootstrap"`
}

func (in invitation) text(prefix string) string {
	b, _ := json.Marshal(in) // its types always encode
	return prefix + base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b)))
}

// Token returns what lets a machine join a ring with the derived CA by way of the bootstrap peers.
func (r Ring) Token(bootstrap string) string {
	return invitation{Domain: r.Domain, Aliases: r.Aliases, Secret: r.Secret, Cluster: r.Cluster, Bootstrap: bootstrap}.text(secretPrefix)
}

func (r Ring) tokenOf(t ringca.Token, bootstrap string) string {
	return invitation{Domain: r.Domain, Secret: t.Bytes(), Ring: r.id(), Bootstrap: bootstrap}.text(tokenPrefix)
}

// ParseToken reads a token, also one that a mail program has broken into lines. Of a ring
// with a CA it has only the domain, and Node.Create asks for the rest.
func ParseToken(token string) (r Ring, bootstrap string, err error) {
	token = strings.Trim(strings.Join(strings.Fields(token), ""), "\ufeff\"'`")
	hasCA := strings.HasPrefix(token, tokenPrefix)
	if !hasCA && !strings.HasPrefix(token, secretPrefix) {
		return r, "", errors.New("the token does not begin with " + tokenPrefix + " or " + secretPrefix)
	}
	var in invitation
	damaged := errors.New("the token is damaged or truncated")
	b, err := base64.RawURLEncoding.DecodeString(token[len(tokenPrefix):])
	end := len(b) - crc32.Size
	if err != nil || end < 0 || binary.BigEndian.Uint32(b[end:]) != crc32.ChecksumIEEE(b[:end]) || json.Unmarshal(b[:end], &in) != nil || in.Domain == "" {
		return r, "", damaged
	}
	switch t, ok := ringca.ParseToken(in.Secret); {
	case hasCA && ok:
		return Ring{Domain: in.Domain, admission: &admission{t, in.Ring}}, in.Bootstrap, nil
	case !hasCA && len(in.Secret) == secretSize:
		return Ring{Domain: in.Domain, Aliases: in.Aliases, Secret: in.Secret, Cluster: in.Cluster}, in.Bootstrap, nil
	}
	return r, "", damaged
}

// id tells rings of one domain apart, whatever their CA.
func (r Ring) id() []byte { return r.key("id")[:6] }

func (r Ring) key(use string) []byte {
	key, _ := hkdf.Key(sha256.New, r.Secret, nil, "bellwether pn "+use, 32) // fails only for a longer key
	return key
}
