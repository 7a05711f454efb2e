package config

import (
	"strings"
	"testing"
)

func TestWebSocketPorts(t *testing.T) {
	for _, tt := range []struct {
		written, problem string
		want             WebSocket
	}{
		{written: "tls: {certificate: built-in}"},
		{written: "websocket: {ws_port: 8088, wss_port: 0}", want: WebSocket{WSPort: 8088}},
		{written: "websocket: {wss_port: 443}\ntls: {certificate: built-in}", want: WebSocket{WSSPort: 443}},
		{written: "websocket: {wss_port: 8089}", problem: "needs a certificate"},
		{written: "websocket: {ws_port: 5061}", problem: "browsers refuse"},
		{written: "websocket: {ws_port: 65536}", problem: "write a port"},
		{written: "websocket: {ws_port: 7400}", problem: "cluster.address and websocket.ws_port both use"},
		{written: "websocket: {ws_port: 8080}\nwebcall: {port: 8080}", problem: "and websocket.ws_port both use"},
	} {
		c, err := Parse("n.yaml", []byte("node: {name: n1}\ncluster: {address: 10.0.0.1:7400}\nsip: {domain: example.org, address: 10.0.0.1}\n"+tt.written))
		switch {
		case tt.problem != "" && (err == nil || !strings.Contains(err.Error(), tt.problem)):
			t.Errorf("%s: got %v, want a problem with %q", tt.written, err, tt.problem)
		case tt.problem == "" && (err != nil || c.WebSocket != tt.want):
			t.Errorf("%s: got %+v, %v", tt.written, c, err)
		}
	}
}
