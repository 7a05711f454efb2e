package transcode

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/media/codec/amr"
)

const (
	// batchInterval is the least time between two batches. A longer one saves wakeups and adds delay.
	batchInterval = 4 * time.Millisecond
	// restartInterval is the least time between two starts of the child.
	restartInterval = time.Second
	// retryInterval takes its place once two starts have failed.
	retryInterval = 5 * time.Second
)

// Client is the relay's end of the pipes. It is safe for concurrent use.
type Client struct {
	deliver func(Frame)
	log     *slog.Logger
	down    atomic.Bool
	cancel  func()
	wg      sync.WaitGroup
	queued  chan struct{}

	mu       sync.Mutex
	queue    []byte
	failures amr.Failures
}

// New returns a client, which gives the results to deliver on a goroutine of its own, those of
// a stream in order. A payload is valid until deliver returns.
func New(deliver func(Frame), log *slog.Logger) *Client {
	ctx, cancel := context.WithCancel(context.Background())
	c := &Client{deliver: deliver, log: log, cancel: cancel, queued: make(chan struct{}, 1)}
	c.wg.Go(func() { c.run(ctx) })
	return c
}

// Check has the child started, which ends again unless there are frames. It does not block.
func (c *Client) Check() {
	select {
	case c.queued <- struct{}{}:
	default:
	}
}

// Down reports whether the last start of the child has failed. c may be nil.
func (c *Client) Down() bool { return c != nil && c.down.Load() }

func (c *Client) run(ctx context.Context) {
	for await(ctx, c.queued) {
		again := time.After(restartInterval)
		started, err := c.runChild(ctx)
		switch {
		case err == nil || ctx.Err() != nil:
			continue
		case started:
			c.log.Error("transcoded calls are silent until the codec process has restarted", "err", err)
		case c.down.Swap(true):
			again = time.After(retryInterval)
		default:
			c.log.Error("the codec process cannot start, so calls without a common codec are refused", "err", err)
		}
		await(ctx, again)
		c.take(nil) // too late to be played
		c.Check()
	}
}

// Convert queues a copy of a frame, and reports whether there was room. It does not block.
func (c *Client) Convert(f Frame) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(f.Payload) > maxPayload || len(c.queue)+headerSize+len(f.Payload) > maxQueue {
		return false
	}
	c.queue = f.appendTo(c.queue)
	c.Check()
	return true
}

// Close ends the child, and waits for deliver. It may be called again.
func (c *Client) Close() {
	c.cancel()
	c.wg.Wait()
}

func (c *Client) take(buf []byte) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	buf, c.queue = appendBatch(buf[:0], c.queue), c.queue[:0]
	return buf
}

func (c *Client) idle() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.queue) == 0
}

func (c *Client) runChild(ctx context.Context) (started bool, err error) {
	child, err := start()
	if err != nil {
		return false, err
	}
	defer child.wait()
	defer child.kill()
	defer context.AfterFunc(ctx, child.kill)()
	batch, err := child.exchange(appendBatch(nil, nil))
	if err != nil {
		return false, fmt.Errorf("wait for its first answer: %w", err)
	}
	if c.down.Swap(false) {
		c.log.Info("the codec process starts again")
	}
	for more := !c.idle(); more; more = await(ctx, c.queued) {
		began := time.Now()
		if batch, err = child.exchange(c.take(batch)); err != nil {
			return true, err
		}
		for f := range frames(c.countFailures(batch)) {
			c.deliver(f)
		}
		time.Sleep(batchInterval - time.Since(began))
	}
	return true, nil
}

func await[T any](ctx context.Context, c <-chan T) bool {
	select {
	case <-c:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
