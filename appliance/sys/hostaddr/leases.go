package hostaddr

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"bellwether/ha/lease"
)

// Host is a way to hold addresses. The methods are those of Kernel.
type Host interface {
	Keep(a netip.Addr, index int, lifetime time.Duration) error
	Drop(a netip.Addr, index int) error
	Announce(a netip.Addr, index int) error
}

// Kernel is the Host of a process that has the privileges.
type Kernel struct{}

// LeasesVariable names, in the environment, the folder that a helper watches.
const LeasesVariable = "BELLWETHER_ADDRESS_LEASES"

// Here returns the Host of this process. It is for one goroutine.
func Here() Host {
	if dir := os.Getenv(LeasesVariable); dir != "" {
		return &leases{dir: dir, held: map[netip.Addr]claim{}}
	}
	return Kernel{}
}

// HelperHook returns the hook that runs for the addresses of Here: none without a helper.
func HelperHook() Hook {
	if os.Getenv(LeasesVariable) == "" {
		return ""
	}
	return SystemHook()
}

// claim is what a lease file says, whose name is the address: three numbers in a line.
type claim struct {
	index int           // of the interface
	until time.Duration // on CLOCK_BOOTTIME, in ns
	told  time.Duration // when it was last wanted that neighbours are told; 0: never
}

const claimFormat = "%d %d %d\n"

// addedWithin is how long the helper may take to add an address.
const addedWithin = 100 * time.Millisecond

// leases is the Host of a process that has a helper do it.
type leases struct {
	dir  string
	held map[netip.Addr]claim
}

func (l *leases) Keep(a netip.Addr, index int, lifetime time.Duration) error {
	c := l.held[a]
	before := c.until
	c.index, c.until = index, lease.Now()+lifetime
	// Whether the helper does its part is looked at at first, and then once a second.
	if err := l.write(a, c); err != nil || c.until/time.Second == before/time.Second {
		return err
	}
	for began := time.Now(); time.Since(began) < addedWithin; time.Sleep(2 * time.Millisecond) {
		if p, err := Find(a, ""); err == nil && p.Present {
			return nil
		}
	}
	return errors.Join(fmt.Errorf("add address %s: the helper did not add it; see 'systemctl status bellwether-addresses'", a), l.Drop(a, index))
}

func (l *leases) Drop(a netip.Addr, _ int) error {
	delete(l.held, a)
	if err := os.Remove(filepath.Join(l.dir, a.String())); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove address %s: %w", a, err)
	}
	return nil
}

func (l *leases) Announce(a netip.Addr, _ int) error {
	c := l.held[a]
	c.told = lease.Now()
	return l.write(a, c)
}

func (l *leases) write(a netip.Addr, c claim) error {
	next := filepath.Join(l.dir, "next")
	err := os.WriteFile(next, fmt.Appendf(nil, claimFormat, c.index, c.until, c.told), 0o600)
	if err == nil {
		err = os.Rename(next, filepath.Join(l.dir, a.String()))
	}
	if err != nil {
		return fmt.Errorf("write the lease of address %s: %w", a, err)
	}
	l.held[a] = c
	return nil
}
