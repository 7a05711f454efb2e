package monitor

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"bellwether/controller/fitness"
	"bellwether/controller/machine"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

const (
	probeEvery  = time.Second
	probeAgain  = probeEvery / 4
	probeWithin = 900 * time.Millisecond
	probeFresh  = 3 * time.Second // an answer older than this does not count
	// probeOffset puts a probe at an instant at which the processes are awake for their
	// heartbeats, but not at that of the load reports, which count the probe.
	probeOffset = 500 * time.Millisecond
)

// prober judges readiness from the data path: it sends a SIP OPTIONS to each
// address of the node's own P-CSCF entry over a real socket, which a worker must
// answer.
type prober struct {
	machine machine.Machine
	entries []netip.AddrPort
	idle    func() bool // nothing is to be probed now; may be nil

	mu   sync.Mutex
	last time.Time // when the last good answer came
	why  error     // of the last failure
}

// run probes until ctx ends: each second while answers come, else more often.
func (p *prober) run(ctx context.Context) {
	for n := 1; ctx.Err() == nil; n++ {
		var err error
		for _, e := range p.entries {
			if p.idle != nil && p.idle() {
				break
			}
			if err = p.probe(ctx, e, n); err != nil {
				break
			}
		}
		p.mu.Lock()
		p.why = err
		if err == nil {
			p.last = time.Now()
		}
		p.mu.Unlock()
		pause := probeEvery
		if err != nil {
			pause = probeAgain
		}
		from := time.Now().Add(-probeOffset)
		select {
		case <-ctx.Done():
		case <-time.After(cadence.Next(from, pause).Sub(from)):
		}
	}
}

func (p *prober) probe(ctx context.Context, entry netip.AddrPort, n int) error {
	line, err := sendOptions(ctx, p.machine, &net.UDPAddr{IP: entry.Addr().AsSlice()}, entry, n)
	if errors.Is(err, syscall.EADDRNOTAVAIL) {
		return fmt.Errorf("the service address %s is not up on this node", entry.Addr())
	}
	if err == nil && !bytes.HasPrefix(line, []byte("SIP/2.0 200 ")) {
		return fmt.Errorf("OPTIONS on the P-CSCF port %s was answered %q", entry, line)
	}
	return err
}

// sendOptions sends one OPTIONS over UDP and returns the status line of the response.
// With a nil source the kernel chooses one.
func sendOptions(ctx context.Context, m machine.Machine, source net.Addr, entry netip.AddrPort, n int) ([]byte, error) {
	c, err := m.Dial(ctx, net.Dialer{LocalAddr: source}, "udp", entry.String())
	if err != nil {
		return nil, err
	}
	defer c.Close()
	stop := context.AfterFunc(ctx, func() { c.Close() })
	defer stop()
	local := c.LocalAddr().String()
	id := fmt.Sprintf("%sready-%d-%s", sipmsg.KeepAliveCallID, n, local)
	msg := fmt.Sprintf("OPTIONS sip:%[1]s SIP/2.0\r\nVia: SIP/2.0/UDP %[2]s;branch=z9hG4bK%[4]d;rport\r\nMax-Forwards: 70\r\n"+
		"From: <sip:ready@%[2]s>;tag=%[4]d\r\nTo: <sip:%[1]s>\r\nCall-ID: %[3]s\r\nCSeq: 1 OPTIONS\r\nContent-Length: 0\r\n\r\n",
		entry, local, id, time.Now().UnixNano())
	if _, err := c.Write([]byte(msg)); err != nil {
		return nil, err
	}
	_ = c.SetReadDeadline(time.Now().Add(probeWithin)) // a closed socket fails at the read
	buf := make([]byte, 4096)
	n, err = c.Read(buf)
	if err != nil {
		return nil, fmt.Errorf("no answer to OPTIONS on the P-CSCF port %s", entry)
	}
	line, _, _ := bytes.Cut(buf[:n], []byte("\r\n"))
	return line, nil
}

// ready returns nil while answers come.
func (p *prober) ready() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.last) <= probeFresh {
		return nil
	}
	if p.why != nil {
		return p.why
	}
	return errors.New("not probed yet")
}

// Ready returns nil while this node answers at its own service addresses, or is a witness
// that has a leader.
func (mon *Monitor) Ready() error {
	own := mon.cfg.Node
	if n, _ := mon.cfg.Controller.State().Node(own); n.Witness() {
		if _, led := mon.cfg.Controller.Leader(); !led {
			return errors.New("this witness has no leader")
		}
		return nil
	}
	if worst := mon.cfg.Fitness.Report().Worst(); worst.Level == fitness.Failed {
		return errors.New(worst.Text)
	}
	err := mon.serves()
	if _, led := mon.cfg.Controller.Leader(); err != nil && !led {
		return errors.New(cmp.Or(mon.cfg.Controller.Standing().Text, "no quorum: this node has no leader, and does not answer at its service addresses"))
	}
	return err
}

// serves returns nil while this node holds its service addresses, and SIP is answered there.
func (mon *Monitor) serves() error {
	own := mon.cfg.Node
	if h := mon.cfg.Controller.State().Holder(own); h != own {
		return fmt.Errorf("node %s holds the service addresses of this node", h)
	}
	if why := mon.cfg.Addresses.Trouble(); why != "" {
		return errors.New(why)
	}
	return mon.ready.ready()
}

// withoutSIPEntries reports whether the cluster has workers, and the fronts take SIP
// for none of them, as where it only carries web calls.
func withoutSIPEntries(st *state.State) bool {
	found := false
	for w := range st.Workers() {
		if found = true; w.Kind.Is(state.SIPEntry) {
			return false
		}
	}
	return found
}
