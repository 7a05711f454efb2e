package udp

import (
	"errors"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// waiter parks a loop in the runtime's network poller. A blocking system call would keep
// the processor from other goroutines, and time.Sleep rounds up to a millisecond.
type waiter struct {
	// outer is an epoll instance that watches the loop's instance only during readable,
	// so that datagrams do not wake the process during sleep.
	outer, timer trigger
	timeout      unix.ItimerSpec
}

func newWaiter(epoll int) (*waiter, error) {
	w := new(waiter)
	outer, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, err
	}
	timer, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_CLOEXEC)
	if err != nil {
		return nil, errors.Join(err, unix.Close(outer))
	}
	// With valid descriptors, arming cannot fail.
	event, fired := &unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLONESHOT}, make([]unix.EpollEvent, 1)
	err = errors.Join(
		unix.EpollCtl(outer, unix.EPOLL_CTL_ADD, epoll, event),
		w.outer.open(outer, func() {
			ready(outer, fired) // an event that is still pending would suppress the wakeup
			_ = unix.EpollCtl(outer, unix.EPOLL_CTL_MOD, epoll, event)
		}, func() { ready(outer, fired) }),
		w.timer.open(timer, func() {
			_, _, _ = unix.RawSyscall6(unix.SYS_TIMERFD_SETTIME, uintptr(timer), 0, uintptr(unsafe.Pointer(&w.timeout)), 0, 0, 0)
		}, func() {}),
	)
	if err != nil {
		return nil, errors.Join(err, w.close())
	}
	return w, nil
}

// readable waits for a datagram. It returns false after close.
func (w *waiter) readable() bool { return w.outer.wait() }

// sleep waits for d, and at least until the runtime has polled the network for the other
// goroutines. It returns false after close.
func (w *waiter) sleep(d time.Duration) bool {
	w.timeout.Value = unix.NsecToTimespec(max(int64(d), 1)) // 0 would disarm the timer
	return w.timer.wait()
}

func (w *waiter) close() error { return errors.Join(w.outer.file.Close(), w.timer.file.Close()) }

// trigger is a descriptor that becomes readable once each time it is armed.
type trigger struct {
	file *os.File
	conn syscall.RawConn
	step func(uintptr) bool // called before and after the wait
}

func (t *trigger) open(fd int, arm, disarm func()) (err error) {
	armed := false
	t.step = func(uintptr) bool {
		if armed = !armed; armed {
			arm()
		} else {
			disarm()
		}
		return !armed
	}
	errMode := unix.SetNonblock(fd, true)
	t.file = os.NewFile(uintptr(fd), "media loop")
	t.conn, err = t.file.SyscallConn()
	return errors.Join(errMode, err, t.file.SetReadDeadline(time.Time{})) // fails unless the poller has the file
}

func (t *trigger) wait() bool { return t.conn.Read(t.step) == nil }
