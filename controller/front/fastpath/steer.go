package fastpath

import (
	"errors"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"
)

// Steerable reports whether a datagram may be steered to the worker process: it begins with
// a capital letter, as keep-alives and STUN do not, and is no REGISTER.
func Steerable(raw []byte) bool {
	return len(raw) >= 4 && raw[0] >= 'A' && raw[0] <= 'Z' && string(raw[:4]) != "REGI"
}

// Group is the order of the sockets in a SO_REUSEPORT group. The worker's comes last.
type Group struct {
	Stale uint32 // sockets from before the front's
	Front uint32
	IPv6  bool
}

// VirtualGroup is the syscall.RawConn of a simulated socket.
type VirtualGroup interface {
	// Steer gives the datagrams that match to the next socket at the address, and the others to this one.
	Steer(match func([]byte) bool)
}

// Steer has the kernel give Steerable datagrams to the worker process, or none. The others
// are spread over the front's sockets by their source. last is the last of those.
func Steer(last syscall.RawConn, g Group, toWorker bool) error {
	if v, ok := last.(VirtualGroup); ok {
		v.Steer(func(raw []byte) bool { return toWorker && Steerable(raw) })
		return nil
	}
	filter := program(g, toWorker)
	var err error
	closed := last.Control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_REUSEPORT_CBPF,
			&unix.SockFprog{Len: uint16(len(filter) & 0xff), Filter: &filter[0]})
	})
	return errors.Join(closed, err)
}

// program is classic BPF that returns the index of a socket; see socket(7). Where there is
// no such socket, the kernel picks one by its own hash.
func program(g Group, toWorker bool) []unix.SockFilter {
	const ipHeader = 1<<32 - 0x100000 // SKF_NET_OFF; offset 0 is the payload
	host, port := uint32(ipHeader+12), uint32(ipHeader+20)
	if g.IPv6 {
		host, port = ipHeader+20, ipHeader+40
	}
	var steerable []unix.SockFilter
	if toWorker {
		steerable = []unix.SockFilter{
			{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // returns 0 for a shorter datagram
			{Code: unix.BPF_JMP | unix.BPF_JEQ, K: 'R'<<24 | 'E'<<16 | 'G'<<8 | 'I', Jt: 3},
			{Code: unix.BPF_JMP | unix.BPF_JGE, K: 'A' << 24, Jf: 2},
			{Code: unix.BPF_JMP | unix.BPF_JGE, K: ('Z' + 1) << 24, Jt: 1},
			{Code: unix.BPF_RET, K: g.Stale + g.Front},
		}
	}
	return append(steerable, []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: host},
		{Code: unix.BPF_MISC | unix.BPF_TAX},
		{Code: unix.BPF_LD | unix.BPF_H | unix.BPF_ABS, K: port},
		{Code: unix.BPF_ALU | unix.BPF_ADD | unix.BPF_X},
		{Code: unix.BPF_ALU | unix.BPF_MUL, K: 0x9e3779b1}, // ports are often all even
		{Code: unix.BPF_ALU | unix.BPF_RSH, K: 16},
		{Code: unix.BPF_ALU | unix.BPF_MOD, K: g.Front},
		{Code: unix.BPF_ALU | unix.BPF_ADD, K: g.Stale},
		{Code: unix.BPF_RET | unix.BPF_A},
	}...)
}

// sample is the least number of datagrams that Share decides by.
const sample = 64

// Share counts the Steerable datagrams at an entry, and those of them that registered phones
// sent to the node's own worker process. Steering saves a wake-up for each of these, and
// costs one for each of the others.
type Share struct{ All, Local atomic.Uint64 }

// Pays reports whether to steer from now on: from three quarters, and then down to half.
func (s *Share) Pays(steered bool) bool {
	if s.All.Load() < sample {
		return steered
	}
	all, local := s.All.Swap(0), s.Local.Swap(0)
	return 4*local >= 3*all || steered && 2*local >= all
}
