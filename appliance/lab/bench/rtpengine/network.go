package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
	"github.com/cilium/ebpf/link"
	"golang.org/x/sys/unix"
)

// The veth has this name and index at both ends.
const (
	device  = "media"
	ifindex = 100
)

var serverMAC, phoneMAC = net.HardwareAddr{2, 0, 0, 0, 0, 1}, net.HardwareAddr{2, 0, 0, 0, 0, 2}

// place is a core and a network namespace. A child process inherits both.
type place struct {
	cores unix.CPUSet
	netns *os.File
}

// enter moves the calling thread, which is locked.
func (p *place) enter() error {
	return errors.Join(unix.SchedSetaffinity(0, &p.cores), unix.Setns(int(p.netns.Fd()), unix.CLONE_NEWNET))
}

// network is two new namespaces that a veth joins. They end with the process.
type network struct{ phones, server place }

func newNetwork(allCores bool) (*network, error) {
	cores, err := twoCores()
	if err == nil && allCores {
		err = unix.SchedGetaffinity(0, &cores[1])
	}
	if err != nil {
		return nil, err
	}
	n := new(network)
	for i, p := range []*place{&n.phones, &n.server} {
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			return nil, fmt.Errorf("make a network namespace, which needs root: %w", err)
		}
		if p.netns, err = os.Open("/proc/thread-self/ns/net"); err != nil {
			return nil, err
		}
		p.cores = cores[i]
	}
	veth := fmt.Sprintf("link add %s index %d address %s type veth peer name %[1]s index %[2]d address %[4]s netns /proc/%d/fd/%d\n",
		device, ifindex, serverMAC, phoneMAC, os.Getpid(), n.phones.netns.Fd())
	const up = "link set lo up\nlink set %s up\naddress add %s/24 dev %[1]s\nneighbour add %[3]s lladdr %s dev %[1]s\n"
	return n, errors.Join(
		n.server.ip(veth+fmt.Sprintf(up, device, serverIP, phoneIP, phoneMAC)),
		n.phones.ip(fmt.Sprintf(up, device, phoneIP, serverIP, serverMAC)),
	)
}

func (p *place) ip(commands string) error {
	if err := p.enter(); err != nil {
		return err
	}
	cmd := exec.Command("ip", "-batch", "-")
	cmd.Stdin, cmd.Stderr = strings.NewReader(commands), os.Stderr
	return cmd.Run()
}

// sink counts and drops the packets without a time of sending, at one end of the veth. So a
// server is not charged for the phones' sockets.
type sink struct {
	counter *ebpf.Map
	link    link.Link
}

func (p *place) newSink() (s sink, err error) {
	if err := p.enter(); err != nil {
		return s, err
	}
	if s.counter, err = ebpf.NewMap(&ebpf.MapSpec{Type: ebpf.Array, KeySize: 4, ValueSize: 8, MaxEntries: 1}); err != nil {
		return s, err
	}
	const next, drop = -1, 2 // TCX_NEXT, TCX_DROP
	program, err := ebpf.NewProgram(&ebpf.ProgramSpec{Type: ebpf.SchedCLS, Instructions: asm.Instructions{
		asm.Mov.Reg(asm.R6, asm.R1),
		asm.LoadMem(asm.R0, asm.R1, 0, asm.Word), // the length
		asm.JNE.Imm(asm.R0, headersSize+packetSize, "next"),
		asm.LoadAbs(headersSize+12, asm.Word),
		asm.JNE.Imm(asm.R0, 0, "next"),
		asm.LoadMapValue(asm.R1, s.counter.FD(), 0),
		asm.Mov.Imm(asm.R2, 1),
		asm.StoreXAdd(asm.R1, asm.R2, asm.DWord),
		asm.Mov.Imm(asm.R0, drop),
		asm.Return(),
		asm.Mov.Imm(asm.R0, next).WithSymbol("next"),
		asm.Return(),
	}})
	if err != nil {
		return s, err
	}
	s.link, err = link.AttachTCX(link.TCXOptions{Interface: ifindex, Program: program, Attach: ebpf.AttachTCXIngress})
	return s, errors.Join(err, program.Close())
}

func (s sink) packets() (int, error) {
	var n uint64
	err := s.counter.Lookup(uint32(0), &n)
	return int(n), err
}

func (s sink) close() { _, _ = s.link.Close(), s.counter.Close() }

// softirqThreads returns the schedstat files of ksoftirqd. Other softirq time is charged to the
// thread that has sent the packet, unless the kernel has CONFIG_IRQ_TIME_ACCOUNTING.
func softirqThreads() (files []string) {
	names, _ := filepath.Glob("/proc/[0-9]*/comm") // the pattern is valid
	for _, name := range names {
		if b, _ := os.ReadFile(name); strings.HasPrefix(string(b), "ksoftirqd/") {
			files = append(files, filepath.Join(filepath.Dir(name), "schedstat"))
		}
	}
	return files
}

// senderTime returns the CPU time of this process and of those threads.
func senderTime(threads []string) (time.Duration, error) {
	var t unix.Timespec
	err := unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &t)
	total := t.Nano()
	for _, file := range threads {
		var ns int64
		b, errRead := os.ReadFile(file)
		_, errScan := fmt.Sscan(string(b), &ns)
		total, err = total+ns, errors.Join(err, errRead, errScan)
	}
	return time.Duration(total), err
}
