package backup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"

	"bellwether/appliance/config"
	"bellwether/appliance/sys/durable"
	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/pki"
)

// Node is what makes a machine the node that made a backup.
type Node struct {
	Config []byte            `json:"config"`
	Files  map[string][]byte `json:"files"` // by their names in the data directory
}

const consoleKeys = "authorized_keys"

// nodeFiles are all that are kept and brought back.
func nodeFiles() []string {
	names := []string{consoleKeys, "sip.pem", "sip.key"}
	for _, name := range []string{pki.CAFile, pki.CAKeyFile, pki.NodeKeyFile, pki.NodeFile, pki.LifetimeFile, pki.ClusterFile} {
		names = append(names, filepath.Join(identity.CADir(""), name), filepath.Join(identity.Dir(""), name))
	}
	return names
}

func readNode(cfg *config.Config) (n Node, err error) {
	n.Config = []byte(cfg.Text)
	if now, err := config.Load(cfg.File); err == nil { // unless it is being edited
		n.Config = []byte(now.Text)
	}
	n.Files, err = readFiles(cfg.Node.DataDir, nodeFiles())
	return n, err
}

// readFiles returns those that a directory has.
func readFiles(dir string, names []string) (map[string][]byte, error) {
	files := map[string][]byte{}
	for _, name := range names {
		b, err := os.ReadFile(filepath.Join(dir, name))
		if err == nil {
			files[name] = b
		} else if !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return files, nil
}

// DisablesConsoleKeys reports whether Settle writes the keys of the SSH console as comments. Nothing
// tells which of them were removed after the backup.
func (b Backup) DisablesConsoleKeys(dataDir string) bool {
	_, err := os.Lstat(filepath.Join(dataDir, consoleKeys))
	return err != nil && len(b.Node.Files[consoleKeys]) > 0 && !b.OldCredentials
}

// Settle writes those of the files that are not there, the configuration last: without
// that the node does not start. Certificates that cannot be read are set aside first.
func (b Backup) Settle(cfg *config.Config) error {
	n := b.Node
	if b.DisablesConsoleKeys(cfg.Node.DataDir) {
		n.Files = maps.Clone(n.Files)
		n.Files[consoleKeys] = commentedOut(n.Files[consoleKeys])
	}
	write := func(file string, b []byte, mode fs.FileMode) error {
		if _, err := os.Lstat(file); err == nil || b == nil {
			return nil
		}
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			return err
		}
		return durable.WriteFile(file, b, mode)
	}
	var err error
	own, ca := identity.Dir(cfg.Node.DataDir), identity.CADir(cfg.Node.DataDir)
	if _, damaged := pki.LoadNode(own); damaged != nil {
		_, err = setAside(own)
	}
	if _, damaged := pki.LoadCA(ca); damaged != nil && err == nil {
		_, err = setAside(ca)
	}
	for _, name := range nodeFiles() {
		err = cmp.Or(err, write(filepath.Join(cfg.Node.DataDir, name), n.Files[name], 0o600))
	}
	if err == nil {
		err = write(cfg.File, n.Config, 0o640)
	}
	if err != nil {
		return fmt.Errorf("restore the node's files: %w; fix that, and restore again", err)
	}
	return nil
}
