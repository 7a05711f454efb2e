package gateway_test

import (
	"context"
	"net"
	"syscall"
	"testing"

	"bellwether/controller/state"
	"bellwether/cscf/hss"
)

// BenchmarkRoundTrip measures a question from a role to the HSS and back, over one TCP
// connection and with traces. The CPU time is that of both ends together.
func BenchmarkRoundTrip(b *testing.B) {
	w := newWorld(b)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	w.startHSSAt(l)
	h := w.startCore(func(context.Context, string) (net.Conn, error) { return net.Dial("tcp", l.Addr().String()) }, state.ICSCF)
	mar := func(impi string) func(chan error) {
		return func(done chan error) {
			h.MultimediaAuth(hss.MultimediaAuth{IMPU: "sip:" + impi}, func(_ hss.MultimediaAuthAnswer, err error) { done <- err })
		}
	}
	for _, c := range []struct {
		name string
		send func(done chan error)
	}{
		{"UAR", func(done chan error) {
			h.UserAuthorization(hss.UserAuthorization{IMPU: "sip:" + alice}, func(_ hss.UserAuthorizationAnswer, err error) { done <- err })
		}},
		{"MAR-digest", mar(alice)},
		{"MAR-AKA", mar(sim)},
		{"SAR-refresh", func(done chan error) {
			h.ServerAssignment(hss.ServerAssignment{IMPI: bob, IMPU: "sip:" + bob, Type: hss.ReRegistration}, func(_ hss.ServerAssignmentAnswer, err error) { done <- err })
		}},
	} {
		b.Run(c.name, func(b *testing.B) {
			b.SetParallelism(8)
			before := cpuMicroseconds()
			b.RunParallel(func(pb *testing.PB) {
				for done := make(chan error, 1); pb.Next(); {
					c.send(done)
					if err := <-done; err != nil {
						b.Error(err)
					}
				}
			})
			b.ReportMetric((cpuMicroseconds()-before)/float64(b.N), "cpu-µs/op")
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "requests/s")
		})
	}
}

func cpuMicroseconds() float64 {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1000
}
