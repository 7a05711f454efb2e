package rtpbpf

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"time"

	"bellwether/media/relay/offload"
)

// Warnings returns an Options.Report that passes on each cause of a refusal at most once a minute.
func Warnings(warn func(error)) func(offload.Route, error) {
	last := map[string]time.Time{}
	return func(r offload.Route, why error) {
		if why != nil && !errors.Is(why, errReleased) && time.Since(last[why.Error()]) > time.Minute {
			last[why.Error()] = time.Now()
			warn(fmt.Errorf("the stream from %q to %q stays in user space: %w", r.From, r.To, why))
		}
	}
}

// ListenAndServe stands in for systemd: it serves one node at a time at a new socket, whose mode
// follows the umask, until ctx ends.
func ListenAndServe(ctx context.Context, path string, warn func(error)) error {
	if !filepath.IsAbs(path) { // an abstract socket would be open to everybody
		return fmt.Errorf("set %s to the absolute path of the socket", offload.SocketVariable)
	}
	if info, err := os.Lstat(path); err == nil && info.Mode().Type() == fs.ModeSocket {
		_ = os.Remove(path) // that of a killed helper; if it stays, listening fails
	}
	l, err := net.ListenUnix("unixpacket", &net.UnixAddr{Name: path})
	if err != nil {
		return err
	}
	defer func() { _ = l.Close() }()
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	for {
		conn, err := l.AcceptUnix()
		if errors.Is(err, net.ErrClosed) {
			return nil
		}
		if err != nil {
			return err
		}
		file, err := conn.File()
		if err == nil {
			err = errors.Join(Serve(ctx, file, Options{Report: Warnings(warn)}), file.Close())
		}
		if err := errors.Join(err, conn.Close()); err != nil {
			warn(err)
		}
	}
}
