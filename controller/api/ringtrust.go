package api

import (
	"context"
	"time"
)

// RingTrustSource reads and changes who belongs to a ring, at the PN on this machine.
type RingTrustSource interface {
	Trust(ctx context.Context) (RingTrust, error)
	// ChangeTrust returns the trust after the change.
	ChangeTrust(ctx context.Context, change RingTrustChange) (RingTrust, error)
}

// The operations of a RingTrustChange. All but ReplaceCAOp and InstallCAOp need a holder.
const (
	CreateTokenOp  = "create-token"  // with TTL
	RevokeTokenOp  = "revoke-token"  // Token is an ID, or the token
	RemovePNOp     = "remove-pn"     // PN
	RemoveFormerOp = "remove-former" // PN, whose Former are locked out
	AddHolderOp    = "add-holder"    // PN
	RemoveHolderOp = "remove-holder" // PN
	ReplaceCAOp    = "replace-ca"    // creates a token, too, with TTL
	InstallCAOp    = "install-ca"    // Token
	FinishCAOp     = "finish-ca"     // with Force, although PNs lack the CA
)

// RingTrustChange is a change of who belongs to a ring.
type RingTrustChange struct {
	Op    string        `json:"op"`
	PN    string        `json:"pn,omitempty"`
	Token string        `json:"token,omitempty"`
	TTL   time.Duration `json:"ttl,omitempty"` // 0: the default
	Force bool          `json:"force,omitempty"`
}

// RingTrust is who belongs to a ring, as one PN knows it.
type RingTrust struct {
	Self string `json:"self"`
	// CA is the fingerprint; "": the ring has the derived CA.
	CA        string          `json:"ca"`
	Replacing bool            `json:"replacing"` // the CA before it is still trusted
	Exposed   bool            `json:"exposed"`   // a removed PN has held the CA's key
	PNs       []RingMember    `json:"pns"`       // by address
	Tokens    []RingJoinToken `json:"tokens"`    // the oldest first
	// Token is the text of the token that a change has created.
	Token string `json:"token,omitempty"`
}

// The states of a RingMember.
const (
	MemberUp     = "up"
	MemberDown   = "down"
	MemberAbsent = "absent" // it has left or is forgotten, or is an ordinary node that is down
)

// The certificates of a RingMember.
const (
	CertificateValid   = "valid"
	CertificateMissing = "missing" // it lacks the CA
	CertificateRevoked = "revoked"
)

// RingMember is a PN that is in the ring, or has been given a certificate.
type RingMember struct {
	Address     string    `json:"address"`
	Name        string    `json:"name,omitempty"`
	State       string    `json:"state"`
	Certificate string    `json:"certificate"`
	Holder      bool      `json:"holder"`          // of the CA's key
	Token       string    `json:"token,omitempty"` // the ID of the one that admitted it
	Admitted    time.Time `json:"admitted,omitzero"`

	Trunks []string `json:"trunks,omitempty"` // that it runs
	// Former are the other machines with a valid certificate for the address of a PN that is up.
	Former []FormerMember `json:"former,omitempty"`
}

// FormerMember is a machine whose address another one has now.
type FormerMember struct {
	Holder   bool      `json:"holder"`
	Token    string    `json:"token,omitempty"`
	Admitted time.Time `json:"admitted"`
}

// The states of a RingJoinToken.
const (
	TokenValid   = "valid"
	TokenExpired = "expired"
	TokenRevoked = "revoked"
)

// RingJoinToken describes a token, without what admits a PN.
type RingJoinToken struct {
	ID       string    `json:"id"`
	State    string    `json:"state"`
	Created  time.Time `json:"created"`
	Expires  time.Time `json:"expires"`
	Admitted []string  `json:"admitted"` // PNs
}
