package p2p

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"bellwether/appliance/ops/p2p/pnadmin"
	"bellwether/controller/admin"
	"bellwether/controller/api"
	"bellwether/cscf/pn"
)

// listenAdmin opens the directory's socket, which only its owner may use. The caller has
// the journal's lock, so a socket that is there is stale.
func (n Node) listenAdmin() (net.Listener, error) {
	name := filepath.Join(n.Dir, socketFile)
	if v := n.Machine.Virtual; v != nil {
		return v.Listen("unix", name)
	}
	_ = os.Remove(name)
	l, err := admin.ListenPrivate(name)
	if err != nil {
		return nil, fmt.Errorf("open the PN's socket, whose path may have 107 bytes: %w", err)
	}
	return l, nil
}

// HasJournal reports whether a directory is that of a PN, which may be a worker of a cluster.
func HasJournal(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, journalDir))
	return err == nil
}

// attachAdmin has the socket served as soon as phones are, which may be before the PN has
// rejoined its ring. wait returns when serveAdmin has.
func (n Node) attachAdmin(ctx context.Context, l net.Listener, s Settings, cfg *pn.Config) (wait, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	cfg.Serving = func(p *pn.PN) { wg.Go(func() { n.serveAdmin(ctx, l, p, s) }) }
	return wg.Wait, func() { cancel(); wg.Wait() }
}

// serveAdmin serves the admin API until ctx ends or the PN has left the ring.
func (n Node) serveAdmin(ctx context.Context, l net.Listener, p *pn.PN, s Settings) {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	source := pnadmin.New(p, pnadmin.Config{
		ExposedCA: p.Trust().(*trust).exposedCA,
		Self:      string(s.Peer()), Domain: s.Ring.Domain, Dir: n.Dir, Version: n.Version, Log: n.Log, Metrics: s.Metrics, BackupHook: s.BackupHook,
		Machine: n.Machine, LastExit: n.LastExit,
	})
	wg.Go(func() { source.Run(ctx) })
	var requests sync.RWMutex // held for reading while a request is answered
	wg.Go(func() {
		select {
		case <-ctx.Done():
		case <-p.Left(): // the request that made it leave gets its answer
			stop := time.AfterFunc(2*time.Second, cancel).Stop
			requests.Lock()
			defer requests.Unlock()
			stop()
			cancel()
		}
	})
	handler := admin.Handler(source, routes(p, s.Ring.Domain, source)...)
	err := admin.Serve(ctx, l, http.HandlerFunc(func(w http.ResponseWriter, hr *http.Request) {
		if hr.URL.Path != api.PathWatch {
			requests.RLock()
			defer requests.RUnlock()
		}
		handler.ServeHTTP(w, hr)
	}), n.Log)
	if err != nil {
		n.Log.Error("serve the PN's socket", "err", err)
	}
	<-ctx.Done() // phones are served without it
}

// Admin returns a client of the PN's admin API, which connects when it is first used.
func (c Client) Admin(context.Context) (*api.Client, error) {
	client := api.Over(c.Socket(), func(ctx context.Context) (net.Conn, error) {
		conn, err := c.dial(ctx)
		if errors.Is(err, fs.ErrPermission) {
			return nil, api.Errorf(api.Unreachable, "permission denied for the PN of %s", c.Dir).Advise("run this with sudo")
		} else if err != nil {
			return nil, api.Errorf(api.Unreachable, "%v", err)
		}
		return conn, nil
	})
	return client, nil
}
