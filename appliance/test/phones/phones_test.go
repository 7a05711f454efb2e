//go:build integration || soak

package phones

import (
	"fmt"
	"os"
	"testing"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/process"
	"bellwether/appliance/test/e2e/sipp"
)

func TestMain(m *testing.M) { os.Exit(e2e.Main(m)) }

// TestRealPhonesBehindNATs has baresip and linphonec register, call, hold, transfer
// and hang up over each transport, before and after the loss of a node with workers.
func TestRealPhonesBehindNATs(t *testing.T) {
	o := newOffice(t)
	step(t, "sipp registers", o.sippRegisters)
	o.startPhones(t, 1)
	o.acrossFailover(t, o.callsAndTransfers)
	step(t, "the NAT gives baresip new ports", func(t *testing.T) { o.newPorts(t, o.baresip[0], o.linphone[0]) })
}

// newPorts has a UDP phone behind the NAT with random ports lose its mapping before
// a call and in it. Each next request is challenged, and then the peer reaches the
// phone at the new port. The TCP and TLS connections through that NAT are lost.
func (o *office) newPorts(t *testing.T, p, peer *phone) {
	o.nats[1].ForgetMappings(t)
	call(t, p, peer)
	o.nats[1].ForgetMappings(t)
	holdAndResume(t, p, peer)
	hangUp(t, peer, p)
	call(t, peer, p)
	o.nats[1].ForgetMappings(t)
	hangUp(t, p, peer)
}

// sippRegisters gives sipp only user, password and server. Its Via has no rport.
func (o *office) sippRegisters(t *testing.T) {
	for _, behind := range o.nats {
		a, ns := o.subscribe(t, "udp", behind)
		sipp.Start(t, process.Options{Prefix: ns.Prefix()}, nil, "-sf", "testdata/register.xml", "-m", "1", "-timeout", fmt.Sprint(timeout.Seconds()), "-timeout_error",
			"-i", behind.Private.Addr(20+o.users).String(), "-s", a.user, "-ap", a.password, a.server).Succeeds(t)
		o.checkFlow(t, a)
		o.checkTrace(t, a)
	}
}

// acrossFailover runs a subtest, powers off the second node during a call over each
// transport, ends these calls, and runs the subtest again.
func (o *office) acrossFailover(t *testing.T, f func(t *testing.T)) {
	step(t, "before the failover", f)
	for i := range transports {
		call(t, o.baresip[i], o.linphone[i])
	}
	o.awaitStandbys(t)
	o.powerOff(t, 1)
	for i, transport := range transports {
		step(t, "a call over "+transport+" goes on", func(t *testing.T) { continueCall(t, o.baresip[i], o.linphone[i]) })
	}
	step(t, "after the failover", f)
}

// callsAndTransfers gives each phone each role that it can play.
func (o *office) callsAndTransfers(t *testing.T) {
	for i, transport := range transports {
		b, l := o.baresip[i], o.linphone[i]
		second, third := o.linphone[(i+1)%3], o.linphone[(i+2)%3]
		step(t, transport+": baresip calls", func(t *testing.T) { calls(t, b, l) })
		step(t, transport+": linphonec calls", func(t *testing.T) { calls(t, l, b) })
		step(t, transport+": linphonec is called over another transport", func(t *testing.T) { calls(t, o.baresip[(i+1)%3], l) })
		step(t, transport+": baresip transfers", func(t *testing.T) { blindTransfer(t, b, l, second) })
		step(t, transport+": linphonec transfers", func(t *testing.T) { blindTransfer(t, l, b, o.baresip[(i+1)%3]) })
		step(t, transport+": linphonec transfers after consulting", func(t *testing.T) { attendedTransfer(t, l, second, third) })
	}
}

// calls makes one call that the caller ends, and one that the callee ends.
func calls(t *testing.T, caller, callee *phone) {
	t.Helper()
	call(t, caller, callee)
	continueCall(t, caller, callee)
	call(t, caller, callee)
	hangUp(t, callee, caller)
}

// continueCall holds and resumes a call from both sides. Then a hangs up.
func continueCall(t *testing.T, a, b *phone) {
	t.Helper()
	holdAndResume(t, a, b)
	holdAndResume(t, b, a)
	hangUp(t, a, b)
}
