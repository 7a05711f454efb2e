// Package standalone runs web calls in front of an existing SIP system: one node
// with one proxy, from a handful of options and without a configuration file.
//
// The node lives in a temporary directory, which is removed at the end with the call
// records in it. Its other ports are on a loopback address of its own, so it can run
// on the machine of a PBX. If its worker process dies the calls resume from the
// journal; there is no standby.
package standalone

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/sys/smallfile"
	"bellwether/controller/api"
	"bellwether/cscf/routing/locate"
	"bellwether/cscf/sipmsg"
	"bellwether/media/webcall"
)

// DirPattern matches the name of the node's temporary directory.
const DirPattern = "bellwether-webcall-*"

const (
	readyTimeout = time.Minute
	// registerTimeout is how long the first result of the registration is waited for.
	registerTimeout = 5 * time.Second
	hangUpTimeout   = 3 * time.Second
)

// Options describe the node.
type Options struct {
	Binary string // the bellwether program
	Group  api.AgentGroup
	// WebCall are keys of the configuration's section webcall. Without address it is
	// the one from which the server or the first agent is reached.
	WebCall          map[string]any
	Certificate, Key string // PEM files; "": the node's own certificate, where TLS is needed
	// Ready is called once calls are taken.
	Ready func(Node) error
	Log   io.Writer // gets the node's warnings and errors from then on
}

// Node is a node that takes calls.
type Node struct {
	URL          string `json:"url"` // of the page
	Snippet      string `json:"snippet"`
	Registration string `json:"registration,omitempty"` // as api.WebProxy has it
	Unanswered   bool   `json:"-"`                      // the registration has no result yet
	SelfSigned   bool   `json:"self_signed"`            // browsers warn of the certificate
	Config       string `json:"config"`                 // for other commands
}

// Run serves until ctx ends.
func Run(ctx context.Context, o Options) (err error) {
	dir, err := os.MkdirTemp("", DirPattern)
	if err != nil {
		return fmt.Errorf("make a directory for the node: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	setup, selfSigned, err := o.setup()
	if err != nil {
		return err
	}
	c, err := localcluster.Create(localcluster.Spec{
		Dir: dir, Binary: o.Binary, Domain: "webcall.invalid",
		PortP: 15060, PortI: 14060, PortS: 16060, PortNode: 17400, PortHTTP: 19090,
		Nodes: []localcluster.NodeSpec{{Name: "n1", Address: loopback.Network()(1), Workers: []string{"w1"}, Setup: setup}},
	})
	if err != nil {
		return err
	}
	node := c.Nodes[0]
	if err := check(node.ConfigFile()); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Stop()) }()
	proxy, err := start(ctx, c, o.Group)
	if err != nil {
		return cmp.Or(ctx.Err(), err)
	}
	log, err := os.Open(node.LogFile())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	if _, err := log.Seek(0, io.SeekEnd); err != nil {
		return err
	}
	snippet := fmt.Sprintf(`<script src="%swidget.js" data-group="%s" async></script>`, proxy.URL, o.Group.Name)
	if err := o.Ready(Node{proxy.URL, snippet, proxy.Registration, proxy.Registration == webcall.Registering, selfSigned, node.ConfigFile()}); err != nil {
		return err
	}
	if err := follow(ctx, node, bufio.NewReader(log), o.Log); err != nil {
		return err
	}
	if !hangUp(node.Admin, o.Group.Name) {
		_, _ = fmt.Fprintln(o.Log, "An agent's phone has not confirmed the end of its call, and may stay in it.")
	}
	return nil
}

// hangUp refuses new calls, ends all others, and waits until the agents' phones have
// responded. It reports whether they have.
func hangUp(admin *api.Client, group string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), hangUpTimeout)
	defer cancel()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for removed := false; ctx.Err() == nil; <-tick.C {
		removed = removed || admin.RemoveAgentGroup(ctx, group) == nil
		ended, errEnd := admin.EndWebCall(ctx, api.AllWebCalls)
		status, err := admin.WebCalls(ctx)
		if removed && errEnd == nil && err == nil && ended.Silent+status.Silent+len(ended.Calls)+len(status.Agents) == 0 {
			return true
		}
	}
	return false
}

