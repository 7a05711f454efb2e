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
	warmUp     = 75                     // frames that are not measured, and more for many calls, which all begin at once
	drain      = 200 * time.Millisecond // after which a packet counts as lost
)

// result is one run.
type result struct {
	round    int
	cpu      float64 // of a call, in percent of a core
	rate     float64 // packets sent in a second
	p50, p99 time.Duration
	lost     int
}

// load is the phones' sockets. They get the packets whose payload begins with its time of sending.
type load struct {
	sockets []int
	heard   []int // packets by phone
	delays  []time.Duration
	in      [packetSize]byte
}

// runLoad measures the CPU time of the sender, the server and the softirqs. A server without a
// process is the baseline, whose sink takes every packet.
func (n *network) runLoad(ctx context.Context, s *server, end sink, d time.Duration) (result, error) {
	frames, phones, threads := int(d/frameTime), len(s.ports), softirqThreads()
	l := &load{heard: make([]int, phones)}
	defer l.close()
	out, err := n.newSenders(s.ports)
	if err = errors.Join(err, l.open(s.ports)); err != nil {
		return result{}, fmt.Errorf("open the phones' sockets: %w", err)
	}
	defer out.close()
	count := func() (time.Duration, int) {
		time.Sleep(drain)
		server, errServer := s.cpuTime()
		sender, errSender := senderTime(threads)
		packets, errSink := end.packets()
		err = errors.Join(err, errServer, errSender, errSink, ctx.Err())
		return server + sender, packets
	}
	out.talk(ctx, max(warmUp, phones/12), false)
	before, early := count()
	start := time.Now()
	out.talk(ctx, frames, s.cmd != nil)
	elapsed := time.Since(start)
	after, packets := count()
	r := result{cpu: 100 * float64(after-before) / float64(d) / float64(phones/2), rate: float64(frames*phones) / elapsed.Seconds()}
	if err != nil || s.cmd == nil {
		return r, err
	}
	for i := range phones {
		if l.read(i); l.heard[i] == 0 {
			return result{}, fmt.Errorf("call %d has no sound", i/2)
		}
	}
	slices.Sort(l.delays)
	percentile := func(p int) time.Duration { return l.delays[len(l.delays)*p/100].Round(time.Microsecond) }
	r.p50, r.p99, r.lost = percentile(50), percentile(99), frames*phones-(packets-early)-len(l.delays)
	return r, nil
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
