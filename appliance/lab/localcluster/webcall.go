package localcluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"bellwether/appliance/config"
)

// WaitWebCalls returns when every web-call proxy and every balancer has opened its
// ports.
func (c *Cluster) WaitWebCalls(ctx context.Context) error {
	for {
		err := c.webCallsReady(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("web calls are not ready: %w; the last log lines of %s:\n%s", err, c.Nodes[0].Name, c.Nodes[0].LogTail(8))
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func (c *Cluster) webCallsReady(ctx context.Context) error {
	status, err := c.Nodes[0].Admin.WebCalls(ctx)
	if err != nil {
		return err
	}
	if status.Silent > 0 || len(status.Proxies) == 0 {
		return errors.New("a proxy does not answer")
	}
	for _, p := range status.Proxies {
		if p.URL == "" {
			return fmt.Errorf("the ports of %s are not open", p.Serving)
		}
	}
	for _, n := range c.Nodes {
		if err := n.balancerListens(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (n *Node) balancerListens(ctx context.Context) error {
	cfg, err := config.Load(n.ConfigFile())
	if err != nil || cfg.WebCall.BalancerPort == 0 {
		return err
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", netip.AddrPortFrom(cfg.WebCallAddress(), cfg.WebCall.BalancerPort).String())
	if err != nil {
		return fmt.Errorf("the balancer of %s: %w", n.Name, err)
	}
	return conn.Close()
}
