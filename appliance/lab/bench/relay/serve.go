package relay

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"runtime"
	"syscall"
	"time"

	"bellwether/controller/front"
	"bellwether/controller/front/guard"
	"bellwether/controller/link"
	"bellwether/controller/machine/wire"
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

var anyPort = netip.MustParseAddrPort("127.0.0.1:0")

// Serve is the process that is measured, a Front or the Floor, for the phone at an
// address. Its standard input is the link. It writes its address to out and, when the
// link ends, what it has used in between, both in JSON. Its sockets end with the process.
func Serve(what, phone string, out io.Writer) error {
	from, err := netip.ParseAddrPort(phone)
	if err != nil {
		return err
	}
	nc, err := net.FileConn(os.Stdin)
	if err != nil {
		return err
	}
	open := openFloor
	if what == Front {
		open = openFront
	}
	at, l, err := open(nc, from)
	if err != nil {
		return err
	}
	say, before := json.NewEncoder(out), used()
	if err := say.Encode(at); err != nil {
		return err
	}
	_ = l.Run() // its end is that of the run
	after := used()
	return say.Encode(Cost{after.CPU - before.CPU, after.Allocations - before.Allocations})
}

func used() Cost {
	var u syscall.Rusage
	var m runtime.MemStats
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // cannot fail
	runtime.ReadMemStats(&m)
	return Cost{float64(u.Utime.Nano()+u.Stime.Nano()) / 1000, float64(m.Mallocs)}
}

func openFloor(nc net.Conn, _ netip.AddrPort) (netip.AddrPort, *link.Conn, error) {
	c, err := net.ListenUDP("udp4", net.UDPAddrFromAddrPort(anyPort))
	if err != nil {
		return netip.AddrPort{}, nil, err
	}
	raw, err := c.SyscallConn()
	if err != nil {
		return netip.AddrPort{}, nil, err
	}
	go func() {
		for in, out := wire.NewReader(raw), wire.NewWriter(raw); ; {
			batch, err := in.Read()
			if err != nil {
				return
			}
			_, _ = out.Write(batch, true) // what is not sent is missed
		}
	}()
	return c.LocalAddr().(*net.UDPAddr).AddrPort(), link.New(nc, frames(sendBack), link.Options{}), nil
}

// openFront makes the front of a node with one P-CSCF, at which the phone is registered.
func openFront(nc net.Conn, phone netip.AddrPort) (netip.AddrPort, *link.Conn, error) {
	st, results := state.New().Apply(1, []state.Command{
		{Init: &state.Init{ClusterID: "bench", Name: "bench", Secret: make([]byte, 32)}},
		{PutNode: &state.Node{Name: "n1", Service: anyPort.Addr(), Controller: true}},
		{PutWorker: &state.Worker{ID: "p1", Kind: state.PCSCF, Node: "n1"}},
	})
	f, err := front.New(front.Config{Node: "n1", Entries: []front.Entry{{Kind: 'p', Addr: anyPort}}, Guard: guard.New(guard.Config{})}, fixed{st})
	if err = errors.Join(err, results[2].Check()); err != nil {
		return netip.AddrPort{}, nil, err
	}
	l, group := link.New(nc, batches{f.FromWorker, f}, link.Options{}), results[2].Group
	f.Attach(l, "n1", []uint32{group})
	f.Bind(sipmsg.Flow{Node: "n1", Transport: sipmsg.UDP, Local: f.Addr('p'), Remote: phone}, group, time.Now().Add(24*time.Hour))
	return f.Addr('p'), l, nil
}

// fixed is a cluster in which nothing changes.
type fixed struct{ state *state.State }

func (c fixed) State() *state.State { return c.state }

func (fixed) Place(_ context.Context, aors []string) []state.Placement {
	return make([]state.Placement, len(aors))
}

// frames is an end of a link that takes nothing but SIP.
type frames func(*link.Conn, *link.SIP)

func (f frames) SIP(c *link.Conn, s *link.SIP)                 { f(c, s) }
func (frames) Notify(*link.Conn, string, []byte)               {}
func (frames) Call(*link.Conn, string, []byte) ([]byte, error) { return nil, errors.ErrUnsupported }

// batches is the front's end.
type batches struct {
	frames
	*front.Front
}
