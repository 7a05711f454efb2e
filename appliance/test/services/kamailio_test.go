//go:build integration || soak

package services

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"bellwether/appliance/lab/phone"
)

func TestBehindKamailiosPCSCF(t *testing.T) {
	t.Parallel()
	c := start(t)
	config, err := os.ReadFile("../../lab/bench/peer/files/pcscf.cfg")
	must(t, err)
	modules, _ := filepath.Glob("/usr/lib/*/kamailio/modules")
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "pcscf.cfg"), []byte(strings.NewReplacer(
		"@NET@.11", c.host(peerHost).String(), "@NET@.12:5060", c.host(3).String()+":4060", `$si == "@NET@.13"`, "$sp == 6060",
		"@CHILDREN@", "1", "@MODULES@", strings.Join(modules, ":"),
	).Replace(string(config))), 0o600))
	startProgram(t, dir, "/usr/sbin/kamailio", "-DD", "-E", "-f", "pcscf.cfg", "-w", dir, "-Y", dir)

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
