// Package identity is who a node is: the cluster that it belongs to and its
// certificate, read from the pki folder of its data directory.
//
// It creates nothing and changes nothing, but for the marks that the cluster has
// begun and of the schema, and for who owns the files. A directory that is not there, holds the certificate of another node or
// role, or one that has run out, is an error that names the command which makes it
// right. [Hold] keeps two programs from working in one directory.
package identity

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"bellwether/appliance/sys/durable"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/mesh"
)

// Identity is a node's proof of who it is.
type Identity struct {
	ClusterID   string
	ClusterName string
	Node        string

	dir    string
	ca     *x509.CertPool
	caCert []byte // DER
}

// Dir is the pki folder in a data directory.
func Dir(dataDir string) string { return filepath.Join(dataDir, "pki") }

// CADir is the folder of the cluster's certificate authority in the data
// directory of a voter.
func CADir(dataDir string) string { return filepath.Join(dataDir, "ca") }

// Load reads the identity of a node and checks that it is that node's.
func Load(dataDir, node string) (*Identity, error) {
	dir := Dir(dataDir)
	c, err := pki.LoadCluster(dir)
	_, certified := os.Stat(filepath.Join(dir, pki.NodeFile))
	if errors.Is(err, fs.ErrNotExist) && (errors.Is(certified, fs.ErrNotExist) || pki.Vacant(dir) == nil) {
		return nil, fmt.Errorf("node %s belongs to no cluster yet: %s has no certificates; run 'bellwether cluster init' on the first node, or here 'bellwether cluster join' with what 'bellwether cluster token %s' prints on a voter", node, dir, node)
	}
	if errors.Is(err, fs.ErrPermission) {
		return nil, fmt.Errorf("read the cluster's certificate: %w", err)
	}
	if err != nil {
		return nil, fmt.Errorf("read the cluster's certificate: %w; it is the same on every node, so copy it from another", err)
	}
	cert, err := pki.ReadNode(dir)
	name := cert.Node
	if err != nil {
		return nil, fmt.Errorf("read the node's certificate: %w; move the folder pki away, and join again with 'bellwether cluster token %s' on a voter", err, node)
	}
	if name != node {
		return nil, fmt.Errorf("the certificate in %s is node %s's, not node %s's; write node.name: %s, or issue one for %s", dir, name, node, name, node)
	}
	if !pki.IsRole(cert.Role) {
		return nil, fmt.Errorf("the certificate in %s has the unknown role %q; get one with 'bellwether cluster token %s' on a voter", dir, cert.Role, node)
	}
	root, err := pki.LoadCACert(dir)
	if err != nil {
		return nil, fmt.Errorf("read the cluster's certificate: %w", err)
	}
	return &Identity{ClusterID: c.ID, ClusterName: c.Name, Node: node, dir: dir, ca: mesh.TrustAnchor(root), caCert: root.Raw}, nil
}

// CheckExpiry returns an error if a node's certificate has ended by this machine's clock. Load
// leaves that to the other nodes, since this clock may be the wrong one.
func CheckExpiry(cert pki.Certificate) error {
	if now := time.Now(); cert.Expired(now) {
		return fmt.Errorf("the certificate of node %s expired on %s; run 'bellwether cluster token %s' on a voter and here 'bellwether cluster join' with what it prints (is the clock right? it is %s)",
			cert.Node, cert.NotAfter.UTC().Format(time.DateTime), cert.Node, now.UTC().Format(time.DateTime))
	}
	return nil
}

// Dir is where the certificate is read from.
func (id *Identity) Dir() string { return id.dir }

// begunFile marks a node whose cluster has begun.
const begunFile = "begun"

// Begun reports whether this node's cluster is known to have begun: with an
// empty log the node may then only come back to it, never begin it again.
func Begun(dataDir string) bool {
	_, err := os.Stat(filepath.Join(Dir(dataDir), begunFile))
	return err == nil
}

// MarkBegun remembers that this node's cluster has begun.
func MarkBegun(dataDir string) error {
	if Begun(dataDir) {
		return nil
	}
	if err := durable.WriteFile(filepath.Join(Dir(dataDir), begunFile), nil, 0o600); err != nil {
		return fmt.Errorf("mark the cluster as bootstrapped: %w", err)
	}
	return nil
}

// Mesh is the mesh's configuration for this node at an address. The
// certificate is read anew for each handshake, so that a new one takes effect.
func (id *Identity) Mesh(addr string, log *slog.Logger) mesh.Config {
	return mesh.Config{
		Addr: addr, CA: id.ca, CACert: id.caCert, ClusterID: id.ClusterID, NodeName: id.Node, Log: log,
		Certificate: func() (*tls.Certificate, error) { return pki.LoadNode(id.dir) },
	}
}
