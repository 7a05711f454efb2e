package access

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/mesh"
)

const (
	dialWithin = 2 * time.Second        // for one controller
	patience   = 250 * time.Millisecond // with one, before the next is tried beside it
)

// join adds a port to a host that has none. An IPv6 address may stand in brackets.
func join(host, port string) string {
	if _, _, err := net.SplitHostPort(host); err == nil {
		return host
	}
	return net.JoinHostPort(strings.Trim(host, "[]"), port)
}

// dialer opens connections to whichever controller answers first, and prefers the
// one that did so last.
type dialer struct {
	pass *Pass

	mu    sync.Mutex
	addrs []string // in the order in which they are tried
}

type dialled struct {
	addr string
	conn net.Conn
	err  error
}

func (d *dialer) dial(ctx context.Context) (net.Conn, error) {
	if err := d.pass.good(time.Now()); err != nil {
		return nil, err
	}
	d.mu.Lock()
	addrs := slices.Clone(d.addrs)
	d.mu.Unlock()
	ctx, cancel := context.WithCancel(ctx)
	results := make(chan dialled, len(addrs)) // nobody waits to be heard
	begun, ended := 0, 0
	defer func() {
		cancel()
		go func(left int) { // those that come too late
			for range left {
				if r := <-results; r.conn != nil {
					_ = r.conn.Close()
				}
			}
		}(begun - ended)
	}()
	begin := func() {
		if begun == len(addrs) {
			return
		}
		addr := addrs[begun]
		begun++
		go func() {
			c, err := d.pass.dial(ctx, addr)
			results <- dialled{addr, c, err}
		}()
	}
	next := time.NewTicker(patience)
	defer next.Stop()
	begin()
	var failed []dialled
	for len(failed) < len(addrs) {
		select {
		case <-next.C:
			begin()
		case r := <-results:
			ended++
			if r.err == nil {
				d.prefer(r.addr)
				return r.conn, nil
			}
			failed = append(failed, r)
			begin()
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return nil, d.pass.explain(failed)
}

func (d *dialer) prefer(addr string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if i := slices.Index(d.addrs, addr); i > 0 {
		d.addrs = slices.Insert(slices.Delete(slices.Clone(d.addrs), i, i+1), 0, addr)
	}
}

func (p *Pass) dial(ctx context.Context, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialWithin)
	defer cancel()
	v := mesh.Visitor{ClusterID: p.Cluster.ID, CA: p.ca, Certificate: p.cert}
	return v.Dial(ctx, addr, Protocol)
}

// explain says in one line why no controller could be used. One that answers and
// refuses says more than those that are silent.
func (p *Pass) explain(all []dialled) error {
	var silent []string
	for _, r := range all {
		switch {
		case errors.Is(r.err, mesh.ErrForeign):
			return api.Errorf(api.Unreachable, "the server at %s is not a node of cluster %s (%s), which %s is for", r.addr, p.Cluster.Name, p.Cluster.ID, p.file).
				Advise("name a node of that cluster with --cluster, or another file with --access")
		case errors.Is(r.err, mesh.ErrNotServed):
			return api.Errorf(api.Unreachable, "the node at %s does not serve operators on its cluster port", r.addr).Advise("check whether it has just started, or runs an older version")
		case errors.Is(r.err, mesh.ErrRefused):
			return api.Errorf(api.Unreachable, "the node at %s refuses the certificate in %s", r.addr, p.file).Advise("check the clocks of both machines, and the node's log")
		}
		silent = append(silent, r.addr+": "+reason(r.err))
	}
	return api.Errorf(api.Unreachable, "no controller of cluster %s answers (%s)", p.Cluster.Name, strings.Join(silent, "; ")).
		Advise("check that they are running and that no firewall blocks the port of cluster.address, or name another one with --cluster HOST:PORT")
}

func reason(err error) string {
	var dns *net.DNSError
	switch {
	case errors.As(err, &dns):
		return "there is no such host"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "the port is closed"
	case errors.Is(err, context.DeadlineExceeded) || errors.Is(err, syscall.ETIMEDOUT):
		return "no answer"
	}
	return fmt.Sprint(err)
}
