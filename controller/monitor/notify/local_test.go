package notify

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"bellwether/controller/api"
)

func TestLocalSyslogGetsTheBSDFormat(t *testing.T) {
	s := NewSyslog("local", "n1")
	s.address = filepath.Join(t.TempDir(), "log")
	socket, err := net.ListenPacket("unixgram", s.address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := socket.Close(); err != nil {
			t.Error(err)
		}
	})
	m := Message{Event: "raised", At: time.Date(2026, 3, 7, 8, 9, 5, 0, time.Local),
		Alarm: api.Alarm{Code: "node_down:n2", Key: "node_down:n2@n1", Severity: "critical", Text: "n2 is\ndown", WhatToDo: "start it"}}
	if err := s.Send(t.Context(), m); err != nil {
		t.Fatal(err)
	}
	buf := make([]byte, maxSyslog)
	n, _, err := socket.ReadFrom(buf)
	want := fmt.Sprintf("<130>Mar  7 08:09:05 bellwether[%d]: raised node_down:n2@n1 (critical): n2 is down; start it", os.Getpid())
	if got := string(buf[:n]); err != nil || got != want {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}
