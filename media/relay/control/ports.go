package control

import (
	"encoding/binary"
	"encoding/hex"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/state"
	"bellwether/media/relay/session"
)

// BoundPorts lists the local addresses of the machine's UDP sockets.
func BoundPorts() (bound []netip.AddrPort) {
	for _, file := range []string{"/proc/self/net/udp", "/proc/self/net/udp6"} {
		table, _ := os.ReadFile(file) // the second is missing without IPv6
		for line := range strings.Lines(string(table)) {
			_, line, _ = strings.Cut(line, ": ")
			line, _, _ = strings.Cut(line, " ")
			host, service, _ := strings.Cut(line, ":")
			raw, _ := hex.DecodeString(host)
			for i := 0; i+4 <= len(raw); i += 4 {
				binary.NativeEndian.PutUint32(raw[i:], binary.BigEndian.Uint32(raw[i:]))
			}
			port, err := strconv.ParseUint(service, 16, 16)
			if addr, ok := netip.AddrFromSlice(raw); ok && err == nil {
				bound = append(bound, netip.AddrPortFrom(addr.Unmap(), uint16(port)))
			}
		}
	}
	return bound
}

// Destinations decides where the gateway may send, so that SDP cannot direct packets at
// the services of a node.
type Destinations struct {
	Loopback bool              // the cluster runs on loopback addresses, and so do its phones
	Machine  []netip.Addr      // the addresses of this machine
	IsRTP    func(uint16) bool // whether a port is for the RTP of voicemail or web calls
}

// Allow reports whether the gateway may send to an address. earlier is the relays'
// range when the call began.
func (d Destinations) Allow(st *state.State, to netip.AddrPort, earlier session.PortRange) bool {
	addr, port := to.Addr().Unmap(), to.Port()
	if port < 1024 || !addr.IsGlobalUnicast() && (!d.Loopback || !addr.IsLoopback()) {
		return false
	}
	addr = st.LocalAddr(addr)
	own := slices.Contains(d.Machine, addr)
	for n := range st.Nodes() {
		cluster, _ := netip.ParseAddrPort(n.ClusterAddr)
		if addr != n.Service && addr != n.Service6 && addr != cluster.Addr() {
			continue
		}
		own = true
		if slices.ContainsFunc(state.Kinds, func(k state.Kind) bool { return port == n.Port(k) || port == n.DirectPort(k) }) {
			return false
		}
	}
	low, high := st.MediaPorts()
	return !own || d.Loopback || d.IsRTP(port) || st.IsServiceAddr(addr) && (session.PortRange{Low: low, High: high}.Contains(port) || earlier.Contains(port))
}
