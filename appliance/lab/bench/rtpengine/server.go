package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/appliance/sys/rtpbpf"
	"bellwether/media/relay"
	"bellwether/media/relay/offload"
	"bellwether/media/relay/session"
)

const (
	controlAddress  = "127.0.0.1:2223"
	firstPhonePort  = 4000
	firstServerPort = 12000
	startTimeout    = 20 * time.Second
)

var serverIP, phoneIP = netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")

// phoneAddress returns the address of a phone. Phones 2n and 2n+1 are in one call.
func phoneAddress(i int) netip.AddrPort {
	return netip.AddrPortFrom(phoneIP, uint16(firstPhonePort+2*i))
}

// server is a process whose calls are set up.
type server struct {
	cmd   *exec.Cmd
	ports []int // to which each phone sends
}

func newServer(ctx context.Context, program string, args ...string) *server {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stderr, cmd.SysProcAttr = os.Stderr, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return &server{cmd: cmd}
}

func (s *server) stop() { _, _ = s.cmd.Process.Kill(), s.cmd.Wait() }

// cpuTime returns the user and system time of all threads.
func (s *server) cpuTime() (time.Duration, error) {
	if s.cmd == nil {
		return 0, nil
	}
	var t unix.Timespec
	err := unix.ClockGettime(int32(^s.cmd.Process.Pid<<3|2), &t) // as clock_getcpuclockid(3)
	return time.Duration(t.Nano()), err
}

// gateway returns the function that starts a build of this program as a server.
func gateway(program string, flags ...string) func(context.Context, int, int) (*server, error) {
	return func(ctx context.Context, calls, sessions int) (*server, error) {
		return startGateway(newServer(ctx, program, append(flags, "-serve", strconv.Itoa(sessions), "-calls", strconv.Itoa(calls))...))
	}
}

func startGateway(s *server) (*server, error) {
	out, err := s.cmd.StdoutPipe()
	if err == nil {
		err = s.cmd.Start()
	}
	if err != nil {
		return nil, err
	}
	if err := json.NewDecoder(out).Decode(&s.ports); err != nil {
		s.stop()
		return nil, fmt.Errorf("read the gateway's ports: %w", err)
	}
	return s, nil
}

// serve runs the gateway, prints its ports, and collects the reports every second.
func serve(ctx context.Context, calls, sessions int, kernel bool) error {
	var config relay.Config
	if kernel {
		table, stop, err := rtpbpf.InProcess(offload.Scope{Addresses: []netip.Addr{serverIP}, Low: firstServerPort, High: firstServerPort + 8*maxCalls}, rtpbpf.Options{})
		if err != nil {
			return err
		}
		defer stop()
		config.Offload = table
	}
	g := relay.New(config)
	defer g.Close()
	var ports []int
	for call := range calls {
		local := func(i int) netip.AddrPort { return netip.AddrPortFrom(serverIP, uint16(firstServerPort+8*call+2*i)) }
		a, b := session.Side{Local: local(0), Remote: phoneAddress(2 * call)}, session.Side{Local: local(1), Remote: phoneAddress(2*call + 1)}
		streams := []session.Stream{{Access: a, Core: b}}
		if sessions > 1 {
			streams = []session.Stream{
				{Access: a, Core: session.Side{Local: local(2), Remote: local(3)}},
				{Access: b, Core: session.Side{Local: local(3), Remote: local(2)}},
			}
		}
		for i := range streams {
			if err := g.Put(session.Session{ID: fmt.Sprint(call, i), Streams: streams[i : i+1]}); err != nil {
				return err
			}
		}
		ports = append(ports, int(a.Local.Port()), int(b.Local.Port()))
	}
	if err := json.NewEncoder(os.Stdout).Encode(ports); err != nil {
		return err
	}
	for tick := time.Tick(time.Second); ; g.Reports() {
		select {
		case <-ctx.Done():
			return nil
		case <-tick:
		}
	}
}

func startRTPEngine(ctx context.Context, calls, threads int) (*server, error) {
	args := []string{
		"--config-file=none", "--foreground", "--log-stderr", "--log-level=3", "--table=-1", "--interface=" + serverIP.String(),
		"--listen-ng=" + controlAddress, fmt.Sprint("--port-min=", firstServerPort), "--port-max=32000",
	}
	if threads > 0 {
		args = append(args, fmt.Sprint("--num-threads=", threads))
	}
	s := newServer(ctx, "rtpengine", args...)
	if err := s.cmd.Start(); err != nil {
		return nil, err
	}
	s.ports = make([]int, 2*calls)
	for i := range s.ports {
		var err error
		if s.ports[i^1], err = negotiate(i); err != nil {
			s.stop()
			return nil, fmt.Errorf("set up call %d: %w", i/2, err)
		}
	}
	return s, nil
}

var mediaLine = regexp.MustCompile(`m=audio (\d+) `)

// negotiate sends a phone's SDP by rtpengine's ng protocol, and returns the port for the other phone.
func negotiate(phone int) (int, error) {
	sdp := fmt.Sprintf("v=0\r\no=- 1 1 IN IP4 %s\r\ns=-\r\nc=IN IP4 %[1]s\r\nt=0 0\r\nm=audio %d RTP/AVP 0\r\n", phoneIP, phoneAddress(phone).Port())
	fields := []string{"command", "offer"}
	if phone%2 == 1 {
		fields = []string{"command", "answer", "to-tag", "b"}
	}
	request := fmt.Append(nil, phone, " d")
	for _, f := range append(fields, "ICE", "remove", "call-id", strconv.Itoa(phone/2), "from-tag", "a", "sdp", sdp) {
		request = fmt.Appendf(request, "%d:%s", len(f), f)
	}
	conn, err := net.Dial("udp", controlAddress)
	if err != nil {
		return 0, err
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(startTimeout))
	response, n := make([]byte, 4096), 0
	for {
		if _, err = conn.Write(append(request, 'e')); err == nil {
			n, err = conn.Read(response)
		}
		if !errors.Is(err, syscall.ECONNREFUSED) {
			break
		}
		time.Sleep(20 * time.Millisecond) // rtpengine is starting
	}
	if err != nil {
		return 0, err
	}
	match := mediaLine.FindSubmatch(response[:n])
	if match == nil {
		return 0, fmt.Errorf("the response has no SDP: %q", response[:n])
	}
	return strconv.Atoi(string(match[1]))
}
