package monitor

import (
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"

	"bellwether/controller/fitness"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/testport"
)

// responder answers each datagram at a P-CSCF port with a status line and what
// the request had; "" is no answer.
func responder(t *testing.T) (entry netip.AddrPort, say func(line string)) {
	t.Helper()
	c, err := net.ListenUDP("udp4", net.UDPAddrFromAddrPort(testport.At(t, "127.0.0.1")))
	if err != nil {
		t.Fatal(err)
	}
	var mu sync.Mutex
	answer := ""
	done := make(chan struct{})
	go func() {
		defer close(done)
		buf := make([]byte, 4096)
		for {
			n, from, err := c.ReadFromUDPAddrPort(buf)
			if err != nil {
				return
			}
			if m, err := sipmsg.Parse(buf[:n]); err != nil || m.Method() != "OPTIONS" {
				t.Errorf("the probe is %q: %v", buf[:n], err)
			}
			mu.Lock()
			if answer != "" {
				_, rest, _ := strings.Cut(string(buf[:n]), "\r\n")
				_, _ = c.WriteToUDPAddrPort([]byte(answer+"\r\n"+rest), from)
			}
			mu.Unlock()
		}
	}()
	t.Cleanup(func() {
		_ = c.Close()
		<-done
	})
	return c.LocalAddr().(*net.UDPAddr).AddrPort(), func(line string) {
		mu.Lock()
		defer mu.Unlock()
		answer = line
	}
}

func TestProbe(t *testing.T) {
	t.Parallel()
	entry, say := responder(t)
	for _, tt := range []struct{ answer, says string }{
		{"SIP/2.0 200 OK", ""},
		{"SIP/2.0 503 Service Unavailable", `answered "SIP/2.0 503 Service Unavailable"`},
		{"nonsense", `answered "nonsense"`},
		{"", "no answer"},
	} {
		say(tt.answer)
		switch err := new(Monitor).probe(t.Context(), probeTarget{Port: fitness.Port{At: entry}}); {
		case tt.says == "" && err != nil, tt.says != "" && (err == nil || !strings.Contains(err.Error(), tt.says)):
			t.Errorf("%q: %v", tt.answer, err)
		}
	}
}
