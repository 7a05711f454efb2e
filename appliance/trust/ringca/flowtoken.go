package ringca

import (
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/sha256"
	"slices"

	"bellwether/ha/chord"
)

const macSize = 12

// Sign returns this PN's signature of a flow token. It ends with a MAC, by which this PN
// knows the token again at a fraction of the cost of verifying it.
func (k *Keyring) Sign(token []byte) []byte {
	message := signable("flow", token)
	signature := ed25519.Sign(k.key, message)
	return append(signature, k.mac(message, signature)...)
}

func (k *Keyring) mac(message, signature []byte) []byte {
	h := hmac.New(sha256.New, k.key.Seed())
	h.Write(message)
	h.Write(signature)
	return h.Sum(nil)[:macSize]
}

// Signed reports whether a PN of the ring has signed a flow token. While the derived CA
// is trusted, a token needs no signature.
func (k *Keyring) Signed(peer chord.Peer, token, signature []byte) bool {
	if k.derived || len(signature) < ed25519.SignatureSize {
		return k.derived
	}
	message, signature, mac := signable("flow", token), signature[:ed25519.SignatureSize], signature[ed25519.SignatureSize:]
	signed := func(key Key) bool { return ed25519.Verify(key[:], message, signature) }
	return peer == k.pn.Peer && hmac.Equal(mac, k.mac(message, signature)) || slices.ContainsFunc(k.signers[peer], signed)
}
