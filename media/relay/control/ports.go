package control

import (
	"encoding/binary"
	"encoding/hex"
	"net/netip"
	"os"
	"strconv"
	"strings"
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