// setup returns the node's further lines of configuration. Browsers give a microphone
// only to pages over HTTPS or on loopback.
func (o Options) setup() (lines []string, selfSigned bool, err error) {
	keys := map[string]any{"balancer_port": 0}
	for key, value := range o.WebCall {
		keys[key] = value
	}
	if keys["address"] == nil {
		server, _ := keys["server"].(string)
		if keys["address"], err = localAddress(server, o.Group.Agents[0]); err != nil {
			return nil, false, err
		}
	}
	address, _ := netip.ParseAddr(fmt.Sprint(keys["address"]))
	sections := map[string]map[string]any{"webcall": keys}
	if o.Certificate != "" {
		sections["tls"] = map[string]any{"certificate": o.Certificate, "key": o.Key}
	} else if selfSigned = keys["url"] == nil && !address.IsLoopback(); selfSigned {
		sections["tls"] = map[string]any{"certificate": config.BuiltIn}
	}
	keys["tls"] = sections["tls"] != nil
	for name, section := range sections {
		text, err := json.Marshal(section) // YAML includes JSON
		if err != nil {
			return nil, false, err
		}
		lines = append(lines, name+": "+string(text))
	}
	return lines, selfSigned, nil
}

// localAddress returns the address from which the server is reached, or without one
// the agent. It sends nothing there.
func localAddress(server, agent string) (netip.Addr, error) {
	if server == "" {
		_, server, _ = strings.Cut(agent, "@")
		if u, err := sipmsg.ParseURI(agent); err == nil && u.Host != "" {
			server = u.Host
		}
	}
	to, err := config.ParseSIPServer(server)
	if err != nil {
		return netip.Addr{}, fmt.Errorf("the server %q %w", server, err)
	}
	servers, err := new(locate.Cache).Await(context.Background(), to.URI(), to.Transport)
	for _, addr := range servers {
		var conn *net.UDPConn
		if conn, err = net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(addr)); err == nil {
			return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap(), conn.Close()
		}
	}
	return netip.Addr{}, fmt.Errorf("find the route to %s: %w", server, err)
}

// adviceForFlag replaces advice that is about the syntax of the configuration file.
func adviceForFlag(p config.Problem) string {
	if strings.HasPrefix(p.What, "webcall.origins") {
		return "write --origin https://www.example.org"
	}
	return p.Write
}

// check reports a wrong option, an unusable certificate or a port in use, before the
// node would only log it.
func check(file string) error {
	cfg, err := config.Load(file)
	var problems config.Problems
	if errors.As(err, &problems) {
		return fmt.Errorf("%s; %s", strings.TrimPrefix(problems[0].What, "webcall."), adviceForFlag(problems[0]))
	} else if err != nil {
		return err
	}
	if cfg.TLS.Key != "" {
		if _, err := smallfile.KeyPair(cfg.TLS.Certificate, cfg.TLS.Key); err != nil {
			return fmt.Errorf("read the certificate: %w", err)
		}
	}
	for option, port := range map[string]uint16{"--port": cfg.WebCall.Port, "--sip-port": cfg.WebCall.SIPPort} {
		addr := netip.AddrPortFrom(cfg.WebCallAddress(), port).String()
		l, err := net.Listen("tcp", addr)
		if err == nil {
			_ = l.Close()
			var u net.PacketConn
			if u, err = net.ListenPacket("udp", addr); err == nil {
				_ = u.Close()
			}
		}
		if err != nil {
			return fmt.Errorf("%w; choose another %s or --address", err, option)
		}
	}
	return nil
}

func start(ctx context.Context, c *localcluster.Cluster, group api.AgentGroup) (api.WebProxy, error) {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	admin := c.Nodes[0].Admin
	for _, step := range []func(context.Context) error{
		func(context.Context) error { return c.Start() }, c.WaitReady,
		func(ctx context.Context) error { return admin.PutAgentGroup(ctx, group, false) }, c.WaitWebCalls,
	} {
		if err := step(ctx); err != nil {
			return api.WebProxy{}, err
		}
	}
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for began := time.Now(); ; <-tick.C {
		status, err := admin.WebCalls(ctx)
		if err != nil {
			return api.WebProxy{}, err
		}
		if len(status.Proxies) > 0 && (status.Proxies[0].Registration != webcall.Registering || time.Since(began) > registerTimeout) {
			return status.Proxies[0], nil
		}
	}
}

// follow copies warnings, errors and the registration's recovery from the node's log.
func follow(ctx context.Context, node *localcluster.Node, log *bufio.Reader, to io.Writer) error {
	for line, ended := "", false; ; {
		part, err := log.ReadString('\n')
		if line += part; err == nil {
			if !strings.Contains(line, " level=INFO ") || strings.Contains(line, "registered") {
				_, _ = io.WriteString(to, line) // calls go on without a reader
			}
			line = ""
			continue
		}
		if ended {
			return nil
		}
		select {
		case <-ctx.Done():
			ended = true
		case <-node.Done():
			return fmt.Errorf("the node has exited; its last log lines:\n%s", node.LogTail(8))
		case <-time.After(200 * time.Millisecond):
		}
	}
}
