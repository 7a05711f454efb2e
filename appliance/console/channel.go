package console

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	tea "charm.land/bubbletea/v2"
	"charm.land/ssh"
	gossh "golang.org/x/crypto/ssh"
)

// session serves one session of a connection, from its opening to its end.
func (s *server) session(_ *ssh.Server, conn *gossh.ServerConn, opened gossh.NewChannel, c ssh.Context) {
	g := c.Value(guestKey{}).(*guest)
	refuse := func(why gossh.RejectionReason, text string) {
		_ = opened.Reject(why, text) // the client may be gone
	}
	// The connection may be older than what the file says now.
	key, _ := c.Value(ssh.ContextKeyPublicKey).(ssh.PublicKey)
	if key == nil {
		refuse(gossh.Prohibited, "log in with a key")
		return
	}
	who, err := s.person(key)
	if err != nil {
		s.cfg.Log.Warn("console session refused", "from", g.RemoteAddr(), "err", err)
		refuse(gossh.Prohibited, "your key is no longer authorized")
		return
	}
	select {
	case s.seats <- struct{}{}:
		defer func() { <-s.seats }()
	default:
		refuse(gossh.ResourceShortage, fmt.Sprintf("%d sessions are already open; close one, or try again later", maxSessions))
		return
	}
	s.sit(g, 1)
	defer s.sit(g, -1)

	ctx, end := context.WithCancelCause(s.ctx)
	defer end(nil)
	v := &visit{Person: who, server: s, guest: g, ctx: ctx, end: end, sizes: make(chan tea.WindowSizeMsg, 1)}
	go v.endWhenRevoked()
	var running sync.WaitGroup
	one := &ssh.Server{
		// Said in the order of the requests, so that what runs is known when they end.
		SessionRequestCallback: func(ssh.Session, string) bool { running.Add(1); return true },
		Handler:                func(sess ssh.Session) { defer running.Done(); v.serve(sess) },
	}
	_ = one.SetOption(ssh.EmulatePty()) // it has no errors, and the server is not started
	ssh.DefaultSessionHandler(one, conn, &channel{NewChannel: opened, closed: func() { end(errLeft) }, resized: v.resized}, c)
	running.Wait()
}

// channel hands on only those requests of a client that a console serves.
type channel struct {
	gossh.NewChannel
	closed func() // called when the client has closed it
	// Called with columns and lines. The library would wait until somebody takes
	// them, and change what others read meanwhile.
	resized func(w, h uint32)
}

func (c *channel) Accept() (gossh.Channel, <-chan *gossh.Request, error) {
	ch, all, err := c.NewChannel.Accept()
	if err != nil {
		c.closed()
		return nil, nil, err
	}
	served := make(chan *gossh.Request)
	go func() {
		defer close(served)
		defer c.closed()
		var f filter
		for req := range all {
			var size struct{ Columns, Lines, Width, Height uint32 }
			if req.Type == "window-change" && gossh.Unmarshal(req.Payload, &size) == nil {
				c.resized(size.Columns, size.Lines)
			} else if f.serves(req) {
				served <- req
			} else if req.WantReply {
				_ = req.Reply(false, nil) // the client may be gone
			}
		}
	}()
	return ch, served, nil
}

const (
	maxVariables = 16
	maxVariable  = 256 // bytes, with its name
)

// filter decides which requests of a session are served.
type filter struct {
	variables int
	begun     bool // the session runs something
}

func (f *filter) serves(req *gossh.Request) bool {
	switch req.Type {
	case "pty-req":
		return !f.begun
	case "shell", "exec":
		first := !f.begun
		f.begun = true
		return first
	case "env":
		var v struct{ Name, Value string }
		if f.begun || f.variables == maxVariables || len(req.Payload) > maxVariable || gossh.Unmarshal(req.Payload, &v) != nil {
			return false
		}
		if !strings.HasPrefix(v.Name, "LC_") && !slices.Contains([]string{"LANG", "COLORTERM", "NO_COLOR"}, v.Name) {
			return false
		}
		f.variables++
		return true
	}
	return false // agents, subsystems, X11, signals
}
