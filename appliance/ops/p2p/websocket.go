package p2p

import (
	"fmt"
	"slices"

	"bellwether/appliance/config"
)

// WebSocketProblems says why the ports for WebSocket cannot be used. names are what the operator calls the two.
func (s Settings) WebSocketProblems(names [2]string) (all []config.KeyProblem) {
	taken := []uint16{s.SIPPort, s.SIPPort + 1, s.RingPort}
	for i, port := range []uint16{s.WSPort, s.WSSPort} {
		switch {
		case port == 0:
		case port == 5060 || port == 5061:
			all = append(all, config.KeyProblem{Key: names[i], What: fmt.Sprintf("is %d, to which browsers refuse to connect", port), Write: fmt.Sprint("write a port such as ", 8088+i)})
		case slices.Contains(taken, port):
			all = append(all, config.KeyProblem{Key: names[i], What: fmt.Sprintf("is %d, which the PN uses already", port), Write: "write another port"})
		}
		taken = append(taken, port)
	}
	if s.WSSPort != 0 && s.Certificate == "" {
		all = append(all, config.KeyProblem{Key: names[1], What: "needs the certificate and the key for TLS", Write: "give both, or leave it out"})
	}
	return all
}
