package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"time"

	"bellwether/appliance/ops/p2p"
)

const (
	memoryUsers = 2 * sockets
	// transactionsEnd is Timer J, and a little more.
	transactionsEnd = 35 * time.Second
)

// printRingMemory runs five PNs in this process, whose live heap is then that of the ring.
// It prints the growth for each subscriber, and then for each registration.
func printRingMemory(ctx context.Context, w io.Writer) (err error) {
	dir, err := os.MkdirTemp("", "bellwether-peer-")
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer func() {
		stop()
		wg.Wait()
		err = errors.Join(err, os.RemoveAll(dir))
	}()
	if err := errors.Join(unpack(dir, firstSubnet, 1), startHere(ctx, dir, &wg)); err != nil {
		return err
	}
	all := users(memoryUsers)
	empty := liveHeap()
	owners, err := subscribe(ctx, p2p.Client{Dir: filepath.Join(dir, "pn0")}, all)
	if err != nil {
		return err
	}
	owners.moveFromOwners(firstSubnet, all)
	phones := sipp{dir: dir, proxy: owners.proxy}
	subscribed := liveHeap()
	for first := 0; first < memoryUsers; first += sockets {
		failed, err := phones.run(ctx, job{scenario: digestRegister, port: callerPort, first: first, phones: sockets, rate: pnRate, times: sockets})
		if err != nil || failed > 0 {
			return errors.Join(err, fmt.Errorf("%d registrations failed:\n%s", failed, logs(dir)))
		}
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(transactionsEnd):
	}
	registered := liveHeap()
	runtime.KeepAlive(owners)
	_, err = fmt.Fprintf(w, "live heap of five PNs with %d users: %d bytes a subscriber, and %d more a registration\n",
		memoryUsers, (subscribed-empty)/memoryUsers, (registered-subscribed)/memoryUsers)
	return err
}

// startHere runs a ring in this process until ctx ends.
func startHere(ctx context.Context, dir string, wg *sync.WaitGroup) error {
	r, err := p2p.NewRing(realm, nil)
	if err != nil {
		return err
	}
	bootstrap := ""
	for i := range ringSize {
		started := make(chan error, 2) // at Ready and at the end
		n := p2p.Node{Dir: filepath.Join(dir, fmt.Sprint("pn", i)), Log: slog.New(slog.DiscardHandler), Ready: func(p2p.Settings) { started <- nil }}
		s := p2p.Settings{Ring: r, Address: firstSubnet.host(1 + i), SIPPort: 5060, RingPort: 7500, Bootstrap: bootstrap}
		wg.Go(func() { started <- n.Create(ctx, s) })
		if err := <-started; err != nil {
			return err
		}
		bootstrap = string(s.Peer())
	}
	return nil
}

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // the second one empties the pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}
