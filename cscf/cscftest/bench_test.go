package cscftest_test

import (
	"fmt"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/sipmsg"
)

// The benchmarks run the CSCFs of two nodes in real time, without sockets, disks or
// replication. Their CPU time includes that of the phones and of an application server.

// deskPhone answers every request with 200, an INVITE after a 180.
type deskPhone struct {
	*Phone
	b         *testing.B
	responses chan *sipmsg.Message // final ones
	large     bool                 // its INVITEs are padded
}

// newDeskPhone registers a phone, which gives the body of each NOTIFY to notified.
func newDeskPhone(b *testing.B, phone *Phone, notified chan<- string) deskPhone {
	p := deskPhone{phone, b, make(chan *sipmsg.Message, 16), false}
	p.Hear(func(m *sipmsg.Message) {
		switch {
		case m.Status() >= 200:
			p.responses <- m
		case m.IsRequest() && m.Method() != "ACK":
			if m.Method() == "INVITE" {
				p.Post(p.Response(m, 180))
			}
			if p.Post(p.Response(m, 200)); m.Method() == "NOTIFY" {
				notified <- string(m.Body())
			}
		}
	})
	p.Challenged(p.transact(p.RegisterRequest(), 401), digest.SHA256)
	p.ServiceRoute = values(p.transact(p.RegisterRequest(), 200), sipmsg.ServiceRoute)
	return p
}

// office registers phones of new subscribers, who are assigned to the two nodes in turn.
func (c *ims) office(b *testing.B, size int, notified chan<- string) []deskPhone {
	var phones []deskPhone
	for i := range size {
		name, aor := fmt.Sprint("user", i), fmt.Sprintf("sip:user%d@ims.test", i)
		c.Subscriber(name, aor)
		phones = append(phones, newDeskPhone(b, c.NewPhone("a", fmt.Sprint("192.0.2.1:", 10000+i), name, aor), notified))
	}
	return phones
}

func (p deskPhone) transact(request *sipmsg.Message, status int) *sipmsg.Message {
	p.Post(request)
	for {
		m := <-p.responses
		if _, method := m.CSeq(); m.CallID() != request.CallID() || method != request.Method() {
			continue // a retransmission
		}
		if m.Status() != status {
			p.b.Fatalf("got %s, want %d", m.Bytes(), status)
		}
		return m
	}
}

func (p deskPhone) call(uri string) (hangUp func()) {
	invite := p.Request("INVITE", uri)
	if p.large {
		padded(invite)
	}
	ok := p.transact(invite, 200)
	p.Post(p.InDialog("ACK", invite, ok))
	return func() { p.transact(p.InDialog("BYE", invite, ok), 200) }
}

// cpuOf returns the microseconds of CPU that the process uses during fn.
func cpuOf(fn func()) float64 {
	var before, after syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &before)
	fn()
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &after)
	return float64(after.Utime.Nano()+after.Stime.Nano()-before.Utime.Nano()-before.Stime.Nano()) / 1000
}

func liveHeap() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}

// BenchmarkCallWithServices measures an answered call between the users of two nodes.
func BenchmarkCallWithServices(b *testing.B) {
	for _, service := range []string{"none", "large", "mailbox", "proxy"} {
		b.Run(service, func(b *testing.B) {
			c := newIMS(b)
			c.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}})
			switch service {
			case "mailbox":
				c.mediaServer(b)
			case "proxy":
				c.setCriteria("bob", criterion(1, c.appServer(1).proxy(nil).uri(), required, termCase))
			}
			// One caller would reach scscf.Config.MaxOwned, which counts calls that have just ended.
			bob, callers := newDeskPhone(b, c.bob(), nil), c.office(b, 100, nil)
			for i := range callers {
				callers[i].large = service == "large"
			}
			b.ReportAllocs()
			cpu := cpuOf(func() {
				for i := 0; b.Loop(); i += 2 {
					callers[i%len(callers)].call(bob.AOR)()
				}
			})
			b.ReportMetric(cpu/float64(b.N), "cpu-µs/call")
		})
	}
}

// BenchmarkMailboxRatio compares calls to a user with a mailbox with calls in a cluster without
// voicemail. The two take turns, so that other work on the machine slows both alike.
func BenchmarkMailboxRatio(b *testing.B) {
	var callers [2][]deskPhone
	for i := range callers {
		c := newIMS(b)
		if c.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}}); i == 1 {
			c.mediaServer(b)
		}
		newDeskPhone(b, c.bob(), nil)
		callers[i] = c.office(b, 100, nil)
	}
	var cpu [2]float64
	for n := 0; b.Loop(); n += 2 {
		for i, phones := range callers {
			cpu[i] += cpuOf(func() { phones[n%len(phones)].call(bobsNumber)() })
		}
	}
	b.ReportMetric(cpu[1]/cpu[0], "mailbox/none")
}

// BenchmarkOffice measures 1,000 phones with 20 busy lamps each. An operation is a call
// between two of them; its CPU time is divided among its NOTIFYs.
func BenchmarkOffice(b *testing.B) {
	const (
		size, lamps     = 1000, 20
		transactionLife = 35 * time.Second
		idleTime        = 30 * time.Second // in which the notifier reads each watched user once
	)
	c, notified := newIMS(b), make(chan string, size*lamps)
	phones := c.office(b, size, notified)
	notifies := 0
	await := func(n int, state string) {
		for ; n > 0; notifies++ {
			if strings.Contains(<-notified, ">"+state+"<") {
				n--
			}
		}
	}
	<-time.After(transactionLife)
	heap := liveHeap()
	subscribing := cpuOf(func() {
		for i := range size * lamps {
			p, watched := phones[i%size], phones[(i+1+i/size)%size]
			p.transact(p.Request("SUBSCRIBE", watched.AOR, "Event: dialog"), 200)
			await(1, "terminated")
		}
	})
	<-time.After(transactionLife)
	heap = liveHeap() - heap
	idle := cpuOf(func() { <-time.After(idleTime) })
	calling := cpuOf(func() {
		for i := 0; b.Loop(); i++ {
			hangUp := phones[i%size].call(phones[(i+size/2+1)%size].AOR)
			await(2*lamps, "confirmed")
			hangUp()
			await(2*lamps, "terminated")
		}
	})
	b.ReportMetric(subscribing/(size*lamps), "cpu-µs/subscription")
	b.ReportMetric(heap/(size*lamps), "B/subscription")
	b.ReportMetric(idle/idleTime.Seconds(), "idle-cpu-µs/s")
	b.ReportMetric(calling/float64(notifies-size*lamps), "cpu-µs/NOTIFY")
}
