package p2p

import (
	"context"
	"strings"
	"sync"
	"time"

	"bellwether/controller/machine/cadence"
	"bellwether/cscf/pn"
)

const proposeInterval = 10 * time.Second

// NameOfHost returns the DefaultName for a host name: its first label, unless every machine has that.
func NameOfHost(host string) string {
	name, _, _ := strings.Cut(strings.ToLower(host), ".")
	if name == "localhost" {
		return ""
	}
	return name
}

// name gives a PN its Name, or else proposes DefaultName until the ring has answered or stop is called.
func (n Node) name(ctx context.Context, p *pn.PN, s Settings) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	switch {
	case n.Name != "":
		if err := p.Directory.NameSelf(ctx, n.Name); err != nil {
			n.Log.Warn("this PN has not got its name; give it one with bellwether pn set --name", "err", err)
		}
	case n.DefaultName != "" && !s.Address.IsLoopback(): // there the whole ring is on one machine
		wg.Go(func() {
			for {
				err := p.Directory.ProposeName(ctx, n.DefaultName)
				if err == nil || !cadence.Sleep(ctx, proposeInterval) {
					return
				}
			}
		})
	}
	return func() { cancel(); wg.Wait() }
}
