package main

import (
	"context"
	"encoding/binary"
	"errors"
	"runtime"
	"sync"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	tick        = 500 * time.Microsecond // between two batches
	ticks       = int(frameTime / tick)
	headersSize = 14 + 20 + 8 // Ethernet, IPv4, UDP
	oneSender   = 1000        // calls that one core can send
	maxBatch    = 2*maxCalls/ticks + 1
)

// sender writes the phones' packets to the veth, which costs less than their own sockets would.
type sender struct {
	fd       int
	ports    []int // to which each phone sends
	frame    int
	core     *unix.CPUSet
	rank, of int // it takes every so many ticks

	headers [maxBatch]struct { // struct mmsghdr
		header unix.Msghdr
		_      uint32
	}
	vectors [maxBatch]unix.Iovec
	packets [maxBatch][headersSize + packetSize]byte
}

// senders share the load. Above oneSender calls, the second runs beside the server.
type senders []*sender

func (n *network) newSenders(ports []int) (all senders, err error) {
	places := []*place{&n.phones, &n.server}[:min(2, 1+(len(ports)/2-1)/oneSender)]
	for i, p := range places {
		all = append(all, &sender{ports: ports, core: &p.cores, rank: i, of: len(places)})
		err = errors.Join(err, all[i].open())
	}
	return all, err
}

func (all senders) talk(ctx context.Context, frames int, sample bool) {
	var wg sync.WaitGroup
	for _, s := range all {
		wg.Go(func() {
			runtime.LockOSThread()
			_ = unix.SchedSetaffinity(0, s.core) // place.enter has tried it
			s.talk(ctx, frames, sample)
		})
	}
	wg.Wait()
}

func (all senders) close() {
	for _, s := range all {
		_ = unix.Close(s.fd)
	}
}

func (s *sender) open() (err error) {
	for i := range s.packets {
		b := append(append(s.packets[i][:0], serverMAC...), phoneMAC...)
		b = append(b, 8, 0, 0x45, 0, 0, 28+packetSize, 0, 0, 0x40, 0, 64, unix.IPPROTO_UDP, 0, 0)
		b = append(append(b, phoneIP.AsSlice()...), serverIP.AsSlice()...)
		binary.BigEndian.PutUint16(b[24:], checksum(0, b[14:]))
		s.vectors[i] = unix.Iovec{Base: &b[0], Len: headersSize + packetSize}
		s.headers[i].header = unix.Msghdr{Iov: &s.vectors[i], Iovlen: 1}
	}
	if s.fd, err = unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC, 0); err != nil {
		return err
	}
	return errors.Join(
		unix.Bind(s.fd, &unix.SockaddrLinklayer{Ifindex: ifindex}),
		unix.SetsockoptInt(s.fd, unix.SOL_PACKET, unix.PACKET_QDISC_BYPASS, 1),
		unix.SetsockoptInt(s.fd, unix.SOL_SOCKET, unix.SO_SNDBUFFORCE, 8<<20),
	)
}

// checksum is that of RFC 1071.
func checksum(sum int, b []byte) uint16 {
	for ; len(b) > 0; b = b[2:] {
		sum += int(binary.BigEndian.Uint16(b))
	}
	return uint16(0xffff - sum%0xffff)
}

// talk sends frames from every phone, evenly spread in time. With sample, one packet of each phone
// has its time of sending.
func (s *sender) talk(ctx context.Context, frames int, sample bool) {
	phones, due := len(s.ports), time.Now()
	for frame := 0; frame < frames && ctx.Err() == nil; frame++ {
		s.frame++
		for t := s.rank; t < ticks; t += s.of {
			if due = due.Add(tick * time.Duration(s.of)); time.Now().Before(due) {
				pause := unix.NsecToTimespec(int64(time.Until(due)))
				_, _, _ = unix.RawSyscall(unix.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&pause)), 0, 0)
			}
			n, now := 0, time.Now().UnixNano()
			for turn := t * phones / ticks; turn < (t+1)*phones/ticks; turn, n = turn+1, n+1 {
				var sent int64
				if sample && turn%frames == frame {
					sent = now
				}
				s.fill(s.packets[n][:], 2*turn%phones+2*turn/phones, sent) // all callers, then all callees
			}
			_, _, _ = unix.RawSyscall6(unix.SYS_SENDMMSG, uintptr(s.fd), uintptr(unsafe.Pointer(&s.headers)), uintptr(n), 0, 0, 0) // an error is a loss
		}
	}
}

func (s *sender) fill(packet []byte, phone int, sent int64) {
	be := binary.BigEndian
	b := be.AppendUint16(be.AppendUint16(packet[:34], phoneAddress(phone).Port()), uint16(s.ports[phone]))
	b = be.AppendUint16(append(b, 0, 8+packetSize, 0, 0, 0x80, 0), uint16(s.frame))
	b = be.AppendUint64(be.AppendUint32(be.AppendUint32(b, uint32(160*s.frame)), uint32(phone+1)), uint64(sent))
	be.PutUint16(b[40:], checksum(unix.IPPROTO_UDP+8+packetSize, b[26:])) // the rest is zero
}
