package joining

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/machine"
	"bellwether/controller/state"
)

// pendingKeyFile, in the data directory, keeps the key of a join until the join is complete.
// With the same key a token can be used again.
const pendingKeyFile = "join.key"

// JoinNode joins the node of a configuration to the cluster of a token, and prepares its data
// directory. The node can then start. After any failure the call can be repeated.
func JoinNode(ctx context.Context, host machine.Machine, cfg *config.Config, token string) (*pki.Bundle, error) {
	old, err := present(cfg)
	if err != nil {
		return nil, err
	}
	t, err := ParseToken(token)
	if err != nil {
		return nil, err
	}
	if old != nil && old.ID != t.ClusterID {
		return nil, belongsTo(*old)
	}
	if err := checkRole(cfg, t.Role); err != nil {
		return nil, err
	}
	data := cfg.Node.DataDir
	if err := pki.Vacant(identity.Dir(data)); old == nil && err != nil {
		return nil, fmt.Errorf("check the certificate directory: %w; move it away if no node needs it", err)
	}
	if err := os.MkdirAll(identity.Dir(data), 0o700); err != nil {
		return nil, fmt.Errorf("make the folder for the certificate: %w", err)
	}
	m := Machine{Node: cfg.Node.Name, Role: t.Role, Controllers: Others(cfg.InitialMembership(), ""), Host: host}
	if len(t.Setting.Controllers) == 0 {
		m.Applicant = applicantOf(cfg)
	}
	pending := filepath.Join(data, pendingKeyFile)
	_, err = os.Stat(pending)
	firstAttempt := err != nil
	if m.Request, err = pki.StoredRequest(m.Node, pending); err != nil {
		return nil, err
	}
	j, err := Join(ctx, t, m)
	if _, refused := errors.AsType[*Refusal](err); refused && firstAttempt {
		_ = os.Remove(pending) // no token is bound to this key
	}
	if err != nil {
		return nil, fmt.Errorf("join the cluster: %w", err)
	}
	// The certificate comes last: without the other two, the node could found a cluster anew.
	if err = identity.SaveMembers(data, j.Membership); err == nil && j.Begun {
		err = identity.MarkBegun(data)
	}
	if err == nil {
		err = Install(cfg, j.Bundle)
	}
	if err != nil {
		return nil, err
	}
	return j.Bundle, os.Remove(pending)
}

func applicantOf(cfg *config.Config) *Applicant {
	a := &Applicant{Version: state.Version, Addr: cfg.Cluster.Address, Domain: cfg.SIP.Domain, Service: cfg.SIP.Address, Service6: cfg.SIP.Address6, Port: cfg.SIP.PCSCF, Witness: cfg.Witness()}
	for _, w := range cfg.Workers {
		a.Workers = append(a.Workers, w.ID)
	}
	for _, name := range []string{"ca", "store", "raft"} {
		dir := filepath.Join(cfg.Node.DataDir, name)
		if files, _ := os.ReadDir(dir); len(files) > 0 {
			a.OldData = dir
		}
	}
	return a
}

// Install writes a node's bundle. It replaces only a certificate of the same node and cluster
// that is expired or not yet valid.
func Install(cfg *config.Config, b *pki.Bundle) error {
	switch old, err := present(cfg); {
	case err != nil:
		return err
	case old == nil:
		return b.WriteDir(identity.Dir(cfg.Node.DataDir))
	case *old != b.Cluster:
		return belongsTo(*old)
	}
	return b.Replace(identity.Dir(cfg.Node.DataDir))
}

// present returns the cluster of a certificate that Install may replace, or nil if the node has
// none. Any other certificate is an error.
func present(cfg *config.Config) (*pki.Cluster, error) {
	dir := identity.Dir(cfg.Node.DataDir)
	cluster, err := pki.LoadCluster(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("look for an existing certificate: %w", err)
	}
	cert, err := pki.ReadNode(dir)
	if now := time.Now(); err == nil && cert.Node == cfg.Node.Name && (cert.Expired(now) || cert.Early(now)) {
		return &cluster, nil
	}
	return nil, belongsTo(cluster)
}

func belongsTo(c pki.Cluster) error {
	return fmt.Errorf("this node already belongs to cluster %s (%s); give it another node.data_dir to join a new one", c.Name, c.ID)
}
