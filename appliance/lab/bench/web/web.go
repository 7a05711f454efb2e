// Package web measures web calls: what a bridged call costs a proxy, and how the
// balancer's policies spread calls.
//
// Each measurement starts a cluster of its own, with built-in visitors and agents on
// the same machine, and leaves nothing behind. A call that fails is counted, and not
// tried again.
package web

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"time"

	"bellwether/appliance/lab/echo"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/lab/visitor"
	"bellwether/controller/api"
	"bellwether/media/webcall/balance"
)

const (
	group        = "echo"
	readyTimeout = time.Minute
	callTimeout  = 30 * time.Second
	balancerPort = 18090
)

// withCluster runs fn on a cluster with one node for each policy, each with a proxy
// and a balancer of that policy.
func withCluster(ctx context.Context, binary string, policies []balance.Policy, fn func(*localcluster.Cluster) error) (err error) {
	dir, err := os.MkdirTemp("", "bellwether-bench-")
	if err != nil {
		return fmt.Errorf("make a directory for the nodes: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	host := loopback.Network()
	spec := localcluster.Spec{Dir: dir, Binary: binary, Domain: "bench.test", PortP: 15060, PortI: 14060, PortS: 16060, PortNode: 17400, PortHTTP: 19090}
	for i, policy := range policies {
		spec.Nodes = append(spec.Nodes, localcluster.NodeSpec{
			Name: fmt.Sprint("n", i+1), Address: host(i + 1), Workers: []string{fmt.Sprint("w", i+1)},
			Setup: []string{fmt.Sprintf("webcall: {port: 18080, balancer_port: %d, policy: %s, max_calls: 5000, visitor_calls: 0, visitor_rate: 0}", balancerPort, policy)},
		})
	}
	c, err := localcluster.Create(spec)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Stop()) }()
	agent, err := echo.Listen("echo", host(100))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, agent.Close()) }()
	agents := api.NewAgentGroup(group, agent.URI())
	agents.CallsPerAgent = 10_000
	ready, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	if err := c.Start(); err != nil {
		return err
	}
	if err := c.WaitReady(ready); err != nil {
		return err
	}
	if err := errors.Join(c.Nodes[0].Admin.PutAgentGroup(ready, agents, false), c.WaitWebCalls(ready)); err != nil {
		return err
	}
	return fn(c)
}

// dial calls through the balancer of a node. hz is that of visitor.Visitor.
func dial(ctx context.Context, n *localcluster.Node, hz float64) (*visitor.Call, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	url := fmt.Sprintf("ws://%s/ws", netip.AddrPortFrom(n.Address, balancerPort))
	return visitor.Visitor{URL: url, Local: netip.AddrFrom4([4]byte{127, 0, 0, 1}), Group: group, Hz: hz}.Dial(ctx)
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
