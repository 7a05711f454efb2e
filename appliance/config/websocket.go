package config

import (
	"errors"
	"net/netip"
	"strconv"
)

// WebSocket has the ports of SIP over WebSocket (RFC 7118) at the service addresses; 0 opens none.
type WebSocket struct {
	WSPort, WSSPort uint16
}

// At returns the addresses of ws and wss at a service address; the zero value for a port of 0.
func (w WebSocket) At(service netip.Addr) (ws, wss netip.AddrPort) {
	if w.WSPort != 0 {
		ws = netip.AddrPortFrom(service, w.WSPort)
	}
	if w.WSSPort != 0 {
		wss = netip.AddrPortFrom(service, w.WSSPort)
	}
	return ws, wss
}

func webSocketSection() section {
	return section{
		key: "websocket", example: "websocket: {wss_port: 8089}",
		setDefaults: func(*Config) {},
		fields: func(r *reader, c *Config) fields {
			return fields{
				"ws_port":  parsed(r, "websocket.ws_port", &c.WebSocket.WSPort, "write a port such as 8088, or 0 for none", browserPort),
				"wss_port": parsed(r, "websocket.wss_port", &c.WebSocket.WSSPort, "write a port such as 8089, or 0 for none", browserPort),
			}
		},
		values: func(c *Config) []value {
			return []value{
				{key: "websocket.ws_port", value: strconv.Itoa(int(c.WebSocket.WSPort))},
				{key: "websocket.wss_port", value: strconv.Itoa(int(c.WebSocket.WSSPort))},
			}
		},
		check: func(r *reader, c *Config) {
			if c.WebSocket.WSSPort != 0 && c.TLS.Certificate == "" {
				r.problem(r.lines["websocket.wss_port"], "websocket.wss_port needs a certificate", "write "+examples["tls"])
			}
		},
	}
}

func browserPort(s string) (uint16, error) {
	n, err := number(0, 65535)(s)
	if n == 5060 || n == 5061 {
		return 0, errors.New("is a port to which browsers refuse to connect")
	}
	return uint16(n), err
}
