package bench

import (
	"context"
	"crypto/rand"
	"net"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/cscf/sipmsg"
)

// Times of RFC 3261 §17, and of people.
const (
	t1      = 500 * time.Millisecond
	ringing = 100 * time.Millisecond // until a call is answered
	talking = 500 * time.Millisecond // until the caller hangs up
)

// crowd is how many operations are under way only in an overloaded cluster.
const crowd = 4096

// garbage is how many bytes may pile up before they are collected.
const garbage = 1 << 30

// delays are all times that the phones wait for. What waits equally long ends in
// the order in which it began, so each has a queue in place of a timer.
var delays = [...]time.Duration{t1, 2 * t1, 4 * t1, 8 * t1, 16 * t1, 32 * t1, ringing, talking}

const (
	forRinging = 6 + iota
	forTalking
)

// When something is sent again, as places in delays: an INVITE (Timer A), and any
// other request or the answer to an INVITE (Timer E; §13.3.1.4). Both end after 64*T1.
var (
	inviteWaits = []int{0, 1, 2, 3, 4, 5, 0}
	otherWaits  = []int{0, 1, 2, 3, 3, 3, 3, 3, 3, 3, 0}
)

// timer is something to be done with an operation, if it is still under way.
type timer struct {
	when time.Time
	of   *operation
	do   func(*operation, *generator, timer)
	cseq int // of the request that is repeated
	sent int // how often it was
}

// load says which operations begin when.
type load interface {
	// next returns an operation whose planned time has come, or else when one may be due.
	next(g *generator) (o *operation, due time.Time)
	// over reports whether no further one will begin.
	over(g *generator) bool
}

// schedule is a load of so many operations.
type schedule struct {
	number int
	rate   int // a second, whatever becomes of them; 0: each as soon as fewer than atOnce wait for the cluster
	atOnce int
	first  time.Time
	last   time.Time              // none begins later; may be zero
	begin  func(n int) *operation // gives the phones of the operation with that number, from 0
}

func (s schedule) next(g *generator) (*operation, time.Time) {
	due := g.now
	if s.rate > 0 {
		due = s.first.Add(time.Duration(g.begun) * time.Second / time.Duration(s.rate))
	} else if len(g.under)-g.pausing >= s.atOnce {
		due = g.now.Add(time.Hour) // an answer comes first
	}
	if due.After(g.now) {
		return nil, due
	}
	o := s.begin(g.begun)
	o.planned = due
	return o, due
}

func (s schedule) over(g *generator) bool {
	return g.begun == s.number || !s.last.IsZero() && g.now.After(s.last)
}

// generator plays all phones in one goroutine: it begins operations at their
// time, answers, and repeats what was lost.
type generator struct {
	socket  *socket
	tag     string // of all Call-IDs of a run
	begun   int    // operations of a run
	under   map[int]*operation
	pausing int // those of them that wait for a phone
	timers  [len(delays)][]timer
	now     time.Time
	tally   *tally
	msg     sipmsg.Message
}

// run lets operations happen until all have ended, or ctx has; then it says so.
func (g *generator) run(ctx context.Context, l load, y *tally) (ended <-chan error) {
	done := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // it waits in the kernel
		defer runtime.UnlockOSThread()
		defer hurry()()
		// A collection of garbage waits for threads that the cluster keeps waiting.
		defer debug.SetMemoryLimit(debug.SetMemoryLimit(garbage))
		defer debug.SetGCPercent(debug.SetGCPercent(-1))
		done <- g.play(ctx, l, y)
	}()
	return done
}

func (g *generator) play(ctx context.Context, l load, y *tally) error {
	g.under, g.tally, g.tag = map[int]*operation{}, y, "-"+strings.ToLower(rand.Text()[:8])
	g.begun, g.pausing = 0, 0
	for behind := false; !l.over(g) || len(g.under) > 0; {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		next := g.now.Add(100 * time.Millisecond) // to look at ctx
		g.now = time.Now()
		for range batch { // then it is time to look at answers
			if l.over(g) {
				break
			}
			o, due := l.next(g)
			if next = earlier(next, due); o == nil {
				break
			}
			o.number = g.begun
			o.begin(g)
			g.begun++
		}
		next = earlier(next, g.expire())
		g.socket.flush()
		if overloaded := y.lost.Load() > 0 || len(g.under) > crowd; overloaded && !behind {
			g.socket.rest()
		}
		g.socket.wait(time.Until(next))
		g.now = time.Now()
		came := g.socket.read()
		behind = len(came) == batch
		for _, d := range came {
			g.receive(d.Buffers[0][:d.N], d.Addr)
		}
		g.socket.flush()
	}
	return nil
}

// hurry lets the threads of this process run as soon as they want to until calm is
// called, beside a cluster that keeps all processors busy: they use little of one.
// What they start must not do so: a busy node that runs before all others stops the
// machine.
func hurry() (calm func()) {
	schedule := func(a unix.SchedAttr) {
		a.Size = unix.SizeofSchedAttr
		threads, _ := os.ReadDir("/proc/self/task")
		for _, t := range threads {
			tid, _ := strconv.Atoi(t.Name())
			_ = unix.SchedSetAttr(tid, &a, 0) // only root may; a generator that is late says so
		}
	}
	schedule(unix.SchedAttr{Policy: unix.SCHED_FIFO, Priority: 1, Flags: unix.SCHED_FLAG_RESET_ON_FORK})
	return func() { schedule(unix.SchedAttr{Policy: unix.SCHED_NORMAL}) }
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// after has something done when a delay is over.
func (g *generator) after(delay int, t timer) {
	t.when = g.now.Add(delays[delay])
	g.timers[delay] = append(g.timers[delay], t)
}

// expire does what is due, and says when the next thing is.
func (g *generator) expire() (next time.Time) {
	for i := range g.timers {
		for len(g.timers[i]) > 0 && !g.timers[i][0].when.After(g.now) {
			t := g.timers[i][0]
			g.timers[i] = g.timers[i][1:]
			if !t.of.ended {
				t.do(t.of, g, t)
			}
		}
	}
	next = g.now.Add(time.Hour)
	for _, all := range g.timers {
		if len(all) > 0 {
			next = earlier(next, all[0].when)
		}
	}
	return next
}

// receive reads a datagram and hands it to its operation.
func (g *generator) receive(raw []byte, from net.Addr) {
	m := &g.msg
	if m.Parse(raw) != nil {
		return // the network sends none
	}
	number, _, _ := strings.Cut(m.CallID(), g.tag)
	n, err := strconv.Atoi(number)
	o := g.under[n]
	switch {
	case m.IsRequest() && (err != nil || m.Method() == "NOTIFY"):
		g.accept(m, from)
	case err != nil:
	case !m.IsRequest() && o != nil:
		o.response(g, m)
	case m.IsRequest() && o != nil:
		o.requested(g, m, from)
	case m.IsRequest() && m.Method() != "ACK":
		// It was given up before it came here.
		g.socket.send(nil, from, m.Response(481, "", "gone").Bytes())
	}
}

// accept answers a NOTIFY or a keep-alive with 200, from the address in its Request-URI.
func (g *generator) accept(m *sipmsg.Message, from net.Addr) {
	uri, _ := sipmsg.ParseURI(m.RequestURI())
	if at, ok := uri.HostPort(); ok && m.Method() != "ACK" {
		g.socket.send(source(at.Addr().AsSlice()), from, m.Response(200, "", "callee").Append(nil))
	}
}
