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

// schedule says when operations begin.
type schedule struct {
	number int
	rate   int // a second, whatever becomes of them; 0: each as soon as fewer than atOnce are under way
	atOnce int
	first  time.Time
}

// due is when the operation with that number is to begin.
func (s schedule) due(n, under int, now time.Time) time.Time {
	switch {
	case s.rate > 0:
		return s.first.Add(time.Duration(n) * time.Second / time.Duration(s.rate))
	case under < s.atOnce:
		return now
	}
	return now.Add(time.Hour) // an answer comes first
}

// generator plays all phones in one goroutine: it begins operations at their
// time, answers, and repeats what was lost.
type generator struct {
	socket *socket
	tag    string // of all Call-IDs of a run
	under  map[int]*operation
	timers [len(delays)][]timer
	now    time.Time
	tally  *tally
	msg    sipmsg.Message
}

// run lets operations happen until all have ended, or ctx has; then it says so.
// begin gives the phones of the operation with that number, from 0.
func (g *generator) run(ctx context.Context, s schedule, y *tally, begin func(n int) *operation) (ended <-chan error) {
	done := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // it waits in the kernel
		defer runtime.UnlockOSThread()
		defer hurry()()
		// A collection of garbage waits for threads that the cluster keeps waiting.
		defer debug.SetMemoryLimit(debug.SetMemoryLimit(garbage))
		defer debug.SetGCPercent(debug.SetGCPercent(-1))
		done <- g.play(ctx, s, y, begin)
	}()
	return done
}

func (g *generator) play(ctx context.Context, s schedule, y *tally, begin func(n int) *operation) error {
	g.under, g.tally, g.tag = map[int]*operation{}, y, "-"+strings.ToLower(rand.Text()[:8])
	for n, behind := 0, false; n < s.number || len(g.under) > 0; {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		next := g.now.Add(100 * time.Millisecond) // to look at ctx
		g.now = time.Now()
		for range batch { // then it is time to look at answers
			if n == s.number {
				break
			}
			planned := s.due(n, len(g.under), g.now)
			if planned.After(g.now) {
				next = earlier(next, planned)
				break
			}
			o := begin(n)
			o.number, o.planned = n, planned
			o.begin(g)
			n++
		}
		next = earlier(next, g.expire())
		g.socket.flush()
		if y.lost.Load() > 0 && !behind {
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
