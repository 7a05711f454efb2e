package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	frameTime  = 20 * time.Millisecond
	packetSize = 12 + 160
	warmUp     = 25 // frames that are not measured
	// A phone reads at every fourth frame. The kernel stamps the arrival, so that adds no delay.
	readEvery = 4
)

// result is one run.
type result struct {
	cpu      float64 // of a call, in percent of a core
	rate     float64 // packets sent in a second
	p50, p99 time.Duration
	lost     int
}

// load is the phones. A payload begins with its time of sending, or 0 during the warm-up.
type load struct {
	sockets []int
	heard   []int // packets by phone
	delays  []time.Duration
	in, out [packetSize]byte
}

func runLoad(ctx context.Context, s *server, d time.Duration) (result, error) {
	frames, phones := int(d/frameTime), len(s.ports)
	l := &load{heard: make([]int, phones), delays: make([]time.Duration, frames*phones)}
	clear(l.delays) // so that no page fault interrupts the load
	l.delays = l.delays[:0]
	defer l.close()
	if err := l.open(s.ports); err != nil {
		return result{}, fmt.Errorf("open the phones' sockets: %w", err)
	}
	l.talk(ctx, 0, warmUp)
	before, errBefore := s.cpuTime()
	start := time.Now()
	l.talk(ctx, warmUp, frames)
	elapsed := time.Since(start)
	after, errAfter := s.cpuTime()
	if err := errors.Join(errBefore, errAfter, ctx.Err()); err != nil {
		return result{}, err
	}
	time.Sleep(100 * time.Millisecond) // a later packet counts as lost
	for i := range phones {
		if l.read(i); l.heard[i] == 0 {
			return result{}, fmt.Errorf("call %d has no sound", i/2)
		}
	}
	slices.Sort(l.delays)
	percentile := func(p int) time.Duration { return l.delays[len(l.delays)*p/100].Round(time.Microsecond) }
	return result{
		cpu: 100 * float64(after-before) / float64(d) / float64(phones/2), rate: float64(frames*phones) / elapsed.Seconds(),
		p50: percentile(50), p99: percentile(99), lost: frames*phones - len(l.delays),
	}, nil
}

// stampedSocket opens a socket that reports when each datagram arrived.
func stampedSocket() (int, error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, err
	}
	if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_TIMESTAMPNS, 1); err != nil {
		return 0, errors.Join(err, unix.Close(fd))
	}
	return fd, nil
}

func (l *load) open(ports []int) error {
	for i, port := range ports {
		fd, err := stampedSocket()
		if err != nil {
			return err
		}
		l.sockets = append(l.sockets, fd)
		if err := errors.Join(
			unix.Bind(fd, &unix.SockaddrInet4{Addr: phoneIP.As4(), Port: int(phoneAddress(i).Port())}),
			unix.Connect(fd, &unix.SockaddrInet4{Addr: serverIP.As4(), Port: port}),
		); err != nil {
			return err
		}
	}
	return nil
}

func (l *load) close() {
	for _, fd := range l.sockets {
		_ = unix.Close(fd)
	}
}

// talk sends frames from every phone, evenly spread in time. It spins between two packets.
// After a stall of its own it continues at the normal rate, without a burst.
func (l *load) talk(ctx context.Context, first, frames int) {
	phones, due := len(l.sockets), time.Now()
	for frame := first; frame < first+frames && ctx.Err() == nil; frame++ {
		for turn := range phones {
			i := 2*turn%phones + 2*turn/phones // all callers, then all callees
			now := time.Now()
			for now.Before(due) {
				now = time.Now()
			}
			if now.Sub(due) > time.Millisecond/2 {
				due = now
			}
			due = due.Add(frameTime / time.Duration(phones))
			l.send(i, frame, now)
			if (frame+turn)%readEvery == 0 {
				l.read(i)
			}
		}
	}
}

func (l *load) send(phone, frame int, now time.Time) {
	b := l.out[:]
	b[0] = 0x80
	binary.BigEndian.PutUint16(b[2:], uint16(frame))
	binary.BigEndian.PutUint32(b[4:], uint32(160*frame))
	binary.BigEndian.PutUint32(b[8:], uint32(phone+1))
	if frame >= warmUp {
		binary.BigEndian.PutUint64(b[12:], uint64(now.UnixNano()))
	}
	_, _, _ = unix.RawSyscall(unix.SYS_WRITE, uintptr(l.sockets[phone]), uintptr(unsafe.Pointer(&l.out)), packetSize) // an error is a lost packet
}

// read takes the packets that wait for a phone. unix.Recvmsg would allocate.
func (l *load) read(phone int) {
	var control struct {
		_       unix.Cmsghdr
		arrival unix.Timespec
	}
	header := unix.Msghdr{Iov: &unix.Iovec{Base: &l.in[0], Len: packetSize}, Iovlen: 1, Control: (*byte)(unsafe.Pointer(&control))}
	for {
		header.SetControllen(int(unsafe.Sizeof(control)))
		n, _, errno := unix.RawSyscall(unix.SYS_RECVMSG, uintptr(l.sockets[phone]), uintptr(unsafe.Pointer(&header)), 0)
		if errno != 0 {
			return
		}
		sender, sent := int(binary.BigEndian.Uint32(l.in[8:]))-1, int64(binary.BigEndian.Uint64(l.in[12:]))
		if n == packetSize && sender == phone^1 && sent != 0 {
			l.heard[phone]++
			l.delays = append(l.delays, time.Duration(control.arrival.Nano()-sent))
		}
	}
}
