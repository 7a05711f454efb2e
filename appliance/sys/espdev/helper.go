package espdev

import (
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/controller/front/esp"
)

const (
	socketPath    = "/run/bellwether-esp.sock" // as in bellwether-esp.socket
	helperTimeout = 10 * time.Second
	ipv4Files     = 3
)

// files is the order in which descriptors are passed. After an upgrade of the package, the old node
// asks the new helper, so it must stay.
func files(d *esp.Device) []**os.File {
	return []**os.File{&d.TUN, &d.Raw4, &d.Clear4, &d.Raw6, &d.Clear6}
}

// Serve creates a device, and sends one message over a connected Unix socket: the name of the
// interface with the descriptors, or an error without any. The socket's mode decides who may ask.
func Serve(conn *os.File) error {
	d, err := create()
	if err != nil {
		_, _ = conn.WriteString(err.Error()) // the caller logs it too
		return err
	}
	defer d.Close()
	var fds []int
	for _, f := range files(&d) {
		if *f != nil {
			fds = append(fds, int((*f).Fd())) // a file of os.NewFile stays non-blocking
		}
	}
	if err := unix.Sendmsg(int(conn.Fd()), []byte(d.Name), unix.UnixRights(fds...), nil, unix.MSG_NOSIGNAL); err != nil {
		return fmt.Errorf("pass the descriptors for ESP to the node: %w", err)
	}
	return nil
}

func fetch(path string) (esp.Device, error) {
	conn, err := net.DialUnix("unixpacket", nil, &net.UnixAddr{Name: path})
	if errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ECONNREFUSED) {
		return esp.Device{}, errors.New("this machine does not permit ESP; as root, run 'systemctl enable --now bellwether-esp.socket'")
	}
	if err != nil {
		return esp.Device{}, fmt.Errorf("ask bellwether-esp.socket, which serves only the user bellwether: %w", err)
	}
	defer func() { _ = conn.Close() }()
	d, err := receive(conn)
	if err != nil {
		return esp.Device{}, fmt.Errorf("ask bellwether-esp.socket: %w; see 'journalctl -u bellwether-esp@*'", err)
	}
	return d, nil
}

func receive(conn *net.UnixConn) (d esp.Device, err error) {
	if err := conn.SetDeadline(time.Now().Add(helperTimeout)); err != nil {
		return d, err
	}
	slots := files(&d)
	text, control := make([]byte, 512), make([]byte, unix.CmsgLen(4*len(slots))) // the kernel closes what does not fit
	n, controlN, flags, _, err := conn.ReadMsgUnix(text, control)
	if err != nil {
		return d, err
	}
	var fds []int
	if messages, _ := unix.ParseSocketControlMessage(control[:controlN]); len(messages) > 0 {
		fds, _ = unix.ParseUnixRights(&messages[0]) // none after an error
	}
	d.Name = string(text[:n])
	for k, fd := range fds {
		*slots[k] = os.NewFile(uintptr(fd), d.Name)
	}
	switch {
	case flags&unix.MSG_CTRUNC != 0:
		err = unix.EMFILE
	case len(fds) < ipv4Files:
		err = errors.New(string(text[:n]))
	default:
		return d, nil
	}
	d.Close()
	return esp.Device{}, err
}
