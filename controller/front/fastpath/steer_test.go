package fastpath

import (
	"errors"
	"fmt"
	"net"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"bellwether/packaging/testport"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestTheKernelSteersAsSteerableSays(t *testing.T) {
	shared := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) (err error) {
		closed := c.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEPORT, 1) })
		return errors.Join(closed, err)
	}}
	for _, host := range []string{"127.0.0.1", "[::1]"} {
		const worker = 2
		at, arrived := fmt.Sprint(host, ":", testport.Reserve(t)), make(chan int, 1)
		var sockets []*net.UDPConn
		for i := range worker + 1 {
			s := must(shared.ListenPacket(t.Context(), "udp", at)).(*net.UDPConn)
			t.Cleanup(func() { _ = s.Close() })
			sockets = append(sockets, s)
			go func() {
				for buf := make([]byte, 64); ; arrived <- i {
					if _, err := s.Read(buf); err != nil {
						return
					}
				}
			}()
		}
		used := map[int]bool{}
		try := func(steered bool) {
			phone, own := must(net.Dial("udp", at)), -1
			defer func() { _ = phone.Close() }()
			for _, text := range []string{"INVITE x", "ACK x", "SIP/2.0 200", "REFER x", "ZZZZ", "REGISTER x", "\r\n\r\n", "\x00\x01\x00\x00", "@@@@", "[[[[", "\xff\xff\xff\xff", "ACK", ""} {
				must(phone.Write([]byte(text)))
				got := <-arrived
				if want := steered && Steerable([]byte(text)); (got == worker) != want {
					t.Errorf("%s, steered %v: %q reaches socket %d", host, steered, text, got)
				}
				if got != worker && len(text) >= 4 {
					if own >= 0 && got != own {
						t.Errorf("%s: one source reaches two sockets of the front", host)
					}
					own, used[got] = got, true
				}
			}
		}
		for _, steered := range []bool{false, true} {
			if err := Steer(must(sockets[1].SyscallConn()), Group{Front: 2, IPv6: host[0] == '['}, steered); err != nil {
				t.Fatal(err)
			}
			for range 20 {
				try(steered)
			}
		}
		if len(used) != 2 {
			t.Errorf("%s: 40 sources reach the sockets %v", host, used)
		}
		_ = sockets[worker].Close()
		phone := must(net.Dial("udp", at))
		must(phone.Write([]byte("INVITE x")))
		if <-arrived == worker {
			t.Error("a closed socket receives")
		}
		_ = phone.Close()
	}
}

func TestSteeringFollowsTheShareOfLocalPhones(t *testing.T) {
	var s Share
	steered := false
	for i, step := range []struct {
		all, local uint64
		want       bool
	}{{100, 74, false}, {63, 63, false}, {1, 1, true}, {100, 50, true}, {63, 0, true}, {37, 37, false}, {100, 75, true}} {
		s.All.Add(step.all)
		s.Local.Add(step.local)
		if steered = s.Pays(steered); steered != step.want {
			t.Fatalf("step %d: steered is %v", i, steered)
		}
	}
}
