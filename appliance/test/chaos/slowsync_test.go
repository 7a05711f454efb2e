//go:build soak

package chaos

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"bellwether/appliance/test/e2e"
)

// underSlowSyncs, as the first argument, makes this program the launcher of a node.
const underSlowSyncs = "-under-slow-syncs"

func init() {
	if len(os.Args) > 3 && os.Args[1] == underSlowSyncs {
		fmt.Fprintln(os.Stderr, "run a node under slow syncs:", execFiltered(os.Args[2], os.Args[3:]))
		os.Exit(1)
	}
}

// execFiltered becomes a program whose fsync and fdatasync, and those of its children, wait for
// whoever listens at socket: see seccomp_unotify(2).
func execFiltered(socket string, args []string) error {
	runtime.LockOSThread() // the filter is the thread's
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the system call
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FSYNC, Jt: 2},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FDATASYNC, Jt: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_USER_NOTIF},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	// As on a disk, only a fatal signal ends the wait.
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
	listener, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return fmt.Errorf("seccomp: %w", errno)
	}
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: socket})
	if err != nil {
		return err
	}
	if _, _, err := conn.WriteMsgUnix([]byte{0}, unix.UnixRights(int(listener)), nil); err != nil {
		return err
	}
	return unix.Exec(args[0], args, os.Environ())
}

// slowSyncs delays each fsync and fdatasync of the nodes that were started with its prefix.
type slowSyncs struct {
	prefix  []string
	delay   atomic.Int64 // a time.Duration
	delayed atomic.Int64 // system calls
}

// newSlowSyncs must precede the nodes, so that it ends after them.
func newSlowSyncs(t testing.TB) *slowSyncs {
	socket := filepath.Join(e2e.Dir(t), "syncs")
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: socket})
	self, selfErr := os.Executable()
	if err := errors.Join(err, selfErr); err != nil {
		t.Fatal(err)
	}
	s := &slowSyncs{prefix: []string{self, underSlowSyncs, socket}}
	go func() {
		for conn, err := l.AcceptUnix(); err == nil; conn, err = l.AcceptUnix() {
			go s.serve(conn)
		}
	}()
	t.Cleanup(func() { _ = l.Close() })
	return s
}

// serve answers for one node until its last process has ended. If it cannot, the node's syncs
// fail, and so does the test.
func (s *slowSyncs) serve(conn *net.UnixConn) {
	rights := make([]byte, unix.CmsgSpace(4))
	_, _, _, _, err := conn.ReadMsgUnix(make([]byte, 1), rights)
	messages, parseErr := unix.ParseSocketControlMessage(rights)
	if errors.Join(err, parseErr, conn.Close()) != nil {
		return
	}
	fds, err := unix.ParseUnixRights(&messages[0])
	if err != nil {
		return
	}
	ioctl := func(request uintptr, arg unsafe.Pointer) bool {
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fds[0]), request, uintptr(arg))
		return errno == 0
	}
	var waiting sync.WaitGroup
	for ready := []unix.PollFd{{Fd: int32(fds[0]), Events: unix.POLLIN}}; ready[0].Revents&unix.POLLHUP == 0; {
		var notification struct { // seccomp_notif
			id uint64
			_  [72]byte
		}
		if _, err := unix.Poll(ready, -1); err != nil || ready[0].Revents&unix.POLLIN == 0 {
			continue
		}
		if received := ioctl(unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&notification)); !received {
			continue // the caller was interrupted
		}
		waiting.Go(func() {
			if d := time.Duration(s.delay.Load()); d > 0 {
				s.delayed.Add(1)
				<-time.After(d)
			}
			response := struct { // seccomp_notif_resp
				id, _    uint64
				_, flags uint32
			}{id: notification.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
			ioctl(unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&response)) // fails if the caller was killed
		})
	}
	waiting.Wait()
	_ = unix.Close(fds[0])
}
