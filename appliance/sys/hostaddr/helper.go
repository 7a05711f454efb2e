package hostaddr

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/ha/lease"
)

const (
	maxClaims  = 32
	aliveEvery = 400 * time.Millisecond
	// longest is the longest lease. The kernel is given as much, so an address goes also
	// where the helper is gone.
	longest = 2 * time.Second
)

// Help gives the machine the addresses that have a lease file in dir, until ctx ends, and
// takes each away when its file goes or is stale. Who writes the files is not trusted with
// more: an address that somebody else has set up is never touched. What goes wrong with an
// address is told to warn. It calls alive at least twice a second.
func Help(ctx context.Context, dir string, warn func(error), alive func()) error {
	fd, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	if err != nil {
		return fmt.Errorf("watch %s: %w", dir, err)
	}
	news := os.NewFile(uintptr(fd), dir)
	defer news.Close()
	if _, err := unix.InotifyAddWatch(fd, dir, unix.IN_MOVED_TO|unix.IN_DELETE); err != nil {
		return fmt.Errorf("watch %s: %w", dir, err)
	}
	defer context.AfterFunc(ctx, func() { news.Close() })()
	h := helper{host: Kernel{}, find: Find, warn: warn, held: map[netip.Addr]claim{}}
	for events := make([]byte, 4096); ctx.Err() == nil; alive() {
		_ = news.SetReadDeadline(time.Now().Add(min(h.settle(claims(dir), lease.Now()), aliveEvery)))
		_, _ = news.Read(events) // whatever it was, everything is looked at
	}
	return nil // the next helper goes on with the addresses, or their lifetime ends
}

// claims reads a folder. What is no lease file counts as not there.
func claims(dir string) map[netip.Addr]claim {
	all := map[netip.Addr]claim{}
	files, _ := os.ReadDir(dir)
	for _, file := range files {
		a, err := netip.ParseAddr(file.Name())
		if err != nil || !a.IsGlobalUnicast() || a != a.Unmap().WithZone("") || len(all) == maxClaims {
			continue
		}
		f, err := os.OpenFile(filepath.Join(dir, file.Name()), os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
		if err != nil {
			continue
		}
		var c claim
		if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
			text, _ := io.ReadAll(io.LimitReader(f, 100))
			if _, err := fmt.Sscanf(string(text), claimFormat, &c.index, &c.until, &c.told); err == nil {
				all[a] = c
			}
		}
		f.Close()
	}
	return all
}

type helper struct {
	host Host
	find func(netip.Addr, string) (Place, error)
	warn func(error)
	held map[netip.Addr]claim
}

// settle makes the machine have what is claimed, and returns when to look again.
func (h *helper) settle(want map[netip.Addr]claim, now time.Duration) (again time.Duration) {
	good := func(c claim) bool { return now < c.until && c.until <= now+longest }
	var errs []error
	for a, had := range h.held {
		if c := want[a]; !good(c) || c.index != had.index {
			errs = append(errs, h.host.Drop(a, had.index))
			delete(h.held, a)
		}
	}
	again = time.Minute
	for a, c := range want {
		if good(c) {
			errs = append(errs, h.hold(a, c))
			again = min(again, c.until-now)
		}
	}
	if err := errors.Join(errs...); err != nil {
		h.warn(err)
	}
	return again
}

func (h *helper) hold(a netip.Addr, c claim) error {
	had, known := h.held[a]
	if !known {
		if p, err := h.find(a, ""); err != nil || p.Lasting {
			return errors.Join(fmt.Errorf("add address %s: another program may have configured it", a), err)
		}
	}
	if c.until != had.until {
		if err := h.host.Keep(a, c.index, longest); err != nil {
			return err
		}
	}
	if h.held[a] = c; c.told != had.told {
		return h.host.Announce(a, c.index)
	}
	return nil
}
