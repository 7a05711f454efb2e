// Package espdev opens the TUN interface and the raw sockets with which the front does ESP: by
// itself if the process has the privileges, and otherwise through bellwether-esp.socket.
//
// It sees no key and no packet, and its helper reads nothing from the node.
//
// Its routing rules match only its own interface, which goes with the last descriptor. A failure
// leaves no descriptor open, and names the remedy.
package espdev

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"bellwether/controller/front/esp"
	"bellwether/cscf/ipsec"
)

const (
	namePattern  = "bwesp%d" // the kernel takes the lowest free number
	socketBuffer = 4 << 20
	leastMTU6    = 1280
)

// Open returns a new device in the network namespace of the calling thread, or of the helper.
func Open() (esp.Device, error) {
	if privileged() {
		return create()
	}
	return fetch(socketPath)
}

// Interfaces returns the names of the devices that are open on this machine.
func Interfaces() (names []string) {
	links, _ := net.Interfaces() // then none is known
	for _, link := range links {
		if _, ours := number(link.Name); ours {
			names = append(names, link.Name)
		}
	}
	return names
}

func privileged() bool {
	const needed = 1<<unix.CAP_NET_ADMIN | 1<<unix.CAP_NET_RAW
	var data [2]unix.CapUserData
	err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &data[0])
	return err == nil && data[0].Effective&needed == needed
}

func create() (d esp.Device, err error) {
	defer func() {
		if err != nil {
			d.Close()
			d = esp.Device{}
		}
	}()
	if d.TUN, d.Name, err = openTUN(); err != nil {
		return d, fmt.Errorf("create an interface for ESP, which needs /dev/net/tun and the kernel module tun: %w", err)
	}
	index, ipv6, err := configure(d.Name)
	if err != nil {
		return d, fmt.Errorf("configure the interface %s: %w", d.Name, err)
	}
	if d.Raw4, d.Clear4, err = openSockets(unix.AF_INET, index); err == nil && ipv6 {
		d.Raw6, d.Clear6, err = openSockets(unix.AF_INET6, index)
	}
	if err != nil {
		return d, fmt.Errorf("open a raw socket for ESP: %w", err)
	}
	return d, nil
}

func openTUN() (*os.File, string, error) {
	request, err := unix.NewIfreq(namePattern)
	if err != nil {
		return nil, "", err
	}
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, "", err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		return nil, "", errors.Join(err, unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), request.Name()), request.Name(), nil
}

func openSockets(family int, tun uint32) (raw, clearText *os.File, err error) {
	raw, err = openRaw(family, unix.IPPROTO_ESP, func(fd int) error {
		for force, capped := range map[int]int{unix.SO_RCVBUFFORCE: unix.SO_RCVBUF, unix.SO_SNDBUFFORCE: unix.SO_SNDBUF} {
			if unix.SetsockoptInt(fd, unix.SOL_SOCKET, force, socketBuffer) != nil { // in a user namespace
				_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, capped, socketBuffer) // the default works too
			}
		}
		if family == unix.AF_INET6 { // the kernel ignores Packet Too Big for such a socket
			return unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_MTU, leastMTU6)
		}
		return unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_MTU_DISCOVER, unix.IP_PMTUDISC_DONT) // routers may fragment
	})
	if err == nil {
		clearText, err = openRaw(family, unix.IPPROTO_TCP, func(fd int) error { return lockFilter(fd, clearTextFilter(family, tun)) })
	}
	return raw, clearText, err
}

func openRaw(family, protocol int, prepare func(fd int) error) (*os.File, error) {
	fd, err := unix.Socket(family, unix.SOCK_RAW|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, protocol)
	if err != nil {
		return nil, err
	}
	if err = prepare(fd); err == nil && family == unix.AF_INET6 {
		err = unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_RECVPKTINFO, 1)
	}
	if err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), "raw socket"), nil
}

// clearTextFilter passes the start of a segment to a protected port, unless it came from the TUN.
func clearTextFilter(family int, tun uint32) []bpf.Instruction {
	var findTCP bpf.Instruction = bpf.LoadMemShift{}
	keep := uint32(40) // no more than the shortest headers
	if family == unix.AF_INET6 {
		findTCP, keep = bpf.LoadConstant{Dst: bpf.RegX}, 20 // its socket sees no IP header
	}
	return []bpf.Instruction{
		findTCP,
		bpf.LoadIndirect{Off: 2, Size: 2},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: ipsec.ServerPort, SkipTrue: 2},
		bpf.JumpIf{Cond: bpf.JumpLessThan, Val: ipsec.FirstClientPort, SkipTrue: 4},
		bpf.JumpIf{Cond: bpf.JumpGreaterOrEqual, Val: ipsec.FirstClientPort + ipsec.ClientPorts, SkipTrue: 3},
		bpf.LoadExtension{Num: bpf.ExtInterfaceIndex},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: tun, SkipTrue: 1},
		bpf.RetConstant{Val: keep},
		bpf.RetConstant{},
	}
}

// lockFilter attaches a filter that the node cannot remove, and discards what came before it.
func lockFilter(fd int, program []bpf.Instruction) error {
	if err := attachFilter(fd, []bpf.Instruction{bpf.RetConstant{}}); err != nil {
		return err
	}
	for b := make([]byte, 1); ; {
		if _, err := unix.Read(fd, b); err != nil {
			return cmp.Or(attachFilter(fd, program), unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_LOCK_FILTER, 1))
		}
	}
}

func attachFilter(fd int, program []bpf.Instruction) error {
	raw, err := bpf.Assemble(program)
	if err != nil {
		return err
	}
	filter := make([]unix.SockFilter, len(raw))
	for k, r := range raw {
		filter[k] = unix.SockFilter{Code: r.Op, Jt: r.Jt, Jf: r.Jf, K: r.K}
	}
	return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]})
}
