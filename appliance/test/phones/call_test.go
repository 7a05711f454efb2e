//go:build integration || soak

package phones

import "testing"

// call sets up a call, and returns when both phones report it and the ACK has arrived.
func call(t *testing.T, caller, callee *phone) {
	t.Helper()
	forget(caller, callee)
	caller.dial(t, callee.user)
	answer(t, caller, callee)
}

// forget drops what two phones have reported of earlier calls with each other.
func forget(a, b *phone) {
	a.forget(b.user)
	b.forget(a.user)
}

// answer lets a call ring, and answers it.
func answer(t *testing.T, caller, callee *phone) {
	t.Helper()
	callee.await(t, incoming, caller.user)
	caller.await(t, ringing, callee.user)
	callee.answer(t, caller.user)
	connected(t, caller, callee)
}

// connected waits for the end of an INVITE transaction that starts or resumes a call.
func connected(t *testing.T, from, to *phone) {
	t.Helper()
	from.await(t, established, to.user)
	to.await(t, established, from.user)
	to.await(t, acknowledged, from.user)
}

func hold(t *testing.T, p, peer *phone) {
	t.Helper()
	p.hold(t, peer.user)
	peer.await(t, held, p.user)
	p.await(t, holding, peer.user)
	peer.await(t, acknowledged, p.user)
}

func holdAndResume(t *testing.T, p, peer *phone) {
	t.Helper()
	hold(t, p, peer)
	p.resume(t, peer.user)
	connected(t, p, peer)
}

func hangUp(t *testing.T, p, peer *phone) {
	t.Helper()
	p.hangUp(t, peer.user)
	peer.await(t, ended, p.user)
	p.await(t, ended, peer.user)
	p.await(t, released, peer.user)
}

// blindTransfer has the transferee call the transferor, which hands it to the target
// (RFC 5589 §6), and ends the new call.
func blindTransfer(t *testing.T, transferor, transferee, target *phone) {
	t.Helper()
	call(t, transferee, transferor)
	forget(transferee, target)
	transferor.transfer(t, transferee.user, "sip:"+target.user+"@"+transferee.server) // there is no DNS
	answer(t, transferee, target)
	transferor.await(t, ended, transferee.user) // at the NOTIFY that reports the answer
	transferee.await(t, ended, transferor.user)
	hangUp(t, target, transferee)
}

// attendedTransfer has the transferee call the transferor, which consults the target
// and joins the two (RFC 5589 §7), and ends the new call. All three are linphonec:
// baresip 1.0 neither sends nor obeys Replaces.
func attendedTransfer(t *testing.T, transferor, transferee, target *phone) {
	t.Helper()
	call(t, transferee, transferor)
	hold(t, transferor, transferee)
	call(t, transferor, target)
	forget(transferee, target)
	transferor.driver.(*linphoneDriver).join(t, transferee.user, target.user)
	connected(t, transferee, target) // Replaces answers without ringing
	for _, p := range []*phone{transferee, target} {
		p.await(t, ended, transferor.user)
		transferor.await(t, ended, p.user)
	}
	hangUp(t, transferee, target)
}
