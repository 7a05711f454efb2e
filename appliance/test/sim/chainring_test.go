//go:build !race || soak

package sim

import (
	"fmt"
	"path/filepath"
	"testing/synctest"
	"time"

	"bellwether/appliance/ops/p2p"
	"bellwether/appliance/test/sim/chain"
	"bellwether/controller/machine"
	"bellwether/controller/machine/virtual"
	"bellwether/ha"
	"bellwether/ha/chord/overlay"
)

// ringNode is a machine that runs a PN.
type ringNode struct {
	c        *cluster
	name     string
	host     *virtual.Host
	settings p2p.Settings
	client   p2p.Client
	process  *virtual.Process
	exited   chan struct{}
	store    ha.Store
}

// bootRing runs a ring with the users of a chain, until the test ends. The first PN has the trunk.
func (s *chainStage) bootRing() {
	ctx, dir := s.t.Context(), s.tempDir()
	s.t.Cleanup(s.stopRing)
	for i := 1; i <= s.nodes; i++ {
		n := &ringNode{c: s.cluster, name: fmt.Sprint("pn", i), settings: p2p.Settings{Address: address(i), SIPPort: 5060, RingPort: 7500}}
		if s.private {
			n.settings.Address = lanAddress(i)
		}
		n.host = s.net.AddHost(n.settings.Address)
		n.client = p2p.Client{Dir: filepath.Join(dir, n.name), Machine: machine.Machine{Virtual: n.host.Start("commands")}}
		var err error
		if i == 1 {
			n.settings.CA = true
			n.settings.Ring, err = p2p.NewRing(domain, nil)
		} else {
			token, errToken := s.ring[0].client.Token(ctx)
			s.must(errToken)
			n.settings.Ring, n.settings.Bootstrap, err = p2p.ParseToken(token)
		}
		s.must(err)
		s.ring = append(s.ring, n)
		n.start()
	}
	for _, user := range append([]string{watcher}, chain.Users...) {
		_, err := s.ring[0].client.SetPassword(ctx, user, chainPassword)
		s.must(err)
	}
	var err error
	s.admin, err = s.ring[0].client.Admin(ctx)
	s.must(err)
}

// start returns when the PN is in the ring.
func (n *ringNode) start() {
	first, ready, exited := n.process == nil, make(chan struct{}), make(chan struct{})
	n.process, n.exited = n.host.Start("pn"), exited
	ctx := n.process.Context()
	pn := p2p.Node{
		Dir: n.client.Dir, Version: version, Log: n.c.story.logger(ctx).With("node", n.name), Machine: machine.Machine{Virtual: n.process},
		Ready: func(p2p.Settings) { close(ready) }, Links: func(c *overlay.Config) { n.store = c.Store },
	}
	var err error
	go func() {
		defer close(exited)
		if first {
			err = pn.Create(ctx, n.settings)
		} else {
			err = pn.Run(ctx)
		}
	}()
	select {
	case <-ready:
	case <-exited:
		n.c.t.Fatalf("start %s: %v", n.name, err)
	}
}

func (n *ringNode) kill() {
	synctest.Wait()
	n.process.Kill()
	<-n.exited
}

func (s *chainStage) stopRing() {
	if s.t.Failed() {
		s.t.Log(s.story)
	}
	if s.admin != nil {
		s.admin.Close()
	}
	for _, n := range s.ring {
		n.kill()
		n.host.PowerOff()
	}
	time.Sleep(5 * time.Minute) // time stops with the test, so the last timeouts have to pass before
}
