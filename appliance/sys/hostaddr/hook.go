package hostaddr

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"bellwether/appliance/sys/hook"
)

const (
	// DefaultHook is where root installs the hook.
	DefaultHook = "/etc/bellwether-address-hook"
	// HookVariable names, in the environment, a path that replaces DefaultHook. Only the
	// helper's own environment decides what the helper runs.
	HookVariable = "BELLWETHER_ADDRESS_HOOK"

	loopbackIndex = 1 // in every network namespace
)

// Hook is the path of the program that the helper runs as "HOOK take|drop ADDRESS" after
// it has added or removed an address.
type Hook string

// SystemHook returns the hook of this machine, which need not be installed.
func SystemHook() Hook { return Hook(cmp.Or(os.Getenv(HookVariable), DefaultHook)) }

// Installed reports whether the hook exists, even if Check refuses it.
func (h Hook) Installed() bool {
	_, err := os.Lstat(string(h))
	return !errors.Is(err, fs.ErrNotExist)
}

// Find is the package's Find, except that with an installed hook an address outside the
// machine's subnets belongs on the loopback interface.
func (h Hook) Find(a netip.Addr, name string) (Place, error) {
	p, err := Find(a, name)
	if err == nil && p.Interface == 0 && h.Installed() {
		p.Interface = loopbackIndex
	}
	return p, err
}

// Check returns an error unless the hook is a program that only root can change or replace.
func (h Hook) Check() error {
	file := string(h)
	if !filepath.IsAbs(file) || filepath.Clean(file) != file {
		return fmt.Errorf("%q is not a plain absolute path; fix %s", file, HookVariable)
	}
	// From the root down, so that no other user can replace what was already checked.
	path := "/"
	for name := range strings.SplitSeq(file, "/") {
		path = filepath.Join(path, name)
		info, err := os.Lstat(path)
		if err != nil {
			return err
		}
		mode := info.Mode()
		// A sticky folder protects root's folders in it, but not against a hard link to root's file.
		sticky := mode&fs.ModeSticky != 0 && len(path) < len(filepath.Dir(file))
		switch {
		case mode&fs.ModeSymlink != 0:
			return fmt.Errorf("%s is a symbolic link; replace it with its target", path)
		case info.Sys().(*syscall.Stat_t).Uid != 0:
			return fmt.Errorf("%[1]s is not owned by root; run 'chown root %[1]s'", path)
		case mode&0o022 != 0 && !sticky:
			return fmt.Errorf("%[1]s is writable by group or others; run 'chmod go-w %[1]s'", path)
		case path == file && (!mode.IsRegular() || mode&0o011 == 0):
			return fmt.Errorf("%s is not executable by the address helper; make it a file with mode 755", path)
		}
	}
	return nil
}

// run runs the hook once. Its process group is killed when the hook exits or ctx ends.
func (h Hook) run(ctx context.Context, event hookEvent, a netip.Addr) error {
	if err := h.Check(); err != nil {
		return err
	}
	// Programs read settings from the home folder, and the node can write that of the helper's user.
	return hook.Run(ctx, "/nonexistent", string(h), string(event), a.String())
}
