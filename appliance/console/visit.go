package console

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"
	"charm.land/ssh"
	"charm.land/wish/v2/bubbletea"

	"bellwether/appliance/cli"
	"bellwether/appliance/trust/sshkey"
	"bellwether/controller/api"
	"bellwether/tui/app"
	"bellwether/tui/view"
)

// The largest terminal that is drawn on, in columns and lines: a client may claim
// any size, and each cell costs memory.
const (
	maxWidth  = 600
	maxHeight = 200
)

// Why a session ends.
var (
	errDone = errors.New("it was done")
	errLeft = errors.New("the client left")
	errIdle = errors.New("it was idle")

	errRevoked = errors.New("its key was removed, or has another role")
)

// keyCheckInterval is how often a session's key is looked up in the file.
const keyCheckInterval = 250 * time.Millisecond

// visit is a session of a person.
type visit struct {
	sshkey.Person
	server *server
	guest  *guest
	ctx    context.Context // ends with the session, for whatever reason
	end    context.CancelCauseFunc
	sizes  chan tea.WindowSizeMsg // the latest one, if nobody has taken it
}

// serve runs what the client asks for, and returns when that has ended.
func (v *visit) serve(sess ssh.Session) {
	log := v.server.cfg.Log.With("who", v.Name, "role", v.Role, "from", v.guest.RemoteAddr())
	log.Info("console session started", "command", sess.RawCommand() != "")
	began := time.Now()
	over := make(chan struct{})
	defer close(over)
	go v.hurry(over)

	client := api.New(v.server.cfg.Socket).As(v.Name, v.Role)
	defer client.Close()
	code := 0
	wish := strings.TrimPrefix(sess.RawCommand(), "bellwether ")
	pty, _, terminal := sess.Pty()
	if terminal && pty.Term != "dumb" && (wish == "" || wish == "tui") {
		code = v.screen(sess, pty, client)
	} else {
		code = v.command(sess, terminal, client)
	}
	why := cmp.Or(context.Cause(v.ctx), errDone)
	var say io.Writer = sess.Stderr()
	if terminal {
		say = sess // or it could come before the terminal is as it was
	}
	switch {
	case errors.Is(why, errIdle):
		fmt.Fprintln(say, "bellwether: the session ended: no key was pressed for", v.server.cfg.Idle)
	case errors.Is(why, errRevoked):
		fmt.Fprintln(say, "bellwether: the session ended: your key was removed, or has another role")
		code = cli.Failed
	case v.server.ctx.Err() != nil:
		fmt.Fprintln(say, "bellwether: the session ended: the console of this node is stopping; connect again, or to another node")
	}
	_ = sess.Exit(code) // the client may be gone
	log.Info("console session ended", "took", time.Since(began).Round(time.Second), "why", why)
}

// endWhenRevoked ends the session once the file does not give its key its role. It takes two lookups
// in a row, since an editor empties the file before it writes it.
func (v *visit) endWhenRevoked() {
	tick := time.NewTicker(keyCheckInterval)
	defer tick.Stop()
	for misses := 0; misses < 2; {
		select {
		case <-v.ctx.Done():
			return
		case <-tick.C:
		}
		misses++
		if now, err := v.server.person(v.Key); err == nil && now.Role == v.Role {
			misses = 0
		}
	}
	v.end(errRevoked)
}

// hurry closes the connection of a client that does not take the last that it is
// sent: what writes to it would wait for ever.
func (v *visit) hurry(over <-chan struct{}) {
	select {
	case <-v.ctx.Done():
	case <-over:
		return
	}
	select {
	case <-time.After(endWithin):
		v.guest.Close()
	case <-over:
	}
}

