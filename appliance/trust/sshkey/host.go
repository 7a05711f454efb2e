package sshkey

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/crypto/ssh"
)

// hostFile is the node's key in its data directory, as OpenSSH names and writes it.
const hostFile = "ssh_host_ed25519_key"

// HostFile is the path of the node's key in a data directory.
func HostFile(dataDir string) string { return filepath.Join(dataDir, hostFile) }

// Host returns the key by which the node proves who it is. The first time it is
// made.
func Host(dataDir string) (ssh.Signer, error) {
	key, err := readHost(dataDir)
	if !errors.Is(err, fs.ErrNotExist) {
		return key, err
	}
	if err := makeHost(HostFile(dataDir)); err != nil {
		return nil, fmt.Errorf("make the console's host key: %w", err)
	}
	return readHost(dataDir)
}

// HostFingerprint is that of the node's key, as ssh shows it; an error that is
// fs.ErrNotExist means that the console has never run.
func HostFingerprint(dataDir string) (string, error) {
	key, err := readHost(dataDir)
	if err != nil {
		return "", err
	}
	return ssh.FingerprintSHA256(key.PublicKey()), nil
}

func readHost(dataDir string) (ssh.Signer, error) {
	file := HostFile(dataDir)
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read the console's host key: %w", err)
	}
	key, err := ssh.ParsePrivateKey(text)
	if err != nil {
		return nil, fmt.Errorf("%s is not a private key; restore it from a backup, or remove it to generate a new one, about which every ssh client warns once", file)
	}
	return key, nil
}

// makeHost writes a new key, all or nothing.
func makeHost(file string) error {
	_, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return err
	}
	block, err := ssh.MarshalPrivateKey(key, "")
	if err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(file), hostFile+".*") // 0600
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	if err := errors.Join(pem.Encode(f, block), f.Sync(), f.Close()); err != nil {
		return err
	}
	// Not over one that is there: somebody may trust it already.
	if err := os.Link(f.Name(), file); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}
