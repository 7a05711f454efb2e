//go:build integration || soak

package services

import (
	"net/netip"
	"testing"

	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e/kamailio"
	"bellwether/appliance/test/e2e/process"
)

func TestBehindKamailiosPCSCF(t *testing.T) {
	t.Parallel()
	c := start(t)
	dir := t.TempDir()
	kamailio.Configure(t, dir, "../../lab/bench/peer/files/pcscf.cfg",
		"@NET@.11", c.host(peerHost).String(), "@NET@.12:5060", c.host(3).String()+":4060", `$si == "@NET@.13"`, "$sp == 6060")
	kamailio.Start(t, process.Options{Dir: dir}, "pcscf.cfg", "-w", dir, "-Y", dir)

	alice := c.register(t, "alice", phone.Config{Proxy: netip.AddrPortFrom(c.host(peerHost), 5060)})
	bob := c.register(t, "bob", phone.Config{Proxy: c.Nodes[0].P(), Ordinary: true})
	for callee, caller := range map[string]*phone.Phone{"sip:bob@ims.test": alice, "sip:alice@ims.test": bob} {
		failOver := c.prepareFailover(t, "alice")
		talks, ended := make(chan *phone.Talk, 1), make(chan phone.Result, 1)
		go func() {
			r, err := caller.Call(hangContext(t), callee, phone.CallOptions{OnTalk: func(talk *phone.Talk) { talks <- talk }})
			r.Err = err
			ended <- r
		}()
		select {
		case r := <-ended:
			t.Fatalf("call to %s: %d %s, %v", callee, r.Status, r.Reason, r.Err)
		case talk := <-talks:
			must(t, talk.Hold(hangContext(t)))
			failOver()
			talk.HangUp()
			must(t, (<-ended).Err)
		}
	}
}
