package sites

import (
	"fmt"
	"strings"
	"testing"
)

// ethernetHeader is in an interface's count of each packet, in bytes.
const ethernetHeader = 14

// Bytes returns how many IP bytes the PN's machine has sent and received so far.
func (s *Site) Bytes(t testing.TB) int {
	t.Helper()
	table, err := s.machine.Command("cat", "/proc/net/dev").Output()
	must(t, err)
	_, row, _ := strings.Cut(string(table), "eth0:")
	var in, inPackets, out, outPackets, other int
	_, err = fmt.Sscan(row, &in, &inPackets, &other, &other, &other, &other, &other, &other, &out, &outPackets)
	must(t, err)
	return in + out - ethernetHeader*(inPackets+outPackets)
}
