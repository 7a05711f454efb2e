package p2p

import (
	"fmt"
	"slices"
)

// CheckWebSocket reports why the ports for WebSocket cannot be used. names are what the operator calls the two.
func (s Settings) CheckWebSocket(names [2]string) error {
	taken := []uint16{s.SIPPort, s.SIPPort + 1, s.RingPort}
	for i, port := range []uint16{s.WSPort, s.WSSPort} {
		switch {
		case port == 0:
		case port == 5060 || port == 5061:
			return fmt.Errorf("%s is %d, to which browsers refuse to connect; write a port such as %d", names[i], port, 8088+i)
		case slices.Contains(taken, port):
			return fmt.Errorf("%s is %d, which the PN uses already; write another port", names[i], port)
		}
		taken = append(taken, port)
	}
	if s.WSSPort != 0 && s.Certificate == "" {
		return fmt.Errorf("%s needs the certificate and the key for TLS", names[1])
	}
	return nil
}
