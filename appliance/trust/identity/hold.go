package identity

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// ErrHeld means that a node runs in a directory, or a command works on it that
// wants no node to.
var ErrHeld = errors.New("it is in use")

// Hold keeps everybody else who asks from a directory, and leaves nothing in it.
// A node holds its directories as long as its supervisor runs, also while the
// processes under it end and begin. Closing the file lets go of it; so does the
// end of the process.
func Hold(dir string) (*os.File, error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		if errors.Is(err, unix.EWOULDBLOCK) {
			err = ErrHeld
		}
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}
