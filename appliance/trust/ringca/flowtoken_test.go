package ringca

import (
	"crypto/ed25519"
	"slices"
	"testing"
)

func TestAPNTakesOnlyTheFlowTokensThatItHasSigned(t *testing.T) {
	office := found(t)
	branch := office.admit(office.invite(), 2)
	token := []byte("flow")
	good := office.Sign(token)
	damaged := slices.Clone(good)
	damaged[0]++
	office.set(office.Keyring, nil) // a restart
	for name, signature := range map[string][]byte{
		"its own": good, "none": nil, "a damaged one": damaged, "a short one": good[:ed25519.SignatureSize-1],
		"another token's": office.Sign([]byte("other")), "another PN's": branch.Sign(token),
	} {
		if got := office.Signed(office.pn.Peer, token, signature); got != (name == "its own") {
			t.Errorf("%s: taken is %v", name, got)
		}
	}
	if office.Signed(branch.pn.Peer, token, good) {
		t.Error("its signature counts for another PN")
	}
}
