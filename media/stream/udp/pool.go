package udp

import (
	"errors"
	"net"
	"runtime"
	"slices"
	"sync"
)

// processors is GOMAXPROCS at startup. A node lowers that while its load is low.
var processors = runtime.GOMAXPROCS(0)

// Processors returns how many cores the process may use under load.
func Processors() int { return processors }

// Pool spreads streams over several loops. A loop starts when all others have a stream, and
// runs until Close. No packet takes the pool's lock, which precedes those of sockets and loops.
// It is safe for concurrent use.
type Pool struct {
	options Options
	size    int

	mu      sync.Mutex
	closed  bool
	loops   []*Loop
	streams []int // of each loop
	shared  []*SharedPort
}

// NewPool returns a pool of at most size loops, and starts none.
func NewPool(size int, o Options) *Pool { return &Pool{options: o, size: size} }

// Acquire returns the loop for a new stream: beside, which is one of the pool's, or for nil
// that with the fewest streams. Release must follow.
func (p *Pool) Acquire(beside *Loop) (*Loop, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.ensureLoop(); err != nil {
		return nil, err
	}
	i := slices.Index(p.loops, beside)
	if i < 0 {
		if len(p.loops) < p.size && slices.Min(p.streams) > 0 {
			_ = p.grow() // without descriptors for another loop, the running ones serve
		}
		i = slices.Index(p.streams, slices.Min(p.streams))
	}
	p.streams[i]++
	class := int32(p.loops[i].readClass())
	for _, l := range p.loops { // the stream may send from any socket of a SharedPort
		l.class.Store(class)
	}
	return p.loops[i], nil
}

// Release ends a stream of Acquire.
func (p *Pool) Release(l *Loop) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.streams[slices.Index(p.loops, l)]--
}

// Streams returns the number of streams of each loop that has started.
func (p *Pool) Streams() []int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.streams)
}

func (p *Pool) ensureLoop() error {
	switch {
	case p.closed:
		return net.ErrClosed
	case len(p.loops) == 0:
		return p.grow()
	}
	return nil
}

func (p *Pool) grow() error {
	l, err := Start(p.options)
	if err != nil {
		return err
	}
	p.loops, p.streams = append(p.loops, l), append(p.streams, 0)
	for _, port := range p.shared {
		port.extend(l)
	}
	return nil
}

// Close is Loop.Close for all loops.
func (p *Pool) Close() (err error) {
	p.mu.Lock()
	p.closed = true
	loops := p.loops
	p.mu.Unlock()
	for _, l := range loops {
		err = errors.Join(err, l.Close())
	}
	return err
}
