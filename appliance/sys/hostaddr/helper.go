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
	maxClaims  = 64 // two address families of 32 nodes
	aliveEvery = 400 * time.Millisecond
	// longest is the longest lease. The kernel is given as much, so an address goes also
	// where the helper is gone.
	longest = 2 * time.Second
)

// Help gives the machine the addresses that have a lease file in dir, until ctx ends, and
// takes each away when its file goes or is stale. Who writes the files is not trusted with
// more: an address that somebody else has set up is never touched. What goes wrong with an
// address is told to warn. It calls alive at least twice a second.
//
// The hook, if installed, runs in the background after each change. When ctx ends, Help
// serves on until the pending drops have run once, at most for the timeout of one run.
func Help(ctx context.Context, dir string, hook Hook, warn func(error), alive func()) error {
	fd, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	if err != nil {
		return fmt.Errorf("watch %s: %w", dir, err)
	}
	news := os.NewFile(uintptr(fd), dir)
	defer news.Close()
	if _, err := unix.InotifyAddWatch(fd, dir, unix.IN_MOVED_TO|unix.IN_DELETE); err != nil {
		return fmt.Errorf("watch %s: %w", dir, err)
	}
	defer context.AfterFunc(ctx, func() { _ = news.SetReadDeadline(time.Now()) })()
	hookCtx, killHooks := context.WithCancel(context.WithoutCancel(ctx))
	hooks := &hookRunner{ctx: hookCtx, dir: dir, installed: hook.Installed, run: hook.run, warn: warn, jobs: map[netip.Addr]*hookJob{}}
	defer hooks.wg.Wait()
	defer killHooks()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(hookTimeout, killHooks) })()
	requests := newRequestServer(Kernel{})
	if stop, err := requests.start(dir); err != nil {
		warn(err) // the node raises an alarm
	} else {
		defer stop()
	}
	notify := func(event hookEvent, a netip.Addr) {
		requests.track(event, a)
		hooks.submit(event, a)
	}
	h := helper{host: Kernel{}, find: Find, warn: warn, notify: notify, held: map[netip.Addr]claim{}}
	h.settle(claims(dir), lease.Now())
	h.dropOrphans(hookAddresses(dir))
	for events := make([]byte, 4096); hookCtx.Err() == nil; alive() {
		stopping := ctx.Err() != nil // read first, so that the node's last change is seen
		_ = news.SetReadDeadline(time.Now().Add(min(h.settle(claims(dir), lease.Now()), aliveEvery)))
		if stopping && !hooks.dropping() {
			break
		}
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
		if err != nil || !claimable(a) || len(all) == maxClaims {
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

func claimable(a netip.Addr) bool { return a.IsGlobalUnicast() && a == a.Unmap().WithZone("") }

type helper struct {
	host Host
	find func(netip.Addr, string) (Place, error)
	warn func(error)
	held map[netip.Addr]claim

	notify func(hookEvent, netip.Addr) // must not block
}

// dropOrphans notifies of the addresses whose leases ended while no helper ran.
func (h *helper) dropOrphans(taken []netip.Addr) {
	for _, a := range taken {
		if _, held := h.held[a]; held {
			continue
		}
		if p, err := h.find(a, ""); err == nil && !p.Lasting {
			h.notify(drop, a)
		}
	}
}

// settle makes the machine have what is claimed, and returns when to look again.
func (h *helper) settle(want map[netip.Addr]claim, now time.Duration) (again time.Duration) {
	good := func(c claim) bool { return now < c.until && c.until <= now+longest }
	var errs []error
	for a, had := range h.held {
		if c := want[a]; !good(c) || c.index != had.index {
			errs = append(errs, h.host.Drop(a, had.index))
			delete(h.held, a)
			h.notify(drop, a)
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
	if !known {
		h.notify(take, a)
	}
	if h.held[a] = c; c.told != had.told {
		return h.host.Announce(a, c.index)
	}
	return nil
}