// screen runs the terminal screens. Not by the middleware of wish: that goes on
// when the client closes the session but not the connection.
func (v *visit) screen(sess ssh.Session, pty ssh.Pty, client *api.Client) int {
	env := append(sess.Environ(), "TERM="+pty.Term)
	first := fit(uint32(pty.Window.Width), uint32(pty.Window.Height))
	options := append(bubbletea.MakeOptions(sess), app.Options(v.ctx, env)...)
	options = append(options, tea.WithInput(v.watched(sess)), tea.WithWindowSize(first.Width, first.Height), tea.WithoutSignalHandler())
	p := tea.NewProgram(app.New(v.ctx, app.Config{Client: client, Env: env, NoFiles: noFiles, Shell: shell(sess), CommandLine: cli.CommandLine()}), options...)
	over := make(chan struct{})
	defer close(over)
	go func() {
		for {
			select {
			case size := <-v.sizes:
				p.Send(size)
			case <-over:
				return
			}
		}
	}()
	if _, err := p.Run(); err != nil && v.ctx.Err() == nil {
		v.server.cfg.Log.Error("terminal UI of a console session failed", "who", v.Name, "err", err)
		fmt.Fprintln(sess.Stderr(), "bellwether: the terminal UI failed; connect again, and report this with the node's log")
		return cli.Failed
	}
	return cli.OK
}

// fit is a size that can be drawn on. One of 0 is not known (RFC 4254 §6.2).
func fit(w, h uint32) tea.WindowSizeMsg {
	w, h = cmp.Or(w, 80), cmp.Or(h, 24)
	return tea.WindowSizeMsg{Width: int(min(w, maxWidth)), Height: int(min(h, maxHeight))}
}

// resized notes a new size of the terminal. It does not wait; one goroutine calls it.
func (v *visit) resized(w, h uint32) {
	select {
	case <-v.sizes:
	default:
	}
	v.sizes <- fit(w, h)
}

const ctrlC = 3

// command runs a command line, without one the status, and returns its exit code.
func (v *visit) command(sess ssh.Session, terminal bool, client *api.Client) int {
	args := sess.Command()
	switch {
	case sess.RawCommand() == "":
		args = []string{"status"}
	case len(args) == 0:
		fmt.Fprintln(sess.Stderr(), "bellwether: cannot parse the command; check its quoting")
		return cli.Usage
	case args[0] == "bellwether":
		args = args[1:]
	}
	seen := v.watched(sess)
	stdio := cli.IO{In: seen, Out: writer{sess, seen}, Err: sess.Stderr()}
	if terminal { // nobody else there turns a key into an interruption
		stdio.In = strings.NewReader("")
		go func() {
			for key := make([]byte, 64); ; {
				n, err := seen.Read(key)
				if bytes.IndexByte(key[:n], ctrlC) >= 0 {
					v.end(errLeft)
				}
				if err != nil {
					return
				}
			}
		}()
	}
	return cli.Remote(v.ctx, args, stdio, v.server.cfg.Version, client)
}

// watched ends the session when it has been idle for too long.
func (v *visit) watched(r io.Reader) *watched {
	w := &watched{Reader: r, after: v.server.cfg.Idle}
	if w.after > 0 {
		w.timer = time.AfterFunc(w.after, func() { v.end(errIdle) })
		context.AfterFunc(v.ctx, func() { w.timer.Stop() })
	}
	return w
}

// watched is an input that is noticed.
type watched struct {
	io.Reader
	after time.Duration
	timer *time.Timer // nil: any time is fine
}

func (w *watched) Read(p []byte) (int, error) {
	n, err := w.Reader.Read(p)
	w.touch(n)
	return n, err
}

func (w *watched) touch(n int) {
	if n > 0 && w.timer != nil {
		w.timer.Reset(w.after)
	}
}

// writer is the output of a command, which is not idle as long as that is read.
type writer struct {
	io.Writer
	seen *watched
}

func (w writer) Write(p []byte) (int, error) {
	n, err := w.Writer.Write(p)
	w.seen.touch(n)
	return n, err
}

// shell is how a client runs a command here as it has come now.
func shell(sess ssh.Session) string {
	host, port, err := net.SplitHostPort(sess.LocalAddr().String())
	if err != nil {
		return "ssh " + view.Quote(sess.User()) + "@NODE"
	}
	return fmt.Sprintf("ssh -p %s %s@%s", port, view.Quote(sess.User()), host)
}

// noFiles is why visitors write no files: those would be on the node, and its own.
const noFiles = "this session runs on the node, which stores no files for SSH users; use 'bellwether tui' on your machine"
