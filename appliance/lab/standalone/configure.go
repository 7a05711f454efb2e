package standalone

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"

	"bellwether/appliance/config"
	"bellwether/appliance/ops/webproxy"
	"bellwether/appliance/sys/smallfile"
	"bellwether/appliance/trust/identity"
	"bellwether/cscf/sipmsg"
)

// ConfigName is the file in a data directory with the stored settings.
const ConfigName = "bellwether.yaml"

// UsageError is a mistake in the flags.
type UsageError string

func (e UsageError) Error() string { return string(e) }

const errNoAgent = UsageError("no agent is named; write --agent sip:1001@pbx.example.org")

// readFile returns the configuration that the flags override, and settles File and Dir.
func (o *Options) readFile() ([]byte, error) {
	named := o.File != ""
	if !named && o.Dir == "" {
		return nil, nil
	}
	o.File = cmp.Or(o.File, filepath.Join(o.Dir, ConfigName))
	text, err := smallfile.Read(o.File)
	if err != nil && (named || !errors.Is(err, fs.ErrNotExist)) {
		return nil, fmt.Errorf("read configuration: %w", err)
	}
	o.Dir = cmp.Or(o.Dir, config.DataDirIn(text))
	if o.Dir == "" || !isEmpty(text) || !identity.Begun(o.Dir) {
		return text, nil
	}
	advice := "name a file with the settings with -c, or remove any empty file and restore a backup"
	previous := filepath.Join(o.Dir, ConfigName+".old")
	if old, _ := smallfile.Read(previous); !isEmpty(old) {
		advice = "start with the previous settings, by -c " + previous + ", or remove any empty file and restore a backup"
	}
	return nil, fmt.Errorf("%s is empty or missing, but %s has been in use; %s", o.File, o.Dir, advice)
}

// isEmpty reports whether a configuration has no value at all.
func isEmpty(text []byte) bool {
	root, err := config.Document("", text)
	if root == nil {
		return err == nil
	}
	for i := 1; i < len(root.Content); i += 2 {
		if section := root.Content[i]; section.Value != "" || len(section.Content) > 0 {
			return false
		}
	}
	return true
}

// configure returns the node's configuration, with its address. It writes nothing.
func (r *run) configure(ctx context.Context, text []byte) (*config.Config, error) {
	r.Keys["node.data_dir"] = r.Dir
	cfg, err := r.override(text)
	if err != nil {
		return nil, err
	}
	if err := r.Group.complete(cfg); err != nil {
		return nil, err
	}
	if len(r.Group.Agents) == 0 && (r.temporary || text == nil && len(r.Keys) == 1) {
		return nil, errNoAgent
	}
	if r.temporary && cfg.TLS.Certificate == config.ACME {
		return nil, UsageError("a certificate by ACME must be kept, since authorities limit new orders; add --data-dir")
	}
	located := webproxy.Locate(ctx, cfg)
	if direct := cfg.WebCall.Server.HostPort == ""; !webproxy.Automatic(cfg) || len(r.Group.Agents) == 0 || !direct && r.File != "" {
		return cfg, located
	}
	// The node knows nothing of the way to an agent; and in a trial, an unknown PBX is a typo.
	source, err := sourceOf(ctx, cfg.WebCall.Server, r.Group.Agents[0])
	if err != nil || source == cfg.Located {
		return cfg, err
	}
	r.Keys["webcall.address"] = source.String()
	return r.override(text)
}

func (r *run) override(text []byte) (*config.Config, error) {
	cfg, err := config.Override(r.File, text, r.Keys)
	problems, _ := errors.AsType[config.Problems](err)
	for _, p := range problems {
		if p.Line == config.OverrideLine || text == nil {
			if strings.HasPrefix(p.What, "webcall.origins") {
				p.Write = "write --origin https://www.example.org"
			}
			return nil, fmt.Errorf("%s; %s", strings.TrimPrefix(p.What, "webcall."), p.Write)
		}
	}
	if err != nil {
		return nil, err
	}
	if !cfg.Standalone {
		return nil, fmt.Errorf("%s is for a node of a cluster; run 'bellwether node -c %[1]s', or remove its sections cluster, sip and workers", r.File)
	}
	cfg.File = filepath.Join(r.Dir, ConfigName)
	return cfg, nil
}

// sourceOf returns the address from which the server is reached, or without one the agent.
func sourceOf(ctx context.Context, server config.SIPServer, agent string) (_ netip.Addr, err error) {
	if server.HostPort == "" {
		_, host, _ := strings.Cut(agent, "@")
		if u, err := sipmsg.ParseURI(agent); err == nil && u.Host != "" {
			host = u.Host
		}
		if server, err = config.ParseSIPServer(host); err != nil {
			return netip.Addr{}, fmt.Errorf("the server %q %w", host, err)
		}
	}
	all, err := webproxy.Sources(ctx, server)
	if err != nil {
		return netip.Addr{}, err
	}
	return all[0], nil
}

// check reports an unusable certificate or a port in use, which the node would only log.
func check(cfg *config.Config) error {
	if cfg.TLS.Key != "" {
		if _, err := smallfile.KeyPair(cfg.TLS.Certificate, cfg.TLS.Key); err != nil {
			return fmt.Errorf("read the certificate: %w", err)
		}
	}
	if _, err := os.Stat(cfg.WebCall.SIPCA); err != nil && cfg.WebCall.SIPCA != "" {
		return fmt.Errorf("read the authority of the PBX: %w", err)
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
