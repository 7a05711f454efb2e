package rtpbpf

import (
	"bytes"
	_ "embed" // the program
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"

	"github.com/cilium/ebpf"
	"golang.org/x/sys/unix"

	"bellwether/media/relay/offload"
)

//go:embed bpf/rtp.bpf
var object []byte

const programName = "bellwether_rtp"

// flow is struct flow of bpf/rtp.c.
type flow struct {
	Addresses [32]byte
	Ports     [4]byte
}

func flowOf(from, to netip.AddrPort) (f flow) {
	copy(f.Addresses[:], append(from.Addr().AsSlice(), to.Addr().AsSlice()...))
	binary.BigEndian.PutUint16(f.Ports[:], from.Port())
	binary.BigEndian.PutUint16(f.Ports[2:], to.Port())
	return f
}

// route is struct route of bpf/rtp.c.
type route struct {
	Out                                          flow
	Family                                       uint32
	NextHop                                      [16]byte
	Ingress, Egress, Slot, Generation, ClockRate uint32
	MTU                                          uint16
	TOS, TTL                                     uint8
}

func load() (*ebpf.Collection, error) {
	spec, err := ebpf.LoadCollectionSpecFromReader(bytes.NewReader(object))
	if err != nil {
		return nil, fmt.Errorf("read the eBPF program: %w", err)
	}
	spec.Maps["routes"].MaxEntries, spec.Maps["slots"].MaxEntries = offload.Slots, offload.Slots
	loaded, err := ebpf.NewCollection(spec)
	switch {
	case errors.Is(err, unix.EPERM):
		return nil, errors.New("load the eBPF program: bpf() is not permitted; the helper needs CAP_BPF and CAP_NET_ADMIN, which a container may withhold")
	case err != nil:
		return nil, fmt.Errorf("load the eBPF program, which needs Linux 6.1: %w", err)
	}
	return loaded, nil
}
