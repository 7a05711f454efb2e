package p2p

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"bellwether/cscf/pn"
	"bellwether/ha/chord"
)

// maxBootstrap is how many PNs a token names.
const maxBootstrap = 5

// listenAdmin opens the directory's socket, which only its owner may use. The caller has
// the journal's lock, so a socket that is there is stale.
func listenAdmin(dir string) (net.Listener, error) {
	name := filepath.Join(dir, socketFile)
	_ = os.Remove(name)
	l, err := net.Listen("unix", name)
	if err != nil {
		return nil, fmt.Errorf("open the PN's socket, whose path may have 107 bytes: %w", err)
	}
	if err := os.Chmod(name, 0o600); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// request is the body of each call on the socket.
type request struct {
	User     string     `json:"user,omitempty"`
	Password string     `json:"password,omitempty"`
	PN       chord.Peer `json:"pn,omitempty"`
	Force    bool       `json:"force,omitempty"`
}

// Listing is the ring as one PN knows it.
type Listing struct {
	Domain string      `json:"domain"`
	PNs    []pn.Member `json:"pns"`
}

// serveAdmin serves until ctx ends, or reports that the PN has left the ring.
func serveAdmin(ctx context.Context, l net.Listener, p *pn.PN, s Settings) bool {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var left atomic.Bool
	others := func(ctx context.Context) []pn.Member {
		return slices.DeleteFunc(p.Members(ctx), func(m pn.Member) bool { return !m.Up || m.Address == s.Peer() })
	}
	mux := http.NewServeMux()
	for path, call := range map[string]func(context.Context, request) (any, error){
		"list":   func(ctx context.Context, _ request) (any, error) { return Listing{s.Ring.Domain, p.Members(ctx)}, nil },
		"lookup": func(ctx context.Context, r request) (any, error) { return p.Lookup(ctx, r.User) },
		"add":    func(ctx context.Context, r request) (any, error) { return p.SetPassword(ctx, r.User, r.Password) },
		"remove": func(ctx context.Context, r request) (any, error) { return p.Remove(ctx, r.User) },
		"forget": func(ctx context.Context, r request) (any, error) { return r.PN, p.Forget(ctx, r.PN) },
		"token": func(ctx context.Context, _ request) (any, error) {
			bootstrap := []string{string(s.Peer())}
			for _, m := range others(ctx) {
				bootstrap = append(bootstrap, string(m.Address))
			}
			return s.Ring.Token(strings.Join(bootstrap[:min(len(bootstrap), maxBootstrap)], " ")), nil
		},
		"leave": func(asked context.Context, r request) (any, error) {
			if len(others(asked)) == 0 && !r.Force {
				return nil, errors.New("no other PN is up, so the subscribers would be lost; give --force to leave all the same")
			}
			defer stop()
			err := p.Leave(ctx) // also if the command is interrupted
			left.Store(err == nil)
			return s.Peer(), err
		},
	} {
		mux.HandleFunc("POST /"+path, func(w http.ResponseWriter, hr *http.Request) {
			var r request
			var result any
			err := json.NewDecoder(io.LimitReader(hr.Body, 64<<10)).Decode(&r)
			if err == nil {
				result, err = call(hr.Context(), r)
			}
			if err != nil {
				http.Error(w, err.Error(), http.StatusConflict)
			} else {
				_ = json.NewEncoder(w).Encode(result) // the command has ended
			}
		})
	}
	server := &http.Server{Handler: mux, ReadTimeout: 10 * time.Second}
	go func() { _ = server.Serve(l) }()
	<-ctx.Done()
	grace, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	_, _ = server.Shutdown(grace), server.Close()
	return left.Load()
}

// Client reaches the running PN of a directory.
type Client struct{ Dir string }

func call[T any](ctx context.Context, c Client, path string, r request) (result T, err error) {
	conn, err := new(net.Dialer).DialContext(ctx, "unix", filepath.Join(c.Dir, socketFile))
	if err != nil {
		if _, err := Load(c.Dir); err != nil {
			return result, err
		}
		return result, fmt.Errorf("the PN of %s does not run; start it with bellwether pn run", c.Dir)
	}
	defer func() { _ = conn.Close() }()
	body, _ := json.Marshal(r) // its types always encode
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://pn/"+path, bytes.NewReader(body))
	if err != nil {
		return result, err
	}
	resp, err := (&http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return conn, nil }}).RoundTrip(req)
	if err != nil {
		return result, fmt.Errorf("ask the PN of %s: %w", c.Dir, err)
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(resp.Body)
		return result, errors.New(strings.TrimSpace(string(text)))
	}
	err = json.NewDecoder(resp.Body).Decode(&result)
	return result, err
}

// List returns the PNs.
func (c Client) List(ctx context.Context) (Listing, error) {
	return call[Listing](ctx, c, "list", request{})
}

// Lookup is pn.PN.Lookup.
func (c Client) Lookup(ctx context.Context, user string) (pn.User, error) {
	return call[pn.User](ctx, c, "lookup", request{User: user})
}

// SetPassword is pn.PN.SetPassword.
func (c Client) SetPassword(ctx context.Context, user, password string) (pn.User, error) {
	return call[pn.User](ctx, c, "add", request{User: user, Password: password})
}

// Remove is pn.PN.Remove.
func (c Client) Remove(ctx context.Context, user string) (pn.User, error) {
	return call[pn.User](ctx, c, "remove", request{User: user})
}

// Forget is pn.PN.Forget.
func (c Client) Forget(ctx context.Context, address string) (string, error) {
	return call[string](ctx, c, "forget", request{PN: chord.Peer(address)})
}

// Token returns a token that names this PN and others that are up.
func (c Client) Token(ctx context.Context) (string, error) {
	return call[string](ctx, c, "token", request{})
}

// Leave has the PN leave the ring and end, and returns its address. Without force the last
// PN that is up refuses.
func (c Client) Leave(ctx context.Context, force bool) (string, error) {
	return call[string](ctx, c, "leave", request{Force: force})
}
