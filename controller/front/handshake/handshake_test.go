package handshake

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestFewHandshakesComputeAtATimeAndLateOnesNotAtAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var computed, late atomic.Int32
		cfg := &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			computed.Add(1)
			time.Sleep(time.Second)
			return nil, errors.New("no certificate")
		}}
		turns, deadline := Turns{make(chan struct{}, 2), make(chan struct{}, 2)}, time.Now().Add(2500*time.Millisecond)
		var wg sync.WaitGroup
		for i := range 23 {
			near, far := net.Pipe()
			wg.Go(func() {
				if i < 3 { // a silent peer has no turn
					time.Sleep(time.Minute)
				} else {
					_ = tls.Client(far, &tls.Config{MinVersion: tls.VersionTLS12, ServerName: "ims.test"}).Handshake()
				}
				_ = far.Close()
			})
			wg.Go(func() {
				if errors.Is(turns.Do(Server(near, cfg), deadline), os.ErrDeadlineExceeded) {
					late.Add(1)
				}
				_ = near.Close()
			})
		}
		wg.Wait()
		if computed.Load() != 6 || late.Load() != 14 || len(turns.hello)+len(turns.finish) > 0 {
			t.Errorf("%d have computed and %d were late, want 6 and 14; %d turns are kept", computed.Load(), late.Load(), len(turns.hello)+len(turns.finish))
		}
	})
}
