// Package relay measures what it costs a front to relay a message, beside the least
// that any program pays for taking a datagram in and sending one out.
//
// Each of the two runs in a process of its own, whose CPU time is what counts; they
// take turns. The caller plays the phone, and the worker, which sends everything back.
// So a front reads, checks and dispatches a datagram, writes a frame to its link, reads
// one, and sends a datagram; the floor only reads and sends, many in a system call.
//
// It says nothing about workers, TCP or latency. A message that does not come back is
// an error: no more are under way than the sockets hold.
package relay

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/net/ipv4"

	"bellwether/controller/link"
)

// What a process of the measurement is.
const (
	Front = "front"
	Floor = "floor"
)

const (
	window     = 32 // messages under way
	backWithin = 5 * time.Second
)

var invite = []byte("INVITE sip:bob@ims.test SIP/2.0\r\nVia: SIP/2.0/UDP 127.0.0.1;rport;branch=z9hG4bKrelay\r\n" +
	"Max-Forwards: 70\r\nFrom: <sip:alice@ims.test>;tag=1\r\nTo: <sip:bob@ims.test>\r\nCall-ID: relay\r\nCSeq: 1 INVITE\r\n" +
	"Contact: <sip:alice@127.0.0.1>\r\nContent-Type: application/sdp\r\nContent-Length: 700\r\n\r\n" + strings.Repeat("a=sendrecv:1\r\n", 50))

// Cost is that of one message.
type Cost struct {
	CPU         float64 `json:"cpu_us"` // user and system time
	Allocations float64 `json:"allocations"`
}

// Result has the medians of the runs.
type Result struct {
	Messages int     `json:"messages"` // of a run
	Bytes    int     `json:"bytes"`    // of each
	Front    Cost    `json:"front"`
	Floor    Cost    `json:"floor"`
	Ratio    float64 `json:"ratio"` // of their CPU
}

// Measure has both relay so many messages, so many times. command starts a process that
// calls Serve with the two arguments that are put behind it.
func Measure(ctx context.Context, command []string, runs, messages int) (Result, error) {
	costs := map[string][]Cost{}
	for range runs {
		for _, what := range []string{Floor, Front} {
			c, err := run(ctx, command, what, messages)
			if err != nil {
				return Result{}, cmp.Or(ctx.Err(), fmt.Errorf("measure the %s: %w", what, err))
			}
			costs[what] = append(costs[what], c)
		}
	}
	r := Result{Messages: messages, Bytes: len(invite), Front: median(costs[Front]), Floor: median(costs[Floor])}
	r.Ratio = r.Front.CPU / r.Floor.CPU
	return r, nil
}

func median(all []Cost) Cost {
	slices.SortFunc(all, func(a, b Cost) int { return cmp.Compare(a.CPU, b.CPU) })
	return all[len(all)/2]
}

// run measures one process.
func run(ctx context.Context, command []string, what string, messages int) (c Cost, err error) {
	phone, err := net.ListenUDP("udp4", net.UDPAddrFromAddrPort(anyPort))
	if err != nil {
		return c, err
	}
	defer phone.Close()
	defer context.AfterFunc(ctx, func() { phone.Close() })()
	near, far, err := socketPair()
	if err != nil {
		return c, err
	}
	defer near.Close()
	cmd := exec.CommandContext(ctx, command[0], slices.Concat(command[1:], []string{what, phone.LocalAddr().String()})...)
	cmd.Stdin = far
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if far.Close(); err != nil {
		return c, err
	}
	said := json.NewDecoder(out)
	var at netip.AddrPort
	if err = said.Decode(&at); err == nil {
		worker := link.New(near, frames(sendBack), link.Options{})
		go func() { _ = worker.Run() }() // if it ends early, messages are missed
		err = load(phone, at, messages)
	}
	if near.Close(); err == nil {
		err = said.Decode(&c)
	}
	return Cost{c.CPU / float64(messages), c.Allocations / float64(messages)}, errors.Join(err, cmd.Wait())
}

func socketPair() (near net.Conn, far *os.File, err error) {
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, nil, err
	}
	own, far := os.NewFile(uintptr(fds[0]), "link"), os.NewFile(uintptr(fds[1]), "link")
	defer own.Close()
	if near, err = net.FileConn(own); err != nil {
		far.Close()
	}
	return near, far, err
}

func sendBack(c *link.Conn, s *link.SIP) {
	s.From, s.To = s.To, 0
	_ = c.SendSIP(s) // it is missed
}

// load sends messages, a window at a time, and waits for them to come back.
func load(phone *net.UDPConn, to netip.AddrPort, messages int) error {
	pc, in := ipv4.NewPacketConn(phone), buffers()
	out := slices.Repeat([]ipv4.Message{{Buffers: [][]byte{invite}, Addr: net.UDPAddrFromAddrPort(to)}}, window)
	for messages > 0 {
		sent, err := pc.WriteBatch(out[:min(window, messages)], 0)
		if err = cmp.Or(err, phone.SetReadDeadline(time.Now().Add(backWithin))); err != nil {
			return err
		}
		for messages -= sent; sent > 0; {
			n, err := pc.ReadBatch(in, 0)
			if err != nil {
				return fmt.Errorf("%d messages did not come back: %w", sent, err)
			}
			sent -= n
		}
	}
	return nil
}

func buffers() []ipv4.Message {
	all := make([]ipv4.Message, window)
	for i := range all {
		all[i].Buffers = [][]byte{make([]byte, len(invite))}
	}
	return all
}
