package virtual

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

var port = netip.MustParseAddrPort("192.0.2.2:5060")

func twoHosts() (n *Network, client, server *Process) {
	n = NewNetwork(1)
	return n, n.AddHost(port.Addr().Prev()).Start("client"), n.AddHost(port.Addr()).Start("server")
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestWhatAConnectionDelivers(t *testing.T) {
	for _, tt := range []struct {
		name  string
		fault func(n *Network, client, server *Process)
		after time.Duration
		want  error
	}{
		{"a byte takes the latency", func(*Network, *Process, *Process) {}, latency, nil},
		{"a cut delays it until a retransmission", func(n *Network, c, s *Process) {
			n.Cut(s.host, c.host)
			time.AfterFunc(300*time.Millisecond, n.Restore)
		}, latency + 3*firstRTO, nil},
		{"a frozen process sends it when it thaws", func(_ *Network, _, s *Process) {
			s.Freeze()
			time.AfterFunc(time.Second, s.Thaw)
		}, time.Second, nil},
		{"a killed process closes", func(_ *Network, _, s *Process) { s.Kill() }, latency, io.EOF},
		{"a host without power is silent", func(_ *Network, _, s *Process) { s.host.PowerOff() }, 2 * keepAlive, os.ErrDeadlineExceeded},
		{"a rebooted host resets", func(_ *Network, _, s *Process) {
			s.host.PowerOff()
			s.host.Start("server")
		}, keepAlive + latency, syscall.ECONNRESET},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, client, server := twoHosts()
				l := must(server.Listen("tcp", port.String()))
				near, far := must(client.Dial(t.Context(), "tcp", nil, port.String())), must(l.Accept())
				began := time.Now()
				tt.fault(n, client, server)
				if _, err := far.Write([]byte{1}); errors.Is(err, net.ErrClosed) != (tt.want != nil) {
					t.Errorf("write: %v", err)
				}
				must(0, near.SetReadDeadline(began.Add(2*keepAlive)))
				if _, err := near.Read([]byte{0}); !errors.Is(err, tt.want) || time.Since(began) != tt.after {
					t.Errorf("read: %v after %v, want %v after %v", err, time.Since(began), tt.want, tt.after)
				}
			})
		})
	}
}

func TestDatagramsAreLostDuplicatedAndReordered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const sent = 200
		n, client, server := twoHosts()
		n.Impair(Impairment{Jitter: time.Millisecond, Loss: 0.1, Duplicate: 0.1})
		from, to := must(client.ListenUDP(netip.AddrPort{})), must(server.ListenUDP(port))
		for i := range byte(sent) {
			must(from.WriteToUDPAddrPort([]byte{i}, port))
		}
		must(0, to.SetReadDeadline(time.Now().Add(time.Second)))
		got, _ := io.ReadAll(to) // until the deadline
		distinct := len(slices.Compact(slices.Sorted(slices.Values(got))))
		if slices.IsSorted(got) || distinct == len(got) || distinct == sent || distinct < sent*3/4 {
			t.Errorf("%d of %d arrived: %v", distinct, sent, got)
		}
	})
}

func TestOnlyAPowerCutLosesUnsyncedWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, p := twoHosts()
		f := must(p.Create("/d/file"))
		must(io.WriteString(f, "synced"))
		must(0, errors.Join(f.Sync(), p.SyncDir("/d")))
		all := len("synced") + must(f.Write(make([]byte, 1000)))
		must(p.Create("/d/unsynced"))
		restart := func() (content string, files int) {
			p = p.host.Start("server")
			return string(must(io.ReadAll(must(p.Open("/d/file"))))), len(must(p.Names("/d")))
		}
		p.Kill()
		if _, err := f.Write([]byte{0}); err == nil {
			t.Error("a killed process writes")
		}
		if content, files := restart(); len(content) != all || files != 2 {
			t.Errorf("after a kill: %d bytes, %d files", len(content), files)
		}
		p.host.PowerOff()
		if content, files := restart(); len(content) == all || !strings.HasPrefix(content, "synced") || files != 1 {
			t.Errorf("after a power cut: %d bytes, %d files", len(content), files)
		}
	})
}
