//go:build integration || soak

package chaos

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// clusterPort is the port at which nodes talk to each other.
const clusterPort = 7400

// connections are the local ports of a process's TCP connections to an address.
func connections(pid int, to netip.AddrPort) (ports map[uint16]bool) {
	own := map[string]bool{}
	fds, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
	for _, f := range fds {
		if at, err := os.Readlink(f); err == nil { // else it is closed by now
			own[strings.TrimSuffix(strings.TrimPrefix(at, "socket:["), "]")] = true
		}
	}
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/net/tcp", pid)) // nothing of a process that has ended
	a := to.Addr().As4()
	remote := fmt.Sprintf("%02X%02X%02X%02X:%04X", a[3], a[2], a[1], a[0], to.Port())
	ports = map[uint16]bool{}
	for l := range strings.Lines(string(text)) {
		f := strings.Fields(l)
		if len(f) < 10 || f[2] != remote || !own[f[9]] {
			continue
		}
		_, hex, _ := strings.Cut(f[1], ":")
		if port, err := strconv.ParseUint(hex, 16, 16); err == nil {
			ports[uint16(port)] = true
		}
	}
	return ports
}

// link is the connection of a node's worker process to the front of another.
type link struct{ worker, front int }

// snip loses every packet of links, and of those that are made in their place,
// while the connections between the same nodes that are not of the worker
// process go on.
func (b *bed) snip(kind, name string, links ...link) fault {
	var stop context.CancelFunc
	var wg sync.WaitGroup
	mend := func(context.Context) error {
		if stop == nil {
			return nil
		}
		stop()
		wg.Wait()
		stop = nil
		var errs []error
		for _, l := range links {
			errs = append(errs, within(nodeName(l.worker), "nft delete table inet snip"))
		}
		return errors.Join(errs...)
	}
	return fault{kind: kind, name: name, parts: []part{
		{"cut", func(ctx context.Context) error {
			ctx, stop = context.WithCancel(context.WithoutCancel(ctx))
			for _, l := range links {
				for _, line := range []string{
					"nft add table inet snip",
					"nft add set inet snip ports { type inet_service ; }",
					"nft add chain inet snip leaving { type filter hook output priority 0 ; }",
					"nft add chain inet snip coming { type filter hook input priority 0 ; }",
					fmt.Sprintf("nft add rule inet snip leaving ip daddr %v tcp sport @ports drop", address(l.front+1)),
					fmt.Sprintf("nft add rule inet snip coming ip saddr %v tcp dport @ports drop", address(l.front+1)),
				} {
					if err := within(nodeName(l.worker), line); err != nil {
						return err
					}
				}
				wg.Go(func() { b.snipNew(ctx, l) })
			}
			return nil
		}},
		{"mended", mend},
	}, heal: mend}
}

// snipNew cuts connections of a link until ctx ends, soon after they are made.
func (b *bed) snipNew(ctx context.Context, l link) {
	cut := map[uint16]bool{}
	for ctx.Err() == nil {
		for _, pid := range b.Nodes[l.worker].Processes("worker") {
			for port := range connections(pid, netip.AddrPortFrom(address(l.front+1), clusterPort)) {
				if !cut[port] {
					cut[port] = true
					if err := within(nodeName(l.worker), fmt.Sprintf("nft add element inet snip ports { %d }", port)); err != nil {
						b.Error(err)
					}
				}
			}
		}
		_ = wait(ctx, 10*time.Millisecond) // ctx is looked at above
	}
}

func (b *bed) snipLink(worker, front int) fault {
	return b.snip("worker cut from a front", fmt.Sprintf("worker process of %s, cut from the front of %s,", nodeName(worker), nodeName(front)), link{worker, front})
}

// snipPair cuts the ways that the workers of two nodes have to each other, but
// for that by the third node.
func (b *bed) snipPair(i, j int) fault {
	return b.snip("pair link", fmt.Sprintf("links of the workers of %s and %s", nodeName(i), nodeName(j)), link{i, j}, link{j, i})
}

//test:soak
func TestEachLinkOfAWorker(t *testing.T) {
	b := start(t, small)
	b.each(t, []named{{"a worker process is cut from a front", func() fault { return b.snipLink(0, 1) }}})
}
